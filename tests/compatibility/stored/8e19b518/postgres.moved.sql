CREATE TABLE @schema@.kafka_offsets (
    topic text NOT NULL COLLATE pg_catalog."C",
    partition_id integer NOT NULL,
    last_offset bigint NOT NULL,
    consumer_group text NOT NULL COLLATE pg_catalog."C",
    owner_epoch bigint DEFAULT 0 NOT NULL,
    owner_token uuid DEFAULT '00000000-0000-0000-0000-000000000000'::uuid NOT NULL,
    owner text,
    cluster_id text COLLATE pg_catalog."C",
    topic_id text COLLATE pg_catalog."C",
    sink text COLLATE pg_catalog."C",
    leader_epoch integer,
    record_timestamp timestamp with time zone,
    state text COLLATE pg_catalog."C",
    state_reason text,
    state_since timestamp with time zone,
    updated_at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    CONSTRAINT kafka_offsets_consumer_group_check CHECK (((char_length(consumer_group) >= 1) AND (char_length(consumer_group) <= 255))),
    CONSTRAINT kafka_offsets_last_offset_check CHECK ((last_offset >= 0)),
    CONSTRAINT kafka_offsets_partition_id_check CHECK ((partition_id >= 0)),
    CONSTRAINT kafka_offsets_topic_check CHECK (((char_length(topic) >= 1) AND (char_length(topic) <= 249)))
)
WITH (fillfactor='50');
CREATE TABLE @schema@.oncesink_completeness (
    consumer_group text NOT NULL COLLATE pg_catalog."C",
    topic text NOT NULL COLLATE pg_catalog."C",
    until_ms bigint
)
WITH (fillfactor='50');
CREATE VIEW @schema@.oncesink_complete_until AS
 SELECT oncesink_completeness.consumer_group,
    oncesink_completeness.topic,
    ('1970-01-01 00:00:00+00'::timestamp with time zone + ((oncesink_completeness.until_ms)::double precision * '00:00:00.001'::interval)) AS complete_until
   FROM @schema@.oncesink_completeness;
CREATE TABLE @schema@.oncesink_dead_letters (
    consumer_group text NOT NULL COLLATE pg_catalog."C",
    topic text NOT NULL COLLATE pg_catalog."C",
    partition_id integer NOT NULL,
    record_offset bigint NOT NULL,
    record_timestamp timestamp with time zone,
    record_key bytea,
    record_value bytea,
    record_headers bytea,
    class text NOT NULL COLLATE pg_catalog."C",
    reason text NOT NULL COLLATE pg_catalog."C",
    sql_state text COLLATE pg_catalog."C",
    target_table text,
    target_column text,
    first_seen timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    last_seen timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    attempts integer DEFAULT 1 NOT NULL,
    status text DEFAULT 'new'::text NOT NULL COLLATE pg_catalog."C",
    CONSTRAINT oncesink_dead_letters_attempts_check CHECK ((attempts >= 1)),
    CONSTRAINT oncesink_dead_letters_class_check CHECK ((class = ANY (ARRAY['decode'::text, 'value'::text, 'constraint'::text, 'mapping'::text]))),
    CONSTRAINT oncesink_dead_letters_consumer_group_check CHECK (((char_length(consumer_group) >= 1) AND (char_length(consumer_group) <= 255))),
    CONSTRAINT oncesink_dead_letters_partition_id_check CHECK ((partition_id >= 0)),
    CONSTRAINT oncesink_dead_letters_record_offset_check CHECK ((record_offset >= 0)),
    CONSTRAINT oncesink_dead_letters_status_check CHECK ((status = ANY (ARRAY['new'::text, 'replayed'::text, 'discarded'::text]))),
    CONSTRAINT oncesink_dead_letters_topic_check CHECK (((char_length(topic) >= 1) AND (char_length(topic) <= 249)))
);
CREATE TABLE @schema@.oncesink_events (
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    who text NOT NULL,
    consumer_group text NOT NULL COLLATE pg_catalog."C",
    topic text NOT NULL COLLATE pg_catalog."C",
    partition_id integer NOT NULL,
    kind text NOT NULL,
    old_offset bigint,
    new_offset bigint,
    reason text NOT NULL
);
ALTER TABLE @schema@.oncesink_events ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME @schema@.oncesink_events_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE @schema@.oncesink_migrations (
    offsets_table text NOT NULL COLLATE pg_catalog."C",
    version integer NOT NULL,
    applied_at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);
