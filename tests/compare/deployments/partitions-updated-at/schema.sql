-- The server rightly reads a partition of a few pages without its index, so the newest one gets more rows.
INSERT INTO data.events (id, created_at, status, amount, note)
SELECT id, '2026-12-31T00:00:00Z', 'new', 0, md5(id::text) FROM generate_series(73001, 75000) AS id;
ANALYZE data.events_365;

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON data.events FOR EACH ROW EXECUTE FUNCTION touch();

CREATE VIEW summary AS
SELECT status, count(*) AS events, sum(id * amount) AS amounts, sum(hashtext(id || note)) AS notes,
       count(updated_at) AS updated
FROM data.events GROUP BY status;
