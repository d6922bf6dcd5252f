-- What billing and shipping write. The sink "copy" creates its own tables beside these.
CREATE TABLE invoices (order_id integer PRIMARY KEY, cents bigint NOT NULL);
CREATE TABLE parcels (order_id integer PRIMARY KEY, attempts integer NOT NULL, is_packed boolean NOT NULL DEFAULT false);
