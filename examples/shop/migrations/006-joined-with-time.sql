ALTER TABLE customers ALTER joined TYPE timestamp;
