-- The stored offsets. last_offset is the next offset to read. It advances in the transaction that
-- writes the rows.
-- Groups and topics are stored as UTF-8 bytes, so that 'g', 'G' and 'g ' differ. CONVERT(topic
-- USING utf8mb4) shows them as text. All times are UTC.
-- holder identifies the session that last advanced the offset. An uncommitted read shows which
-- session has locked the row.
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

-- The number of partitions of each topic that have a stored offset, and the start policy that was
-- used for the topic.
CREATE TABLE IF NOT EXISTS @topics@ (
    consumer_group varbinary(1020) NOT NULL CHECK (length(consumer_group) >= 1),
    topic varbinary(249) NOT NULL CHECK (length(topic) >= 1),
    topic_id varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
    partition_count int NOT NULL CHECK (partition_count >= 0),
    start_policy varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    resolved_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    PRIMARY KEY (consumer_group, topic)
) ENGINE = InnoDB;

-- An append-only log of the events that moved an offset or stopped a partition outside normal
-- processing.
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

-- The dead letters. Each is saved in the transaction that advances the offset past its record. If a
-- record is rejected again, attempts and last_seen are updated and it counts as new.
-- This table contains complete records, so restrict who can read it.
-- record_headers uses Kafka's record format 2: the number of headers, and then the name length,
-- name, value length and value of each. The numbers are zigzag varints.
-- A null value has the length -1. The column is NULL if the record has no headers.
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

-- If the table of topics was dropped, rebuild it from the offsets, so that partitions added later
-- are read from their beginning.
INSERT INTO @topics@ (consumer_group, topic, topic_id, partition_count, start_policy)
SELECT consumer_group, topic, max(topic_id), max(partition_id) + 1, 'unknown'
FROM @offsets@
GROUP BY consumer_group, topic
ON DUPLICATE KEY UPDATE partition_count = partition_count;
