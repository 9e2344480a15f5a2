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
CREATE TABLE @schema@.oncesink_dead_events (
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL,
    relay text NOT NULL COLLATE pg_catalog."C",
    reason text NOT NULL,
    "position" bigint NOT NULL,
    event_id text NOT NULL,
    aggregate_type text,
    aggregate_id bytea,
    event_type text,
    payload bytea,
    headers bytea
);
ALTER TABLE @schema@.oncesink_dead_events ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME @schema@.oncesink_dead_events_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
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
CREATE TABLE @schema@.oncesink_outbox (
    "position" bigint NOT NULL,
    event_id uuid DEFAULT gen_random_uuid() NOT NULL,
    aggregate_type text NOT NULL,
    aggregate_id text NOT NULL,
    event_type text NOT NULL,
    payload text NOT NULL,
    headers jsonb,
    created_at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
)
WITH (vacuum_truncate='false');
ALTER TABLE @schema@.oncesink_outbox ALTER COLUMN "position" ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME @schema@.oncesink_outbox_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE @schema@.oncesink_relays (
    relay text NOT NULL COLLATE pg_catalog."C",
    outbox text NOT NULL COLLATE pg_catalog."C",
    source uuid NOT NULL,
    stopped_at bigint,
    skip_reason text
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
    note text
);
INSERT INTO @schema@.kafka_offsets VALUES ('@payments@', 0, 7, 'released-inbox-postgres', 2, '48ae27d6-449c-4a06-a4fb-8364c6c189cb', 'vm/20500', '@cluster@', '@id of payments@', 'payments: @schema@.payments', 0, '2027-01-09 22:12:46.802+00', 'ended', NULL, '2027-01-09 22:12:52.458569+00', '2027-01-09 22:12:52.458569+00');
INSERT INTO @schema@.kafka_offsets VALUES ('oncesink.relay.@relay@', 0, 4, 'oncesink-relay-@relay@', 2, '6c930fdb-98a6-46e3-9108-9be88fcd812b', 'vm/20500', '@cluster@', '@id of ledger@', '@relay@: @schema@.oncesink_outbox', 0, '2027-01-09 22:12:54.529+00', 'ended', NULL, '2027-01-09 22:12:55.692285+00', '2027-01-09 22:12:55.692285+00');
INSERT INTO @schema@.oncesink_completeness VALUES ('oncesink-relay-@relay@', 'oncesink.relay.@relay@', NULL);
INSERT INTO @schema@.oncesink_completeness VALUES ('released-inbox-postgres', '@payments@', 1799532772460);
INSERT INTO @schema@.oncesink_dead_events OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 22:12:54.648303+00', '@relay@', 'it has a header named "id", which is reserved for the relay; skipped: known', 3, '0591a9a0-db9d-4b65-9eb1-1348a902bc62', 'order', '\x6f2d33', 'paid', '\x33', '\x7b226964223a202274616b656e227d');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('released-inbox-postgres', '@payments@', 0, 5, '2027-01-09 22:12:46.802+00', NULL, '\x7b226964223a352c22746970223a317d', '\x020469640265', 'mapping', 'unknown_field', '42703', '@schema@.payments', 'tip', '2027-01-09 22:12:49.005673+00', '2027-01-09 22:12:49.005673+00', 1, 'new');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('released-inbox-postgres', '@payments@', 0, 3, '2027-01-09 22:12:46.802+00', NULL, '\x7b226964223a332c226e6f7465223a226e227d', '\x020469640263', 'mapping', 'unknown_field', '42703', '@schema@.payments', 'note', '2027-01-09 22:12:49.005673+00', '2027-01-09 22:12:49.005673+00', 1, 'replayed');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('released-inbox-postgres', '@payments@', 0, 4, '2027-01-09 22:12:46.802+00', NULL, '\x6e6f206a736f6e', '\x020469640264', 'decode', 'invalid_json', NULL, '@schema@.payments', NULL, '2027-01-09 22:12:49.005673+00', '2027-01-09 22:12:49.005673+00', 1, 'discarded');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 22:12:48.290057+00', 'somebody@vm', 'released-inbox-postgres', '', 0, 'dedupe_paths', NULL, NULL, '["header.id"]');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-09 22:12:50.730797+00', 'somebody@vm', 'oncesink-relay-@relay@', 'oncesink.relay.@relay@', 0, 'skipped', NULL, NULL, 'the event at position 3: known');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-09 22:12:56.752417+00', 'somebody@vm', 'released-inbox-postgres', '@payments@', 0, 'replayed', NULL, NULL, '1 of the dead letters in 3..4');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (4, '2027-01-09 22:12:57.064351+00', 'somebody@vm', 'released-inbox-postgres', '@payments@', 0, 'discarded', NULL, NULL, '1 of the dead letters: known');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 1, '2027-01-09 22:12:47.187973+00');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 2, '2027-01-09 22:12:47.187973+00');
INSERT INTO @schema@.oncesink_outbox OVERRIDING SYSTEM VALUE VALUES (5, 'bf6b45a4-0b93-4051-b25e-8dec5b90b229', 'order', 'o-5', 'paid', '5', '{}', '2027-01-09 22:12:57.789026+00');
INSERT INTO @schema@.oncesink_outbox OVERRIDING SYSTEM VALUE VALUES (6, '54635f6b-7b03-4bfb-bada-08d5e9db5e9f', 'order', 'o-6', 'paid', '6', '{}', '2027-01-09 22:12:57.791448+00');
INSERT INTO @schema@.oncesink_relays VALUES ('@relay@', '@schema@.oncesink_outbox', '04df2479-df89-438e-ba0c-9d1d4636ea1a', NULL, NULL);
INSERT INTO @schema@.oncesink_seen VALUES ('10013868-5021-aa8e-1b99-e3524ba94cff', '2027-01-09 22:12:49.005673+00', 0, 0, '@id of payments@', 'released-inbox-postgres');
INSERT INTO @schema@.oncesink_seen VALUES ('797695a7-baf6-8af0-b8de-cae274621bcc', '2027-01-09 22:12:49.005673+00', 6, 0, '@id of payments@', 'released-inbox-postgres');
INSERT INTO @schema@.oncesink_seen VALUES ('dc4ee856-637c-a811-5212-52f0de121edb', '2027-01-09 22:12:49.005673+00', 1, 0, '@id of payments@', 'released-inbox-postgres');
INSERT INTO @schema@.oncesink_seen VALUES ('37d4d325-d5d3-feec-1fc7-dfa6704a71d8', '2027-01-09 22:12:56.752417+00', 3, 0, '@id of payments@', 'released-inbox-postgres');
INSERT INTO @schema@.oncesink_topics VALUES ('released-inbox-postgres', '@payments@', '@id of payments@', 1, 'earliest', '2027-01-09 22:12:48.661208+00');
INSERT INTO @schema@.oncesink_topics VALUES ('oncesink-relay-@relay@', 'oncesink.relay.@relay@', '@id of ledger@', 1, 'earliest', '2027-01-09 22:12:48.819801+00');
INSERT INTO @schema@.payments VALUES (0, NULL);
INSERT INTO @schema@.payments VALUES (1, NULL);
INSERT INTO @schema@.payments VALUES (6, NULL);
INSERT INTO @schema@.payments VALUES (3, 'n');
SELECT pg_catalog.setval('@schema@.oncesink_dead_events_id_seq', 1, true);
SELECT pg_catalog.setval('@schema@.oncesink_events_id_seq', 4, true);
SELECT pg_catalog.setval('@schema@.oncesink_outbox_position_seq', 6, true);
ALTER TABLE ONLY @schema@.kafka_offsets
    ADD CONSTRAINT kafka_offsets_pkey PRIMARY KEY (consumer_group, topic, partition_id);
