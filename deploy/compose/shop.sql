-- No key, so that nothing could hide a duplicate.
CREATE TABLE orders (order_id text, amount numeric(12,2), placed_at timestamptz);
