CREATE TABLE items<<copy>> (id int PRIMARY KEY, stock int, updated_at timestamptz);

CREATE OR REPLACE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON items<<copy>> FOR EACH ROW EXECUTE FUNCTION touch();
