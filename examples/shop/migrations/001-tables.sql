CREATE TABLE customers (id integer PRIMARY KEY, name text NOT NULL, country text NOT NULL, joined date);
CREATE TABLE orders (
  id integer PRIMARY KEY,
  customer_id integer NOT NULL REFERENCES customers,
  status text NOT NULL,
  cents integer NOT NULL
);
CREATE TABLE order_lines (
  order_id integer NOT NULL REFERENCES orders ON DELETE CASCADE,
  line integer NOT NULL,
  quantity integer NOT NULL,
  price numeric(10, 2),
  PRIMARY KEY (order_id, line)
);
ALTER TABLE order_lines REPLICA IDENTITY FULL;

GRANT SELECT ON customers, orders, order_lines TO capture;
CREATE PUBLICATION capture FOR TABLE customers, orders, order_lines;
