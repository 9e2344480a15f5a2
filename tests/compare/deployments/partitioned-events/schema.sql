CREATE TABLE events (
    id bigserial,
    day date NOT NULL,
    payload jsonb,
    kind text GENERATED ALWAYS AS (payload ->> 'kind') STORED,
    kafka_partition int,
    kafka_offset bigint
) PARTITION BY RANGE (day);

CREATE SCHEMA parts;
CREATE TABLE parts.january PARTITION OF events FOR VALUES FROM ('2026-01-01') TO ('2026-02-01');
CREATE TABLE parts.others PARTITION OF events DEFAULT;

CREATE VIEW insert_order AS
SELECT kafka_partition, kafka_offset, row_number() OVER (PARTITION BY kafka_partition ORDER BY id) FROM events;
