BEGIN TRANSACTION;
CREATE TABLE payments (id bigint NOT NULL, note text);
INSERT INTO payments VALUES(0,NULL);
INSERT INTO payments VALUES(1,NULL);
INSERT INTO payments VALUES(6,NULL);
INSERT INTO payments VALUES(3,'n');
CREATE TABLE IF NOT EXISTS "oncesink_migrations" (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
INSERT INTO oncesink_migrations VALUES('kafka_offsets',1,'2027-01-09T22:14:07.156Z');
INSERT INTO oncesink_migrations VALUES('kafka_offsets',2,'2027-01-09T22:14:07.157Z');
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
INSERT INTO kafka_offsets VALUES('@payments@',0,7,'released-inbox-sqlite',1,'3af6ed3a-0e78-4084-b838-ab82e35c7f47','vm/2909','@cluster@','@id of payments@','payments: payments',0,'2027-01-09T22:14:06.908Z','ended',NULL,'2027-01-09T22:14:07.698Z','2027-01-09T22:14:07.698Z');
CREATE TABLE IF NOT EXISTS "oncesink_topics" (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_topics VALUES('released-inbox-sqlite','@payments@','@id of payments@',1,'earliest','2027-01-09T22:14:07.449Z');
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
INSERT INTO oncesink_events VALUES(1,'2027-01-09T22:14:07.309Z','somebody@vm','released-inbox-sqlite','',0,'dedupe_paths',NULL,NULL,'["header.id"]');
INSERT INTO oncesink_events VALUES(2,'2027-01-09T22:14:08.083Z','somebody@vm','released-inbox-sqlite','@payments@',0,'replayed',NULL,NULL,'1 of the dead letters in 3..4');
INSERT INTO oncesink_events VALUES(3,'2027-01-09T22:14:08.167Z','somebody@vm','released-inbox-sqlite','@payments@',0,'discarded',NULL,NULL,'1 of the dead letters: known');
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
INSERT INTO oncesink_dead_letters VALUES('released-inbox-sqlite','@payments@',0,3,'2027-01-09T22:14:06.908Z',NULL,X'7b226964223a332c226e6f7465223a226e227d',X'020469640263','mapping','unknown_field',NULL,'payments','note','2027-01-09T22:14:07.501Z','2027-01-09T22:14:07.501Z',1,'replayed');
INSERT INTO oncesink_dead_letters VALUES('released-inbox-sqlite','@payments@',0,4,'2027-01-09T22:14:06.908Z',NULL,X'6e6f206a736f6e',X'020469640264','decode','invalid_json',NULL,'payments',NULL,'2027-01-09T22:14:07.502Z','2027-01-09T22:14:07.502Z',1,'discarded');
INSERT INTO oncesink_dead_letters VALUES('released-inbox-sqlite','@payments@',0,5,'2027-01-09T22:14:06.908Z',NULL,X'7b226964223a352c22746970223a317d',X'020469640265','mapping','unknown_field',NULL,'payments','tip','2027-01-09T22:14:07.502Z','2027-01-09T22:14:07.502Z',1,'new');
CREATE TABLE IF NOT EXISTS "oncesink_completeness" (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    until_ms INTEGER,
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_completeness VALUES('released-inbox-sqlite','@payments@',1799532847699);
CREATE TABLE IF NOT EXISTS "oncesink_seen" (
    seen BLOB NOT NULL PRIMARY KEY,
    seen_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    record_offset INTEGER NOT NULL,
    partition_id INTEGER NOT NULL,
    topic_id TEXT NOT NULL,
    consumer_group TEXT NOT NULL
) STRICT;
INSERT INTO oncesink_seen VALUES(X'5b07e120b6c94a36e8d7084197fca92f','2027-01-09T22:14:07.501Z',0,0,'@id of payments@','released-inbox-sqlite');
INSERT INTO oncesink_seen VALUES(X'80498b7dd91ea781b5375698c1d8e196','2027-01-09T22:14:07.501Z',1,0,'@id of payments@','released-inbox-sqlite');
INSERT INTO oncesink_seen VALUES(X'9ce3f1d412c9dafef48f9677338507df','2027-01-09T22:14:07.501Z',6,0,'@id of payments@','released-inbox-sqlite');
INSERT INTO oncesink_seen VALUES(X'6bbcb67f34a3ef2d732835f55651609e','2027-01-09T22:14:08.083Z',3,0,'@id of payments@','released-inbox-sqlite');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('oncesink_events',3);
CREATE VIEW "oncesink_complete_until" AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
CREATE INDEX oncesink_seen_by_age ON oncesink_seen (consumer_group, seen_at);
COMMIT;
