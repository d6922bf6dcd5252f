LOCK TABLE order_lines;
DELETE FROM order_lines WHERE quantity = 0;
ALTER TABLE order_lines RENAME line TO position;
