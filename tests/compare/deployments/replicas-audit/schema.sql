CREATE TABLE items<<copy>> (id int PRIMARY KEY, stock int);
CREATE TABLE IF NOT EXISTS audit (table_name text, action text, id int, stock int);

CREATE OR REPLACE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN INSERT INTO audit VALUES (TG_TABLE_NAME, TG_OP, NEW.id, NEW.stock); RETURN NULL; END $$;
CREATE TRIGGER audit AFTER INSERT OR UPDATE ON items<<copy>> FOR EACH ROW EXECUTE FUNCTION audit();