ALTER TABLE ONLY @schema@.oncesink_completeness
    ADD CONSTRAINT oncesink_completeness_pkey PRIMARY KEY (consumer_group, topic);
ALTER TABLE ONLY @schema@.oncesink_dead_events
    ADD CONSTRAINT oncesink_dead_events_pkey PRIMARY KEY (id);
ALTER TABLE ONLY @schema@.oncesink_dead_letters
    ADD CONSTRAINT oncesink_dead_letters_pkey PRIMARY KEY (consumer_group, topic, partition_id, record_offset);
ALTER TABLE ONLY @schema@.oncesink_events
    ADD CONSTRAINT oncesink_events_pkey PRIMARY KEY (id);
ALTER TABLE ONLY @schema@.oncesink_migrations
    ADD CONSTRAINT oncesink_migrations_pkey PRIMARY KEY (offsets_table, version);
ALTER TABLE ONLY @schema@.oncesink_outbox
    ADD CONSTRAINT oncesink_outbox_pkey PRIMARY KEY ("position");
ALTER TABLE ONLY @schema@.oncesink_relays
    ADD CONSTRAINT oncesink_relays_outbox_key UNIQUE (outbox);
ALTER TABLE ONLY @schema@.oncesink_relays
    ADD CONSTRAINT oncesink_relays_pkey PRIMARY KEY (relay);
ALTER TABLE ONLY @schema@.oncesink_seen
    ADD CONSTRAINT oncesink_seen_pkey PRIMARY KEY (seen);
ALTER TABLE ONLY @schema@.oncesink_topics
    ADD CONSTRAINT oncesink_topics_pkey PRIMARY KEY (consumer_group, topic);
CREATE INDEX oncesink_seen_by_age ON @schema@.oncesink_seen USING btree (consumer_group, seen_at);