CREATE TABLE @schema@.oncesink_topics (
    consumer_group text NOT NULL COLLATE pg_catalog."C",
    topic text NOT NULL COLLATE pg_catalog."C",
    topic_id text COLLATE pg_catalog."C",
    partition_count integer NOT NULL,
    start_policy text NOT NULL,
    resolved_at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    CONSTRAINT oncesink_topics_consumer_group_check CHECK (((char_length(consumer_group) >= 1) AND (char_length(consumer_group) <= 255))),
    CONSTRAINT oncesink_topics_partition_count_check CHECK ((partition_count >= 0)),
    CONSTRAINT oncesink_topics_topic_check CHECK (((char_length(topic) >= 1) AND (char_length(topic) <= 249)))
);
CREATE TABLE @schema@.visits (
    id bigint NOT NULL,
    kafka_partition integer,
    kafka_offset bigint
);
INSERT INTO @schema@.kafka_offsets VALUES ('old.@visits@', 0, 4, '@visits@', 2, '03672e90-f12a-4e3e-811e-e387b4a2364c', 'vm/13790', '@cluster@', '@id of copy@', 'visits: @schema@.visits', 0, '2026-11-30 00:00:00.003+00', 'waiting', NULL, '2027-01-09 22:12:17.507266+00', '2027-01-09 22:12:17.507266+00');
INSERT INTO @schema@.oncesink_completeness VALUES ('@visits@', '@visits@', NULL);
INSERT INTO @schema@.oncesink_completeness VALUES ('@visits@', 'old.@visits@', NULL);
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 22:12:14.422533+00', 'somebody@vm', '@visits@', '@visits@', -1, 'table_access', NULL, NULL, 'inserts into @schema@.visits');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-09 22:12:17.507266+00', 'somebody@vm', '@visits@', '@visits@', 0, 'reset', 4, NULL, 'the offset was moved to old.@visits@');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-09 22:12:17.507266+00', 'somebody@vm', '@visits@', 'old.@visits@', 0, 'log_replaced', 4, 0, 'the partition has other records than those that the sink read');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (4, '2027-01-09 22:12:17.507266+00', 'somebody@vm', '@visits@', 'old.@visits@', 0, 'reset', 4, 4, 'moved (positions in a copy of @visits@, proven by comparing the records of both topics)');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 1, '2027-01-09 22:12:12.339866+00');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 2, '2027-01-09 22:12:12.339866+00');
INSERT INTO @schema@.oncesink_topics VALUES ('@visits@', '@visits@', '@id of copy@', 1, 'earliest', '2027-01-09 22:12:15.167301+00');
INSERT INTO @schema@.oncesink_topics VALUES ('@visits@', 'old.@visits@', '@id of copy@', 1, 'earliest', '2027-01-09 22:12:17.507266+00');
INSERT INTO @schema@.visits VALUES (0, 0, 0);
INSERT INTO @schema@.visits VALUES (1, 0, 1);
INSERT INTO @schema@.visits VALUES (2, 0, 2);
INSERT INTO @schema@.visits VALUES (3, 0, 3);
SELECT pg_catalog.setval('@schema@.oncesink_events_id_seq', 4, true);
ALTER TABLE ONLY @schema@.kafka_offsets
    ADD CONSTRAINT kafka_offsets_pkey PRIMARY KEY (consumer_group, topic, partition_id);
ALTER TABLE ONLY @schema@.oncesink_completeness
    ADD CONSTRAINT oncesink_completeness_pkey PRIMARY KEY (consumer_group, topic);
ALTER TABLE ONLY @schema@.oncesink_dead_letters
    ADD CONSTRAINT oncesink_dead_letters_pkey PRIMARY KEY (consumer_group, topic, partition_id, record_offset);
ALTER TABLE ONLY @schema@.oncesink_events
    ADD CONSTRAINT oncesink_events_pkey PRIMARY KEY (id);
ALTER TABLE ONLY @schema@.oncesink_migrations
    ADD CONSTRAINT oncesink_migrations_pkey PRIMARY KEY (offsets_table, version);
ALTER TABLE ONLY @schema@.oncesink_topics
    ADD CONSTRAINT oncesink_topics_pkey PRIMARY KEY (consumer_group, topic);
