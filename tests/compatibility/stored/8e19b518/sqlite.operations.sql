BEGIN TRANSACTION;
CREATE TABLE visits (id bigint NOT NULL, kafka_partition integer, kafka_offset bigint);
INSERT INTO visits VALUES(1,0,1);
INSERT INTO visits VALUES(4,0,4);
INSERT INTO visits VALUES(5,0,5);
INSERT INTO visits VALUES(6,0,6);
CREATE TABLE payments (id bigint NOT NULL, kafka_partition integer, kafka_offset bigint);
INSERT INTO payments VALUES(0,0,0);
INSERT INTO payments VALUES(2,0,2);
CREATE TABLE IF NOT EXISTS "oncesink_migrations" (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
INSERT INTO oncesink_migrations VALUES('kafka_offsets',1,'2027-01-09T22:14:02.244Z');
INSERT INTO oncesink_migrations VALUES('kafka_offsets',2,'2027-01-09T22:14:02.245Z');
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
INSERT INTO kafka_offsets VALUES('@payments@',0,5,'released-operations-sqlite',5,'b0faab9d-50e2-42a5-8e1e-cd245f55f832','vm/4186','@cluster@','@id of payments@','payments: payments',0,'2027-01-09T22:14:02.103Z','paused','requested by somebody@vm: repairs','2027-01-09T22:14:14.339Z','2027-01-09T22:14:14.339Z');
INSERT INTO kafka_offsets VALUES('@visits@',0,7,'@visits@',8,'13c219a8-b821-4e64-8918-f90d8afaf17b','vm/4186','@cluster@','@id of visits@','visits: visits',0,'2027-01-09T22:14:01.761Z','waiting',NULL,'2027-01-09T22:14:13.732Z','2027-01-09T22:14:13.732Z');
CREATE TABLE IF NOT EXISTS "oncesink_topics" (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_topics VALUES('released-operations-sqlite','@payments@','@id of payments@',1,'earliest','2027-01-09T22:14:04.769Z');
INSERT INTO oncesink_topics VALUES('@visits@','@visits@','@id of visits@',1,'earliest','2027-01-09T22:14:04.734Z');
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
INSERT INTO oncesink_events VALUES(1,'2027-01-09T22:14:04.585Z','somebody@vm','released-operations-sqlite','',0,'dedupe_paths',NULL,NULL,'["header.id"]');
INSERT INTO oncesink_events VALUES(2,'2027-01-09T22:14:04.658Z','somebody@vm','released-operations-sqlite','@payments@',-1,'table_access',NULL,NULL,'inserts into payments');
INSERT INTO oncesink_events VALUES(3,'2027-01-09T22:14:04.667Z','somebody@vm','@visits@','@visits@',-1,'table_access',NULL,NULL,'inserts into visits');
INSERT INTO oncesink_events VALUES(4,'2027-01-09T22:14:04.735Z','somebody@vm','@visits@','@visits@',0,'started',NULL,1,'the first start of the sink on this topic');
INSERT INTO oncesink_events VALUES(5,'2027-01-09T22:14:05.343Z','somebody@vm','@visits@','@visits@',0,'skipped',2,3,'known');
INSERT INTO oncesink_events VALUES(6,'2027-01-09T22:14:09.381Z','somebody@vm','@visits@','@visits@',0,'resumed',3,3,'resumed');
INSERT INTO oncesink_events VALUES(7,'2027-01-09T22:14:09.381Z','somebody@vm','@visits@','@visits@',0,'dead_letter_range',3,4,'resumed');
INSERT INTO oncesink_events VALUES(8,'2027-01-09T22:14:11.463Z','somebody@vm','@visits@','@visits@',0,'reset',7,5,'again');
INSERT INTO oncesink_events VALUES(9,'2027-01-09T22:14:11.493Z','somebody@vm','@visits@','@visits@',0,'rows_deleted',7,5,'2 from visits');
INSERT INTO oncesink_events VALUES(10,'2027-01-09T22:14:13.731Z','somebody@vm','@visits@','@visits@',0,'resumed',7,7,'resumed');
INSERT INTO oncesink_events VALUES(11,'2027-01-09T22:14:13.731Z','somebody@vm','@visits@','@visits@',0,'dead_letter_range',7,9,'resumed');
INSERT INTO oncesink_events VALUES(12,'2027-01-09T22:14:13.949Z','somebody@vm','released-operations-sqlite','@payments@',0,'replayed',NULL,NULL,'1 of the dead letters in 2..3');
INSERT INTO oncesink_events VALUES(13,'2027-01-09T22:14:14.165Z','somebody@vm','released-operations-sqlite','@payments@',0,'discarded',NULL,NULL,'1 of the dead letters: known');
INSERT INTO oncesink_events VALUES(14,'2027-01-09T22:14:14.339Z','somebody@vm','released-operations-sqlite','',-1,'paused',NULL,NULL,'repairs');
INSERT INTO oncesink_events VALUES(15,'2027-01-09T22:14:14.339Z','somebody@vm','released-operations-sqlite','@payments@',0,'paused',5,5,'repairs');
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
INSERT INTO oncesink_dead_letters VALUES('released-operations-sqlite','@payments@',0,2,'2027-01-09T22:14:02.103Z',NULL,X'7b226e756d626572223a327d',X'020469640262','mapping','unknown_field',NULL,'payments','number','2027-01-09T22:14:04.873Z','2027-01-09T22:14:04.873Z',1,'replayed');
INSERT INTO oncesink_dead_letters VALUES('released-operations-sqlite','@payments@',0,3,'2027-01-09T22:14:02.103Z',NULL,X'7b226e756d626572223a337d',X'020469640263','mapping','unknown_field',NULL,'payments','number','2027-01-09T22:14:04.874Z','2027-01-09T22:14:04.874Z',1,'discarded');
INSERT INTO oncesink_dead_letters VALUES('released-operations-sqlite','@payments@',0,4,'2027-01-09T22:14:02.103Z',NULL,X'7b226e756d626572223a347d',X'020469640264','mapping','unknown_field',NULL,'payments','number','2027-01-09T22:14:04.874Z','2027-01-09T22:14:04.874Z',1,'new');
INSERT INTO oncesink_dead_letters VALUES('@visits@','@visits@',0,3,'2027-01-09T22:14:01.761Z',NULL,X'6e6f206a736f6e',NULL,'decode','invalid_json',NULL,'visits',NULL,'2027-01-09T22:14:10.226Z','2027-01-09T22:14:10.226Z',1,'new');
CREATE TABLE IF NOT EXISTS "oncesink_completeness" (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    until_ms INTEGER,
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_completeness VALUES('released-operations-sqlite','@payments@',1799532852329);
INSERT INTO oncesink_completeness VALUES('@visits@','@visits@',NULL);
CREATE TABLE IF NOT EXISTS "oncesink_seen" (
    seen BLOB NOT NULL PRIMARY KEY,
    seen_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    record_offset INTEGER NOT NULL,
    partition_id INTEGER NOT NULL,
    topic_id TEXT NOT NULL,
    consumer_group TEXT NOT NULL
) STRICT;
INSERT INTO oncesink_seen VALUES(X'38778f3a7ad79acd659660f5dac583a5','2027-01-09T22:14:04.871Z',0,0,'@id of payments@','released-operations-sqlite');
INSERT INTO oncesink_seen VALUES(X'e6ea08be1f305130149cf086906ea95b','2027-01-09T22:14:13.950Z',2,0,'@id of payments@','released-operations-sqlite');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('oncesink_events',15);
CREATE VIEW "oncesink_complete_until" AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
CREATE INDEX oncesink_seen_by_age ON oncesink_seen (consumer_group, seen_at);
COMMIT;
