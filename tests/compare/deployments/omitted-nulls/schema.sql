CREATE TABLE guests (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    login text NOT NULL UNIQUE,
    phone text,
    city text,
    visits integer,
    updated_at timestamptz
);
INSERT INTO guests (login, phone, city) SELECT 'guest' || n, 'old', 'old' FROM generate_series(0, 4998, 2) AS n;

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON guests FOR EACH ROW EXECUTE FUNCTION touch();
