ALTER TABLE orders ADD channel text NOT NULL DEFAULT 'web';
