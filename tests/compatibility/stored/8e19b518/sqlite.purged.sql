BEGIN TRANSACTION;
CREATE TABLE boats (id bigint NOT NULL PRIMARY KEY);
INSERT INTO boats VALUES(1);
CREATE TABLE IF NOT EXISTS "oncesink_migrations" (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
INSERT INTO oncesink_migrations VALUES('kafka_offsets',1,'2027-01-09T22:13:54.438Z');
INSERT INTO oncesink_migrations VALUES('kafka_offsets',2,'2027-01-09T22:13:54.438Z');
CREATE TABLE IF NOT EXISTS "kafka_offsets" (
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
INSERT INTO kafka_offsets VALUES('@boats@',0,1,'@boats@',2,'7964d197-3387-4fa0-bc3f-81715b7226f1','vm/32531','@cluster@','@id of boats@','boats: boats',0,'2020-09-13T12:26:40.000Z','stuck','a tombstone may have been purged: offsets 1 to 2 have no record, and the sink was behind for longer than the topic''s delete.retention.ms. To be sure, see docs/operations/rebuilding.md#reloading-a-table','2027-01-09T22:13:57.333Z','2027-01-09T22:13:57.333Z');
CREATE TABLE IF NOT EXISTS "oncesink_topics" (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_topics VALUES('@boats@','@boats@','@id of boats@',1,'earliest','2027-01-09T22:13:55.172Z');
CREATE TABLE IF NOT EXISTS "oncesink_events" (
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
INSERT INTO oncesink_events VALUES(1,'2027-01-09T22:13:54.819Z','somebody@vm','@boats@','@boats@',-1,'table_keys',NULL,NULL,'{"table":"boats","inferred":["id"]}');
INSERT INTO oncesink_events VALUES(2,'2027-01-09T22:13:54.835Z','somebody@vm','@boats@','@boats@',-1,'table_access',NULL,NULL,'changes rows of boats');
INSERT INTO oncesink_events VALUES(3,'2027-01-09T22:13:54.854Z','somebody@vm','@boats@','@boats@',-1,'initial_rows',NULL,NULL,'0 in boats');
CREATE TABLE IF NOT EXISTS "oncesink_dead_letters" (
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
CREATE TABLE IF NOT EXISTS "oncesink_completeness" (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    until_ms INTEGER,
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_completeness VALUES('@boats@','@boats@',1600000000000);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('oncesink_events',3);
CREATE VIEW "oncesink_complete_until" AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
COMMIT;
