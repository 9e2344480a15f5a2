CREATE TABLE items (k int PRIMARY KEY, name text NOT NULL, n int, hits int DEFAULT 0, updated_at timestamptz);
INSERT INTO items (k, name) SELECT generate_series(0, 999), 'old';

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON items FOR EACH ROW EXECUTE FUNCTION touch();
