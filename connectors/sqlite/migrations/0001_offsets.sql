-- The stored offsets. last_offset is the next offset to read. It advances in the transaction that
-- writes the rows.
-- Times are stored as text in UTC, such as 2026-11-30T20:06:00.000Z.
CREATE TABLE IF NOT EXISTS @offsets@ (
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    partition_id INTEGER NOT NULL CHECK (partition_id BETWEEN 0 AND 2147483647),
    last_offset INTEGER NOT NULL CHECK (last_offset >= 0),
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    owner_epoch INTEGER NOT NULL DEFAULT 0,
    owner_token TEXT NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000' CHECK (length(owner_token) = 36),
    owner TEXT,
    cluster_id TEXT,
    topic_id TEXT,
    sink TEXT,
    leader_epoch INTEGER,
    record_timestamp TEXT,
    state TEXT,
    state_reason TEXT,
    state_since TEXT,
    updated_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic, partition_id)
) STRICT, WITHOUT ROWID;

-- The number of partitions of each topic that have a stored offset, and the start policy that was
-- used for the topic.
CREATE TABLE IF NOT EXISTS @topics@ (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;

-- An append-only log of the events that moved an offset or stopped a partition outside normal
-- processing.
CREATE TABLE IF NOT EXISTS @events@ (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    who TEXT NOT NULL,
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    partition_id INTEGER NOT NULL,
    kind TEXT NOT NULL,
    old_offset INTEGER,
    new_offset INTEGER,
    reason TEXT NOT NULL
) STRICT;

-- The dead letters. Each is saved in the transaction that advances the offset past its record.
-- Headers are stored in the record format of Kafka.
CREATE TABLE IF NOT EXISTS @dead_letters@ (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    partition_id INTEGER NOT NULL,
    record_offset INTEGER NOT NULL,
    record_timestamp TEXT,
    record_key BLOB,
    record_value BLOB,
    record_headers BLOB,
    class TEXT NOT NULL,
    reason TEXT NOT NULL,
    sql_state TEXT,
    target_table TEXT,
    target_column TEXT,
    first_seen TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    last_seen TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    attempts INTEGER NOT NULL DEFAULT 1,
    status TEXT NOT NULL DEFAULT 'new',
    PRIMARY KEY (consumer_group, topic, partition_id, record_offset)
) STRICT;

-- If the table of topics was dropped, rebuild it from the offsets, so that partitions added later
-- are read from their beginning.
INSERT INTO @topics@ (consumer_group, topic, topic_id, partition_count, start_policy)
SELECT consumer_group, topic, max(topic_id), max(partition_id) + 1, 'unknown'
FROM @offsets@
WHERE true
GROUP BY consumer_group, topic
ON CONFLICT DO NOTHING;
