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
CREATE TABLE @schema@.oncesink_seen (
    seen uuid NOT NULL,
    seen_at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    record_offset bigint NOT NULL,
    partition_id integer NOT NULL,
    topic_id text NOT NULL COLLATE pg_catalog."C",
    consumer_group text NOT NULL COLLATE pg_catalog."C"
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
CREATE TABLE @schema@.payments (
    id bigint NOT NULL,
    kafka_partition integer,
    kafka_offset bigint
);
CREATE TABLE @schema@.visits (
    id bigint NOT NULL,
    kafka_partition integer,
    kafka_offset bigint
);
INSERT INTO @schema@.kafka_offsets VALUES ('@visits@', 0, 7, '@visits@', 8, '6aea44e7-7c56-4a67-b595-4b617bc0698c', 'vm/19420', '@cluster@', '@id of visits@', 'visits: @schema@.visits', 0, '2027-01-09 22:12:28.24+00', 'waiting', NULL, '2027-01-09 22:12:48.146193+00', '2027-01-09 22:12:48.146193+00');
INSERT INTO @schema@.kafka_offsets VALUES ('@payments@', 0, 5, 'released-operations-postgres', 5, '584449ff-c99d-4e41-8184-b8584a48e014', 'vm/19420', '@cluster@', '@id of payments@', 'payments: @schema@.payments', 0, '2027-01-09 22:12:28.774+00', 'paused', 'requested by somebody@vm: repairs', '2027-01-09 22:12:48.98186+00', '2027-01-09 22:12:48.98186+00');
INSERT INTO @schema@.oncesink_completeness VALUES ('@visits@', '@visits@', NULL);
INSERT INTO @schema@.oncesink_completeness VALUES ('released-operations-postgres', '@payments@', 1799532767028);
INSERT INTO @schema@.oncesink_dead_letters VALUES ('released-operations-postgres', '@payments@', 0, 4, '2027-01-09 22:12:28.774+00', NULL, '\x7b226e756d626572223a347d', '\x020469640264', 'mapping', 'unknown_field', '42703', '@schema@.payments', 'number', '2027-01-09 22:12:35.539548+00', '2027-01-09 22:12:35.539548+00', 1, 'new');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('@visits@', '@visits@', 0, 3, '2027-01-09 22:12:28.24+00', NULL, '\x6e6f206a736f6e', NULL, 'decode', 'invalid_json', NULL, '@schema@.visits', NULL, '2027-01-09 22:12:42.465775+00', '2027-01-09 22:12:42.465775+00', 1, 'new');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('released-operations-postgres', '@payments@', 0, 2, '2027-01-09 22:12:28.774+00', NULL, '\x7b226e756d626572223a327d', '\x020469640262', 'mapping', 'unknown_field', '42703', '@schema@.payments', 'number', '2027-01-09 22:12:35.539548+00', '2027-01-09 22:12:35.539548+00', 1, 'replayed');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('released-operations-postgres', '@payments@', 0, 3, '2027-01-09 22:12:28.774+00', NULL, '\x7b226e756d626572223a337d', '\x020469640263', 'mapping', 'unknown_field', '42703', '@schema@.payments', 'number', '2027-01-09 22:12:35.539548+00', '2027-01-09 22:12:35.539548+00', 1, 'discarded');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 22:12:34.674847+00', 'somebody@vm', 'released-operations-postgres', '', 0, 'dedupe_paths', NULL, NULL, '["header.id"]');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-09 22:12:34.830597+00', 'somebody@vm', '@visits@', '@visits@', -1, 'table_access', NULL, NULL, 'inserts into @schema@.visits');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-09 22:12:34.852001+00', 'somebody@vm', 'released-operations-postgres', '@payments@', -1, 'table_access', NULL, NULL, 'inserts into @schema@.payments');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (4, '2027-01-09 22:12:34.99914+00', 'somebody@vm', '@visits@', '@visits@', 0, 'started', NULL, 1, 'the first start of the sink on this topic');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (5, '2027-01-09 22:12:36.07362+00', 'somebody@vm', '@visits@', '@visits@', 0, 'skipped', 2, 3, 'known');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (6, '2027-01-09 22:12:40.763077+00', 'somebody@vm', '@visits@', '@visits@', 0, 'resumed', 3, 3, 'resumed');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (7, '2027-01-09 22:12:40.763077+00', 'somebody@vm', '@visits@', '@visits@', 0, 'dead_letter_range', 3, 4, 'resumed');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (8, '2027-01-09 22:12:45.351625+00', 'somebody@vm', '@visits@', '@visits@', 0, 'reset', 7, 5, 'again');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (9, '2027-01-09 22:12:45.351625+00', 'somebody@vm', '@visits@', '@visits@', 0, 'rows_deleted', 7, 5, '2 from @schema@.visits');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (10, '2027-01-09 22:12:48.146193+00', 'somebody@vm', '@visits@', '@visits@', 0, 'resumed', 7, 7, 'resumed');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (11, '2027-01-09 22:12:48.146193+00', 'somebody@vm', '@visits@', '@visits@', 0, 'dead_letter_range', 7, 9, 'resumed');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (12, '2027-01-09 22:12:48.501415+00', 'somebody@vm', 'released-operations-postgres', '@payments@', 0, 'replayed', NULL, NULL, '1 of the dead letters in 2..3');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (13, '2027-01-09 22:12:48.758619+00', 'somebody@vm', 'released-operations-postgres', '@payments@', 0, 'discarded', NULL, NULL, '1 of the dead letters: known');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (14, '2027-01-09 22:12:48.98186+00', 'somebody@vm', 'released-operations-postgres', '', -1, 'paused', NULL, NULL, 'repairs');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (15, '2027-01-09 22:12:48.98186+00', 'somebody@vm', 'released-operations-postgres', '@payments@', 0, 'paused', 5, 5, 'repairs');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 1, '2027-01-09 22:12:29.096895+00');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 2, '2027-01-09 22:12:29.096895+00');
INSERT INTO @schema@.oncesink_seen VALUES ('21ff7557-a05c-f825-517d-99349d5553b2', '2027-01-09 22:12:35.539548+00', 0, 0, '@id of payments@', 'released-operations-postgres');
INSERT INTO @schema@.oncesink_seen VALUES ('a58ae16c-9b5e-17fd-a215-65ee1568c127', '2027-01-09 22:12:48.501415+00', 2, 0, '@id of payments@', 'released-operations-postgres');
INSERT INTO @schema@.oncesink_topics VALUES ('released-operations-postgres', '@payments@', '@id of payments@', 1, 'earliest', '2027-01-09 22:12:35.042248+00');
INSERT INTO @schema@.oncesink_topics VALUES ('@visits@', '@visits@', '@id of visits@', 1, 'earliest', '2027-01-09 22:12:34.99914+00');
INSERT INTO @schema@.payments VALUES (0, 0, 0);
INSERT INTO @schema@.payments VALUES (2, 0, 2);
INSERT INTO @schema@.visits VALUES (1, 0, 1);
INSERT INTO @schema@.visits VALUES (4, 0, 4);
INSERT INTO @schema@.visits VALUES (5, 0, 5);
INSERT INTO @schema@.visits VALUES (6, 0, 6);
SELECT pg_catalog.setval('@schema@.oncesink_events_id_seq', 15, true);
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
ALTER TABLE ONLY @schema@.oncesink_seen
    ADD CONSTRAINT oncesink_seen_pkey PRIMARY KEY (seen);
ALTER TABLE ONLY @schema@.oncesink_topics
    ADD CONSTRAINT oncesink_topics_pkey PRIMARY KEY (consumer_group, topic);
CREATE INDEX oncesink_seen_by_age ON @schema@.oncesink_seen USING btree (consumer_group, seen_at);
