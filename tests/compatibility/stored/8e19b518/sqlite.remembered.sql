BEGIN TRANSACTION;
CREATE TABLE boats (id bigint NOT NULL PRIMARY KEY, code bigint NOT NULL UNIQUE);
INSERT INTO boats VALUES(1,10);
CREATE TABLE visits (id bigint NOT NULL);
INSERT INTO visits VALUES(0);
CREATE TABLE IF NOT EXISTS "oncesink_migrations" (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
INSERT INTO oncesink_migrations VALUES('kafka_offsets',1,'2027-01-09T22:13:56.997Z');
INSERT INTO oncesink_migrations VALUES('kafka_offsets',2,'2027-01-09T22:13:56.997Z');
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
INSERT INTO kafka_offsets VALUES('@boats@',0,1,'@boats@',2,'44e31f36-1fa5-42e3-8d0e-bc328303ddab','vm/32613','@cluster@','@id of boats@','boats: boats',0,'2027-01-09T22:13:56.594Z','paused','requested by somebody@vm: repairs; it had already stopped at offset 1: not JSON (line 1 column 2)','2027-01-09T22:13:58.240Z','2027-01-09T22:13:58.240Z');
INSERT INTO kafka_offsets VALUES('@visits@',0,1,'@visits@',2,'adeaf85e-b752-4351-9177-8667c96d888c','vm/32613','@cluster@','@id of visits@','visits: visits',0,'2027-01-09T22:13:56.699Z','waiting',NULL,'2027-01-09T22:13:58.651Z','2027-01-09T22:13:58.651Z');
CREATE TABLE IF NOT EXISTS "oncesink_topics" (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_topics VALUES('@boats@','@boats@','@id of boats@',1,'earliest','2027-01-09T22:13:57.542Z');
INSERT INTO oncesink_topics VALUES('@visits@','(overridden @hash of visits@/0@2)',NULL,0,'earliest','2027-01-09T22:13:58.648Z');
INSERT INTO oncesink_topics VALUES('@visits@','@visits@','@id of visits@',1,'earliest','2027-01-09T22:13:57.570Z');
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
INSERT INTO oncesink_events VALUES(1,'2027-01-09T22:13:57.355Z','somebody@vm','@boats@','@boats@',-1,'table_keys',NULL,NULL,'{"table":"boats","inferred":["id"]}');
INSERT INTO oncesink_events VALUES(2,'2027-01-09T22:13:57.357Z','somebody@vm','@boats@','@boats@',-1,'table_access',NULL,NULL,'changes rows of boats');
INSERT INTO oncesink_events VALUES(3,'2027-01-09T22:13:57.360Z','somebody@vm','@boats@','@boats@',-1,'initial_rows',NULL,NULL,'0 in boats');
INSERT INTO oncesink_events VALUES(4,'2027-01-09T22:13:57.754Z','somebody@vm','@boats@','@boats@',-1,'new_field',NULL,NULL,'{"table":"boats","field":"colour","outcome":"ignored"}');
INSERT INTO oncesink_events VALUES(5,'2027-01-09T22:13:58.235Z','somebody@vm','@boats@','',-1,'paused',NULL,NULL,'repairs');
INSERT INTO oncesink_events VALUES(6,'2027-01-09T22:13:58.235Z','somebody@vm','@boats@','@boats@',0,'paused',1,1,'repairs');
INSERT INTO oncesink_events VALUES(7,'2027-01-09T22:13:58.652Z','somebody@vm','@visits@','@visits@',0,'reset',1,1,'console');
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
INSERT INTO oncesink_completeness VALUES('@boats@','@boats@',NULL);
INSERT INTO oncesink_completeness VALUES('@visits@','@visits@',1799532838068);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('oncesink_events',7);
CREATE VIEW "oncesink_complete_until" AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
COMMIT;
