BEGIN TRANSACTION;
CREATE TABLE visits (id bigint NOT NULL, kafka_partition integer, kafka_offset bigint);
INSERT INTO visits VALUES(0,0,0);
INSERT INTO visits VALUES(1,0,1);
INSERT INTO visits VALUES(2,0,2);
INSERT INTO visits VALUES(3,0,3);
CREATE TABLE IF NOT EXISTS "oncesink_migrations" (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
INSERT INTO oncesink_migrations VALUES('kafka_offsets',1,'2027-01-09T22:13:44.336Z');
INSERT INTO oncesink_migrations VALUES('kafka_offsets',2,'2027-01-09T22:13:44.337Z');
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
INSERT INTO kafka_offsets VALUES('old.@visits@',0,4,'@visits@',2,'4f5bc0a4-3fa9-4c78-bf8b-3399226a0e8b','vm/29811','@cluster@','@id of copy@','visits: visits',0,'2026-11-30T00:00:00.003Z','waiting',NULL,'2027-01-09T22:13:47.753Z','2027-01-09T22:13:47.753Z');
CREATE TABLE IF NOT EXISTS "oncesink_topics" (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_topics VALUES('@visits@','old.@visits@','@id of copy@',1,'earliest','2027-01-09T22:13:47.748Z');
INSERT INTO oncesink_topics VALUES('@visits@','@visits@','@id of copy@',1,'earliest','2027-01-09T22:13:46.302Z');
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
INSERT INTO oncesink_events VALUES(1,'2027-01-09T22:13:45.833Z','somebody@vm','@visits@','@visits@',-1,'table_access',NULL,NULL,'inserts into visits');
INSERT INTO oncesink_events VALUES(2,'2027-01-09T22:13:47.728Z','somebody@vm','@visits@','@visits@',0,'reset',4,NULL,'the offset was moved to old.@visits@');
INSERT INTO oncesink_events VALUES(3,'2027-01-09T22:13:47.751Z','somebody@vm','@visits@','old.@visits@',0,'log_replaced',4,0,'the partition has other records than those that the sink read');
INSERT INTO oncesink_events VALUES(4,'2027-01-09T22:13:47.751Z','somebody@vm','@visits@','old.@visits@',0,'reset',4,4,'moved (positions in a copy of @visits@, proven by comparing the records of both topics)');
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
INSERT INTO oncesink_completeness VALUES('@visits@','old.@visits@',NULL);
INSERT INTO oncesink_completeness VALUES('@visits@','@visits@',NULL);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('oncesink_events',4);
CREATE VIEW "oncesink_complete_until" AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
COMMIT;
