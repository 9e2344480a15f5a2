CREATE TABLE orders (order_id integer PRIMARY KEY, guest text, updated_at timestamptz DEFAULT now());
CREATE TABLE order_lines (
    order_id integer REFERENCES orders,
    nr integer,
    item text,
    updated_at timestamptz DEFAULT now(),
    PRIMARY KEY (order_id, nr)
);

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION touch();
CREATE TRIGGER touch BEFORE UPDATE ON order_lines FOR EACH ROW EXECUTE FUNCTION touch();

CREATE TABLE calls (action text);
CREATE FUNCTION log_call() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
    AS $$ BEGIN INSERT INTO calls VALUES (TG_OP); RETURN NULL; END $$;
CREATE TRIGGER log_call AFTER INSERT OR DELETE ON order_lines EXECUTE FUNCTION log_call();
