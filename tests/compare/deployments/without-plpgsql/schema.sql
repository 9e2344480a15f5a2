CREATE TABLE products (id bigserial PRIMARY KEY, sku int UNIQUE, name text);
REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;
