-- The stored offsets. last_offset is the next offset to read. It advances in the transaction that
-- writes the rows.
-- A low fillfactor and no index on changing columns keep the updates of a row on its page.
CREATE TABLE IF NOT EXISTS @offsets@ (
    topic text COLLATE "C" NOT NULL CHECK (char_length(topic) BETWEEN 1 AND 249),
    partition_id integer NOT NULL CHECK (partition_id >= 0),
    last_offset bigint NOT NULL CHECK (last_offset >= 0),
    consumer_group text COLLATE "C" NOT NULL CHECK (char_length(consumer_group) BETWEEN 1 AND 255),
    owner_epoch bigint NOT NULL DEFAULT 0,
    owner_token uuid NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000',
    owner text,
    cluster_id text COLLATE "C",
    topic_id text COLLATE "C",
    sink text COLLATE "C",
    leader_epoch integer,
    record_timestamp timestamptz,
    state text COLLATE "C",
    state_reason text,
    state_since timestamptz,
    updated_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    PRIMARY KEY (consumer_group, topic, partition_id)
) WITH (fillfactor = 50);

-- The number of partitions of each topic that have a stored offset, and the start policy that was
-- used for the topic.
CREATE TABLE IF NOT EXISTS @topics@ (
    consumer_group text COLLATE "C" NOT NULL CHECK (char_length(consumer_group) BETWEEN 1 AND 255),
    topic text COLLATE "C" NOT NULL CHECK (char_length(topic) BETWEEN 1 AND 249),
    topic_id text COLLATE "C",
    partition_count integer NOT NULL CHECK (partition_count >= 0),
    start_policy text NOT NULL,
    resolved_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    PRIMARY KEY (consumer_group, topic)
);

-- An append-only log of the events that moved an offset or stopped a partition outside normal
-- processing.
CREATE TABLE IF NOT EXISTS @events@ (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    who text NOT NULL,
    consumer_group text COLLATE "C" NOT NULL,
    topic text COLLATE "C" NOT NULL,
    partition_id integer NOT NULL,
    kind text NOT NULL,
    old_offset bigint,
    new_offset bigint,
    reason text NOT NULL
);

-- The dead letters. Each is saved in the transaction that advances the offset past its record. If a
-- record is rejected again, attempts and last_seen are updated and it counts as new.
-- This table contains complete records, so restrict who can read it.
-- record_headers uses Kafka's record format 2: the number of headers, and then the name length,
-- name, value length and value of each. The numbers are zigzag varints.
-- A null value has the length -1. The column is NULL if the record has no headers.
CREATE TABLE IF NOT EXISTS @dead_letters@ (
    consumer_group text COLLATE "C" NOT NULL CHECK (char_length(consumer_group) BETWEEN 1 AND 255),
    topic text COLLATE "C" NOT NULL CHECK (char_length(topic) BETWEEN 1 AND 249),
    partition_id integer NOT NULL CHECK (partition_id >= 0),
    record_offset bigint NOT NULL CHECK (record_offset >= 0),
    record_timestamp timestamptz,
    record_key bytea,
    record_value bytea,
    record_headers bytea,
    class text COLLATE "C" NOT NULL CHECK (class IN ('decode', 'value', 'constraint', 'mapping')),
    reason text COLLATE "C" NOT NULL,
    sql_state text COLLATE "C",
    target_table text,
    target_column text,
    first_seen timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    last_seen timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    attempts integer NOT NULL DEFAULT 1 CHECK (attempts >= 1),
    status text COLLATE "C" NOT NULL DEFAULT 'new' CHECK (status IN ('new', 'replayed', 'discarded')),
    PRIMARY KEY (consumer_group, topic, partition_id, record_offset)
);

-- If the table of topics was dropped, rebuild it from the offsets, so that partitions added later
-- are read from their beginning.
INSERT INTO @topics@ (consumer_group, topic, topic_id, partition_count, start_policy)
SELECT consumer_group, topic, max(topic_id), max(partition_id) + 1, 'unknown'
FROM @offsets@
GROUP BY consumer_group, topic
ON CONFLICT DO NOTHING;
