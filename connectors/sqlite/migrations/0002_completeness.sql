-- For each topic a time, in milliseconds since the epoch: whatever Kafka held of it then is behind the stored offsets. NULL where none is known.
CREATE TABLE IF NOT EXISTS @completeness@ (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    until_ms INTEGER,
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;

-- What reports ask. The table has its bare name: a file with a view that names "main" cannot be attached to another.
CREATE VIEW IF NOT EXISTS @complete_until@ AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
