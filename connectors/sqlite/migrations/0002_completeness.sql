-- For each topic, all records that Kafka had at this time have been processed. The time is in
-- milliseconds since the epoch, or NULL if it is unknown.
CREATE TABLE IF NOT EXISTS @completeness@ (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    until_ms INTEGER,
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;

-- Shows up to which time each topic is complete. The table name is unqualified, because a file with
-- a view that names "main" cannot be attached to another database.
CREATE VIEW IF NOT EXISTS @complete_until@ AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
