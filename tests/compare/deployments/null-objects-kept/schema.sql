CREATE TABLE orders (id bigint PRIMARY KEY, amount bigint, carrier varchar(20), shop_id bigint NOT NULL DEFAULT 0);
