CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON data.events FOR EACH ROW EXECUTE FUNCTION touch();

CREATE VIEW summary AS
SELECT status, count(*) AS events, sum(id * amount) AS amounts, sum(hashtext(id || note)) AS notes,
       count(updated_at) AS updated
FROM data.events GROUP BY status;
