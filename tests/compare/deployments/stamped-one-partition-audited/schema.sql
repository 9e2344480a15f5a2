CREATE TABLE orders (
    region text,
    id int,
    amount int,
    note text NOT NULL,
    updated_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (region, id)
) PARTITION BY LIST (region);
CREATE TABLE orders_eu PARTITION OF orders FOR VALUES IN ('eu') PARTITION BY RANGE (id);
CREATE TABLE orders_eu_0 PARTITION OF orders_eu FOR VALUES FROM (0) TO (100);
CREATE TABLE orders_eu_1 PARTITION OF orders_eu FOR VALUES FROM (100) TO (MAXVALUE);
CREATE TABLE orders_other PARTITION OF orders DEFAULT;
INSERT INTO orders (region, id, amount, note)
SELECT region, id, 0, 'old' FROM unnest(ARRAY['eu', 'us']) AS region, generate_series(0, 199) AS id;

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION touch();

CREATE TABLE audit (nth int PRIMARY KEY, operation text, id int, amount int);
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO audit SELECT coalesce(max(nth), 0) + 1, TG_OP, coalesce(NEW.id, OLD.id), NEW.amount FROM audit;
    RETURN NULL;
END $$;
CREATE TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON orders_eu_1 FOR EACH ROW EXECUTE FUNCTION audit();
