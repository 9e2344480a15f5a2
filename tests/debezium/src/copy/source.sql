-- The schema and the first rows of an application, and the procedure that changes them.
CREATE TYPE tier AS ENUM ('basic', 'gold');
CREATE DOMAIN price AS numeric(10, 2) CHECK (VALUE >= 0);

CREATE TABLE customer (
    id serial PRIMARY KEY,
    email text NOT NULL UNIQUE,
    tier tier DEFAULT 'basic',
    referrer integer REFERENCES customer ON UPDATE CASCADE ON DELETE SET NULL,
    last_purchase integer,
    updated timestamp NOT NULL DEFAULT now()
);
CREATE UNIQUE INDEX customer_lower_email ON customer (lower(email));
CREATE TABLE purchase (
    id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    customer integer NOT NULL REFERENCES customer ON UPDATE CASCADE ON DELETE CASCADE,
    shipped timestamp DEFAULT now(),
    terms text
);
ALTER TABLE customer ADD FOREIGN KEY (last_purchase) REFERENCES purchase ON DELETE SET NULL;
CREATE TABLE payment (
    id serial,
    year integer,
    purchase integer NOT NULL REFERENCES purchase ON DELETE CASCADE,
    amount price NOT NULL,
    PRIMARY KEY (id, year)
) PARTITION BY LIST (year);
CREATE TABLE payment_2025 PARTITION OF payment FOR VALUES IN (2025);
CREATE TABLE payment_2026 PARTITION OF payment FOR VALUES IN (2026);
CREATE TABLE basket (id serial PRIMARY KEY, customer integer REFERENCES customer ON UPDATE CASCADE ON DELETE CASCADE);
CREATE TABLE audit (id serial PRIMARY KEY, action text NOT NULL);
-- This table is empty during the snapshot, so its topic appears while the sinks run.
CREATE TABLE mark (id serial PRIMARY KEY);

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN NEW.updated := clock_timestamp(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON customer FOR EACH ROW EXECUTE FUNCTION touch();
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO audit (action) VALUES (TG_OP); RETURN NULL; END $$;
CREATE TRIGGER audit AFTER INSERT OR DELETE ON payment FOR EACH ROW EXECUTE FUNCTION audit();

CREATE PROCEDURE change(n integer) LANGUAGE plpgsql AS $$
DECLARE
    one customer := (SELECT c FROM customer c ORDER BY md5(c.id || ' ' || n) LIMIT 1);
    other customer := (SELECT c FROM customer c WHERE c.id <> one.id ORDER BY md5(n || ' ' || c.id) LIMIT 1);
BEGIN
    INSERT INTO customer (email, referrer) VALUES (n || '@example.com', one.id);
    -- The terms are too large for the row, and cannot be compressed.
    INSERT INTO purchase (customer, terms)
    SELECT currval('customer_id_seq'), string_agg(md5(n || ' ' || i), '') FROM generate_series(1, 200) i;
    UPDATE customer SET last_purchase = currval('purchase_id_seq') WHERE id = currval('customer_id_seq');
    INSERT INTO payment (year, purchase, amount) VALUES (2025, currval('purchase_id_seq'), n / 4.0);
    INSERT INTO basket (customer) VALUES (one.id);
    UPDATE purchase SET shipped = NULL WHERE customer = one.id;
    CASE n % 6
    WHEN 0 THEN
        DELETE FROM customer WHERE id = one.id;
    WHEN 1 THEN
        UPDATE customer SET id = DEFAULT WHERE id = one.id;
    WHEN 2 THEN
        UPDATE customer SET email = 'swapping' WHERE id = one.id;
        UPDATE customer SET email = one.email WHERE id = other.id;
        UPDATE customer SET email = other.email WHERE id = one.id;
    WHEN 3 THEN
        DELETE FROM customer WHERE id = one.id;
        INSERT INTO customer (id, email, tier) VALUES (one.id, one.email, 'gold');
        INSERT INTO purchase (customer) VALUES (one.id);
    WHEN 4 THEN
        UPDATE customer SET tier = NULL WHERE id = one.id;
    ELSE
        UPDATE payment SET year = 2026, amount = amount + 1 WHERE purchase = one.last_purchase;
    END CASE;
    IF n % 50 = 0 THEN
        TRUNCATE basket;
        INSERT INTO basket (customer) VALUES (NULL);
    END IF;
END $$;

INSERT INTO customer (email) VALUES ('first@example.com'), ('second@example.com');
DO $$ BEGIN FOR n IN 1..300 LOOP CALL change(n); END LOOP; END $$;

-- This is an ordinary table, although its name begins like those of the partitions.
CREATE TABLE payment_method (
    id integer PRIMARY KEY,
    fee integer,
    double_fee integer GENERATED ALWAYS AS (fee * 2) STORED,
    terms text
);
-- An update of this row makes an event of more than 1 MB.
INSERT INTO payment_method (id, fee, terms) SELECT 1, 1, string_agg(md5(i::text), '') FROM generate_series(1, 19000) i;
INSERT INTO payment_method (id, fee) VALUES (2, -1), (3, 3);
ALTER TABLE payment_method ADD CHECK (fee >= 0) NOT VALID;

CREATE SCHEMA sales;
CREATE TABLE sales.voucher (id integer PRIMARY KEY, euros integer, cents integer GENERATED ALWAYS AS (euros * 100) VIRTUAL);
INSERT INTO sales.voucher SELECT i, i FROM generate_series(1, 40) i;
-- These two tables cannot be published.
CREATE TABLE sales.visit (page integer);
INSERT INTO sales.visit VALUES (1), (2);
CREATE UNLOGGED TABLE sales.cache (id integer PRIMARY KEY);

-- These statements fail in the source or in Debezium if the tables are published carelessly.
CREATE PROCEDURE change_unusual_tables() LANGUAGE sql AS $$
    UPDATE public.payment_method SET fee = 7 WHERE id = 1;
    DELETE FROM public.payment_method WHERE id = 3;
    UPDATE sales.voucher SET euros = 7 WHERE id = 1;
    DELETE FROM sales.voucher WHERE id = 3;
    UPDATE sales.visit SET page = 7 WHERE page = 1;
    DELETE FROM sales.visit WHERE page = 2;
$$;
