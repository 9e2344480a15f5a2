-- Postgres 15 is misled only if the key begins with the partition column. Building an index would count as
-- rows read, so the table is emptied first.
TRUNCATE data.events;
ALTER TABLE data.events DROP CONSTRAINT events_pkey, ADD PRIMARY KEY (created_at, id);
CREATE INDEX ON data.events (created_at);
ALTER TABLE data.events_2 SET (autovacuum_enabled = off);

-- The records omit a required column, so the sink has to look their rows up.
ALTER TABLE data.events ALTER note SET NOT NULL;

-- The statistics cover twenty hourly imports, but not the last one.
INSERT INTO data.events (id, created_at, status, amount, note)
SELECT id, timestamptz '2026-12-31T00:00:00Z' + (id - 1) / 6000 * interval '1 hour', 'new', 0, md5(id::text)
FROM generate_series(1, 120000) AS id;
ANALYZE data.events;

INSERT INTO data.events (id, created_at, status, amount, note)
SELECT id, '2026-12-31T20:00:00Z', 'new', 0, md5(id::text) FROM generate_series(120001, 126000) AS id;

CREATE VIEW summary AS
SELECT status, count(*) AS events, sum(id * amount) AS amounts, sum(hashtext(id || note)) AS notes
FROM data.events GROUP BY status;
