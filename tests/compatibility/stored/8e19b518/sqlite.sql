BEGIN TRANSACTION;
CREATE TABLE kept (id bigint NOT NULL, note varchar(20));
INSERT INTO kept VALUES(0,'n-0');
INSERT INTO kept VALUES(1,'n-1');
INSERT INTO kept VALUES(2,'n-2');
INSERT INTO kept VALUES(3,'n-3');
INSERT INTO kept VALUES(4,'n-4');
INSERT INTO kept VALUES(6,'n-6');
INSERT INTO kept VALUES(7,'n-7');
INSERT INTO kept VALUES(8,'n-8');
INSERT INTO kept VALUES(9,'n-9');
INSERT INTO kept VALUES(1000,'n-1000');
INSERT INTO kept VALUES(1001,'n-1001');
INSERT INTO kept VALUES(1002,'n-1002');
INSERT INTO kept VALUES(1003,'n-1003');
INSERT INTO kept VALUES(1004,'n-1004');
INSERT INTO kept VALUES(1005,'n-1005');
INSERT INTO kept VALUES(1007,'n-1007');
INSERT INTO kept VALUES(1008,'n-1008');
INSERT INTO kept VALUES(1009,'n-1009');
INSERT INTO kept VALUES(10,'n-10');
INSERT INTO kept VALUES(11,'n-11');
INSERT INTO kept VALUES(12,'n-12');
INSERT INTO kept VALUES(13,'n-13');
INSERT INTO kept VALUES(14,'n-14');
INSERT INTO kept VALUES(15,'n-15');
INSERT INTO kept VALUES(16,'n-16');
INSERT INTO kept VALUES(17,'n-17');
INSERT INTO kept VALUES(18,'n-18');
INSERT INTO kept VALUES(19,'n-19');
INSERT INTO kept VALUES(1010,'n-1010');
INSERT INTO kept VALUES(1011,'n-1011');
INSERT INTO kept VALUES(1012,'n-1012');
INSERT INTO kept VALUES(1013,'n-1013');
INSERT INTO kept VALUES(1014,'n-1014');
INSERT INTO kept VALUES(1015,'n-1015');
INSERT INTO kept VALUES(1016,'n-1016');
INSERT INTO kept VALUES(1017,'n-1017');
INSERT INTO kept VALUES(1018,'n-1018');
INSERT INTO kept VALUES(1019,'n-1019');
CREATE TABLE strict (id bigint NOT NULL, note varchar(20));
INSERT INTO strict VALUES(0,'n-0');
INSERT INTO strict VALUES(1,'n-1');
INSERT INTO strict VALUES(2,'n-2');
INSERT INTO strict VALUES(3,'n-3');
INSERT INTO strict VALUES(4,'n-4');
INSERT INTO strict VALUES(5,'n-5');
INSERT INTO strict VALUES(6,'n-6');
INSERT INTO strict VALUES(7,'n-7');
INSERT INTO strict VALUES(8,'n-8');
INSERT INTO strict VALUES(9,'n-9');
INSERT INTO strict VALUES(1000,'n-1000');
INSERT INTO strict VALUES(1001,'n-1001');
INSERT INTO strict VALUES(1002,'n-1002');
INSERT INTO strict VALUES(1003,'n-1003');
INSERT INTO strict VALUES(1004,'n-1004');
INSERT INTO strict VALUES(1005,'n-1005');
INSERT INTO strict VALUES(1006,'n-1006');
INSERT INTO strict VALUES(2000,'n-2000');
INSERT INTO strict VALUES(2001,'n-2001');
INSERT INTO strict VALUES(2002,'n-2002');
INSERT INTO strict VALUES(3000,'n-3000');
INSERT INTO strict VALUES(3001,'n-3001');
INSERT INTO strict VALUES(3002,'n-3002');
INSERT INTO strict VALUES(3003,'n-3003');
INSERT INTO strict VALUES(3004,'n-3004');
INSERT INTO strict VALUES(3005,'n-3005');
INSERT INTO strict VALUES(3006,'n-3006');
INSERT INTO strict VALUES(3007,'n-3007');
INSERT INTO strict VALUES(3008,'n-3008');
INSERT INTO strict VALUES(3009,'n-3009');
INSERT INTO strict VALUES(10,'n-10');
INSERT INTO strict VALUES(11,'n-11');
INSERT INTO strict VALUES(12,'n-12');
INSERT INTO strict VALUES(13,'n-13');
INSERT INTO strict VALUES(14,'n-14');
INSERT INTO strict VALUES(15,'n-15');
INSERT INTO strict VALUES(16,'n-16');
INSERT INTO strict VALUES(17,'n-17');
INSERT INTO strict VALUES(18,'n-18');
INSERT INTO strict VALUES(19,'n-19');
INSERT INTO strict VALUES(2004,'n-2004');
INSERT INTO strict VALUES(2005,'n-2005');
INSERT INTO strict VALUES(2006,'n-2006');
INSERT INTO strict VALUES(2007,'n-2007');
INSERT INTO strict VALUES(2008,'n-2008');
INSERT INTO strict VALUES(2009,'n-2009');
INSERT INTO strict VALUES(2010,'n-2010');
INSERT INTO strict VALUES(2011,'n-2011');
INSERT INTO strict VALUES(2012,'n-2012');
INSERT INTO strict VALUES(2013,'n-2013');
INSERT INTO strict VALUES(2014,'n-2014');
INSERT INTO strict VALUES(2015,'n-2015');
INSERT INTO strict VALUES(2016,'n-2016');
INSERT INTO strict VALUES(2017,'n-2017');
INSERT INTO strict VALUES(2018,'n-2018');
INSERT INTO strict VALUES(2019,'n-2019');
CREATE TABLE IF NOT EXISTS "oncesink_migrations" (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
INSERT INTO oncesink_migrations VALUES('kafka_offsets',1,'2027-01-09T22:13:28.193Z');
INSERT INTO oncesink_migrations VALUES('kafka_offsets',2,'2027-01-09T22:13:28.193Z');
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
INSERT INTO kafka_offsets VALUES('@kept@',0,20,'@kept@',3,'923d6583-9ea7-41da-bc21-42e90c7d39ef','vm/27724','@cluster@','@id of kept@','kept: kept',0,'2026-11-30T00:00:00.019Z','ended',NULL,'2027-01-09T22:13:34.363Z','2027-01-09T22:13:34.363Z');
INSERT INTO kafka_offsets VALUES('@kept@',1,20,'@kept@',4,'63675dd7-3e38-4261-a7d0-a33ccc5581a6','vm/27724','@cluster@','@id of kept@','kept: kept',0,NULL,'waiting',NULL,'2027-01-09T22:13:34.654Z','2027-01-09T22:13:34.654Z');
INSERT INTO kafka_offsets VALUES('@strict@',0,20,'@strict@',3,'0e4dc25f-ff6c-416c-b036-9ac529865c15','vm/27724','@cluster@','@id of strict@','strict: strict',0,'2026-11-30T00:00:00.019Z','ended',NULL,'2027-01-09T22:13:34.381Z','2027-01-09T22:13:34.381Z');
INSERT INTO kafka_offsets VALUES('@strict@',1,7,'@strict@',4,'e8ae7981-cb6c-4c8d-8b93-9492be127022','vm/27724','@cluster@','@id of strict@','strict: strict',0,'2026-11-30T00:00:01.006Z','stopped','not JSON (line 1 column 2)','2027-01-09T22:13:34.197Z','2027-01-09T22:13:34.197Z');
INSERT INTO kafka_offsets VALUES('@strict@',2,20,'@strict@',4,'410a926e-d333-4764-9b81-7e6b2266981d','vm/27724','@cluster@','@id of strict@','strict: strict',0,'2026-11-30T00:00:02.019Z','ended',NULL,'2027-01-09T22:13:34.386Z','2027-01-09T22:13:34.386Z');
INSERT INTO kafka_offsets VALUES('@strict@',3,10,'@strict@',3,'3dacdaa7-9496-4b68-ba9f-03b1249daeff','vm/27724','@cluster@','@id of strict@','strict: strict',0,'2026-11-30T00:00:03.009Z','paused','repairs','2027-01-09T22:13:31.879Z','2027-01-09T22:13:34.044Z');
CREATE TABLE IF NOT EXISTS "oncesink_topics" (
    consumer_group TEXT NOT NULL CHECK (length(consumer_group) BETWEEN 1 AND 255),
    topic TEXT NOT NULL CHECK (length(topic) BETWEEN 1 AND 249),
    topic_id TEXT,
    partition_count INTEGER NOT NULL CHECK (partition_count >= 0),
    start_policy TEXT NOT NULL,
    resolved_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_topics VALUES('@kept@','@kept@','@id of kept@',2,'earliest','2027-01-09T22:13:31.547Z');
INSERT INTO oncesink_topics VALUES('@strict@','@strict@','@id of strict@',4,'earliest','2027-01-09T22:13:31.384Z');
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
INSERT INTO oncesink_events VALUES(1,'2027-01-09T22:13:32.147Z','somebody@vm','@strict@','@strict@',2,'skipped',3,4,'known');
INSERT INTO oncesink_events VALUES(2,'2027-01-09T22:13:32.319Z','somebody@vm','@strict@','@strict@',1,'resumed',7,7,'mended');
INSERT INTO oncesink_events VALUES(3,'2027-01-09T22:13:34.652Z','somebody@vm','@kept@','@kept@',1,'reset',20,20,'tidy');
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
INSERT INTO oncesink_dead_letters VALUES('@kept@','@kept@',0,5,'2026-11-30T00:00:00.005Z',X'6b2d35',X'6e6f206a736f6e',X'020a74726163650274','decode','invalid_json',NULL,'kept',NULL,'2027-01-09T22:13:31.708Z','2027-01-09T22:13:31.708Z',1,'new');
INSERT INTO oncesink_dead_letters VALUES('@kept@','@kept@',1,6,'2026-11-30T00:00:01.006Z',X'6b2d31303036',X'6e6f206a736f6e',X'020a74726163650274','decode','invalid_json',NULL,'kept',NULL,'2027-01-09T22:13:31.709Z','2027-01-09T22:13:31.709Z',1,'new');
CREATE TABLE IF NOT EXISTS "oncesink_completeness" (
    consumer_group TEXT NOT NULL,
    topic TEXT NOT NULL,
    until_ms INTEGER,
    PRIMARY KEY (consumer_group, topic)
) STRICT, WITHOUT ROWID;
INSERT INTO oncesink_completeness VALUES('@kept@','@kept@',NULL);
INSERT INTO oncesink_completeness VALUES('@strict@','@strict@',NULL);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('oncesink_events',3);
CREATE VIEW "oncesink_complete_until" AS
SELECT consumer_group, topic, strftime('%Y-%m-%dT%H:%M:%fZ', until_ms / 1000.0, 'unixepoch') AS complete_until
FROM oncesink_completeness;
COMMIT;
