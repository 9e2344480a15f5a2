CREATE TABLE products (id bigserial PRIMARY KEY, sku int UNIQUE, name text);
CREATE TABLE trigger_calls (action text);

CREATE FUNCTION count_call() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN INSERT INTO trigger_calls VALUES (TG_OP); RETURN NULL; END $$;
CREATE TRIGGER count_call AFTER INSERT OR UPDATE ON products FOR EACH STATEMENT EXECUTE FUNCTION count_call();
