-- The fixture's table is replaced under the same name, so that its rows read and its locks are counted.
DROP TABLE data.events;
CREATE TABLE data.events (
    tenant int,
    id bigint,
    serial_number serial,
    amount int NOT NULL,
    note text NOT NULL,
    updated_at timestamptz,
    PRIMARY KEY (tenant, id)
) PARTITION BY HASH (tenant, id);

DO $$ BEGIN FOR n IN 0..31 LOOP
    EXECUTE format('CREATE TABLE data.events_%s PARTITION OF data.events
        FOR VALUES WITH (MODULUS 32, REMAINDER %s) WITH (autovacuum_enabled = off)', n + 1, n);
END LOOP; END $$;

INSERT INTO data.events (tenant, id, amount, note)
SELECT tenant, id, 0, 'old' FROM generate_series(0, 6) AS tenant, generate_series(250, 5249) AS id;

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON data.events FOR EACH ROW EXECUTE FUNCTION touch();

CREATE VIEW summary AS
SELECT tenant, count(*) AS events, sum(id * amount) AS amounts, sum(hashtext(id || note)) AS notes,
       count(updated_at) FILTER (WHERE id >= 250 AND note <> 'live') AS updated
FROM data.events GROUP BY tenant;
