-- The event IDs that sinks with dedupe have written, with the position of each record. seen is a
-- hash of the group and the ID.
CREATE TABLE IF NOT EXISTS @table@ (
    seen BLOB NOT NULL PRIMARY KEY,
    seen_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    record_offset INTEGER NOT NULL,
    partition_id INTEGER NOT NULL,
    topic_id TEXT NOT NULL,
    consumer_group TEXT NOT NULL
) STRICT;

CREATE INDEX IF NOT EXISTS main.oncesink_seen_by_age ON oncesink_seen (consumer_group, seen_at);
