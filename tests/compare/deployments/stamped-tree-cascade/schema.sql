CREATE TABLE nodes (
    id int PRIMARY KEY,
    parent int REFERENCES nodes ON DELETE CASCADE,
    name text NOT NULL,
    updated_at timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON nodes (parent);

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON nodes FOR EACH ROW EXECUTE FUNCTION touch();
