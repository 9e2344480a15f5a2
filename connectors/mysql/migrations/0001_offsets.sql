-- Stored offsets: last_offset is the next offset to read, moved only by the transaction that writes the rows of the offsets passed over.
-- Groups and topics are bytes of UTF-8, so that 'g', 'G' and 'g ' are three: CONVERT(topic USING utf8mb4) shows them as text. All times are UTC.
-- holder: the session that moved the offset last. Read uncommitted, it names the one that holds the row.
CREATE TABLE IF NOT EXISTS @offsets@ (
    topic varbinary(249) NOT NULL CHECK (length(topic) >= 1),
    partition_id int NOT NULL CHECK (partition_id >= 0),
    last_offset bigint NOT NULL CHECK (last_offset >= 0),
    consumer_group varbinary(1020) NOT NULL CHECK (length(consumer_group) >= 1),
    owner_epoch bigint NOT NULL DEFAULT 0,
    owner_token char(36) CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000',
    owner text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    cluster_id varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    topic_id varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    sink text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    leader_epoch int,
    record_timestamp datetime(6),
    state varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    state_reason mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    state_since datetime(6),
    updated_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    holder varchar(128) CHARACTER SET ascii COLLATE ascii_general_ci,
    PRIMARY KEY (consumer_group, topic, partition_id)
) ENGINE = InnoDB;

-- How many partitions of a topic have a row above, and by which policy the first of them began.
CREATE TABLE IF NOT EXISTS @topics@ (
    consumer_group varbinary(1020) NOT NULL CHECK (length(consumer_group) >= 1),
    topic varbinary(249) NOT NULL CHECK (length(topic) >= 1),
    topic_id varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    partition_count int NOT NULL CHECK (partition_count >= 0),
    start_policy varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    resolved_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    PRIMARY KEY (consumer_group, topic)
) ENGINE = InnoDB;

-- Append-only: what moved or stopped a partition outside the normal flow.
CREATE TABLE IF NOT EXISTS @events@ (
    id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,
    at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    who text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    consumer_group varbinary(1020) NOT NULL,
    topic varbinary(249) NOT NULL,
    partition_id int NOT NULL,
    kind varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    old_offset bigint,
    new_offset bigint,
    reason mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL
) ENGINE = InnoDB;

-- Bad records with their bytes, written by the transaction that passes over them; under policy dead-letter only. One that comes again raises attempts and
-- last_seen, and is new again. The bytes are those of the record: whoever may read this table may read them.
-- record_headers: as in Kafka's record format 2, a zigzag varint for their number, then for each the length of its name, the name, the length of its value
-- or -1 for none, the value; NULL without headers.
CREATE TABLE IF NOT EXISTS @dead_letters@ (
    consumer_group varbinary(1020) NOT NULL CHECK (length(consumer_group) >= 1),
    topic varbinary(249) NOT NULL CHECK (length(topic) >= 1),
    partition_id int NOT NULL CHECK (partition_id >= 0),
    record_offset bigint NOT NULL CHECK (record_offset >= 0),
    record_timestamp datetime(6),
    record_key longblob,
    record_value longblob,
    record_headers longblob,
    class varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL CHECK (class IN ('decode', 'value', 'constraint', 'mapping')),
    reason varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    sql_state varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    target_table text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    target_column text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    first_seen datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    last_seen datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    attempts int NOT NULL DEFAULT 1 CHECK (attempts >= 1),
    status varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL DEFAULT 'new' CHECK (status IN ('new', 'replayed', 'discarded')),
    PRIMARY KEY (consumer_group, topic, partition_id, record_offset)
) ENGINE = InnoDB;

-- A table of topics that was lost is counted anew from the offsets, so that partitions that came later begin at their beginning.
INSERT INTO @topics@ (consumer_group, topic, topic_id, partition_count, start_policy)
SELECT consumer_group, topic, max(topic_id), max(partition_id) + 1, 'unknown'
FROM @offsets@
GROUP BY consumer_group, topic
ON DUPLICATE KEY UPDATE partition_count = partition_count;
