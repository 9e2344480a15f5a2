-- The event IDs that sinks with dedupe have written, with the position of each record. seen is a
-- hash of the group and the ID.
CREATE TABLE IF NOT EXISTS @table@ (
    seen uuid PRIMARY KEY,
    seen_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    record_offset bigint NOT NULL,
    partition_id integer NOT NULL,
    topic_id text COLLATE "C" NOT NULL,
    consumer_group text COLLATE "C" NOT NULL
);

CREATE INDEX IF NOT EXISTS oncesink_seen_by_age ON @table@ (consumer_group, seen_at);
