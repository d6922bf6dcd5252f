ALTER TABLE order_lines ALTER quantity TYPE bigint;
