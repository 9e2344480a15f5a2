INSERT INTO data.events (id, created_at, status, amount, note)
SELECT id, '2026-12-31T00:00:00Z', 'new', 0, md5(id::text) FROM generate_series(7201, 11200) AS id;
ALTER TABLE data.events ALTER note SET NOT NULL;
ANALYZE data.events_36;

CREATE TABLE audit (id bigint, old_status text, new_status text);
CREATE FUNCTION audit_update() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO audit VALUES (NEW.id, OLD.status, NEW.status); RETURN NULL; END';
CREATE TRIGGER audit_update AFTER UPDATE ON data.events FOR EACH ROW EXECUTE FUNCTION audit_update();

CREATE VIEW summary AS
SELECT status, count(*) AS events, sum(id * amount) AS amounts, sum(hashtext(id || note)) AS notes
FROM data.events GROUP BY status;
