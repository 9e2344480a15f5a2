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
CREATE TABLE @schema@.kept (
    id bigint NOT NULL,
    note character varying(20)
);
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
CREATE TABLE @schema@.strict (
    id bigint NOT NULL,
    note character varying(20)
);
INSERT INTO @schema@.kafka_offsets VALUES ('@strict@', 1, 7, '@strict@', 4, '3c04be8f-8fe8-4564-97df-e96f7d5c3cf7', 'vm/13501', '@cluster@', '@id of strict@', 'strict: @schema@.strict', 0, '2026-11-30 00:00:01.006+00', 'stopped', 'not JSON (line 1 column 2)', '2027-01-09 22:12:11.0995+00', '2027-01-09 22:12:11.0995+00');
INSERT INTO @schema@.kafka_offsets VALUES ('@strict@', 0, 20, '@strict@', 3, '826007c9-1db3-4ded-9882-28cb4c726e4f', 'vm/13501', '@cluster@', '@id of strict@', 'strict: @schema@.strict', 0, '2026-11-30 00:00:00.019+00', 'ended', NULL, '2027-01-09 22:12:11.279912+00', '2027-01-09 22:12:11.279912+00');
INSERT INTO @schema@.kafka_offsets VALUES ('@strict@', 2, 20, '@strict@', 4, 'b48f2f26-1fb8-40c3-8cda-fc1e81dac416', 'vm/13501', '@cluster@', '@id of strict@', 'strict: @schema@.strict', 0, '2026-11-30 00:00:02.019+00', 'ended', NULL, '2027-01-09 22:12:11.279912+00', '2027-01-09 22:12:11.279912+00');
INSERT INTO @schema@.kafka_offsets VALUES ('@kept@', 0, 20, '@kept@', 3, '8acae51f-a5ee-4037-8a46-97e6859eac82', 'vm/13501', '@cluster@', '@id of kept@', 'kept: @schema@.kept', 0, '2026-11-30 00:00:00.019+00', 'ended', NULL, '2027-01-09 22:12:11.287177+00', '2027-01-09 22:12:11.287177+00');
INSERT INTO @schema@.kafka_offsets VALUES ('@kept@', 1, 20, '@kept@', 4, 'df250421-37f9-4d81-a982-fa2fe1827df6', 'vm/13501', '@cluster@', '@id of kept@', 'kept: @schema@.kept', 0, NULL, 'waiting', NULL, '2027-01-09 22:12:11.969444+00', '2027-01-09 22:12:11.969444+00');
INSERT INTO @schema@.kafka_offsets VALUES ('@strict@', 3, 10, '@strict@', 3, 'd9416ba4-15d3-4c49-9175-6dc7645a79f1', 'vm/13501', '@cluster@', '@id of strict@', 'strict: @schema@.strict', 0, '2026-11-30 00:00:03.009+00', 'paused', 'repairs', '2027-01-09 22:12:02.831376+00', '2027-01-09 22:12:10.735325+00');
INSERT INTO @schema@.kept VALUES (0, 'n-0');
INSERT INTO @schema@.kept VALUES (1, 'n-1');
INSERT INTO @schema@.kept VALUES (2, 'n-2');
INSERT INTO @schema@.kept VALUES (3, 'n-3');
INSERT INTO @schema@.kept VALUES (4, 'n-4');
INSERT INTO @schema@.kept VALUES (6, 'n-6');
INSERT INTO @schema@.kept VALUES (7, 'n-7');
INSERT INTO @schema@.kept VALUES (8, 'n-8');
INSERT INTO @schema@.kept VALUES (9, 'n-9');
INSERT INTO @schema@.kept VALUES (1000, 'n-1000');
INSERT INTO @schema@.kept VALUES (1001, 'n-1001');
INSERT INTO @schema@.kept VALUES (1002, 'n-1002');
INSERT INTO @schema@.kept VALUES (1003, 'n-1003');
INSERT INTO @schema@.kept VALUES (1004, 'n-1004');
INSERT INTO @schema@.kept VALUES (1005, 'n-1005');
INSERT INTO @schema@.kept VALUES (1007, 'n-1007');
INSERT INTO @schema@.kept VALUES (1008, 'n-1008');
INSERT INTO @schema@.kept VALUES (1009, 'n-1009');
INSERT INTO @schema@.kept VALUES (1010, 'n-1010');
INSERT INTO @schema@.kept VALUES (1011, 'n-1011');
INSERT INTO @schema@.kept VALUES (1012, 'n-1012');
INSERT INTO @schema@.kept VALUES (1013, 'n-1013');
INSERT INTO @schema@.kept VALUES (1014, 'n-1014');
INSERT INTO @schema@.kept VALUES (1015, 'n-1015');
INSERT INTO @schema@.kept VALUES (1016, 'n-1016');
INSERT INTO @schema@.kept VALUES (1017, 'n-1017');
INSERT INTO @schema@.kept VALUES (1018, 'n-1018');
INSERT INTO @schema@.kept VALUES (1019, 'n-1019');
INSERT INTO @schema@.kept VALUES (10, 'n-10');
INSERT INTO @schema@.kept VALUES (11, 'n-11');
INSERT INTO @schema@.kept VALUES (12, 'n-12');
INSERT INTO @schema@.kept VALUES (13, 'n-13');
INSERT INTO @schema@.kept VALUES (14, 'n-14');
INSERT INTO @schema@.kept VALUES (15, 'n-15');
INSERT INTO @schema@.kept VALUES (16, 'n-16');
INSERT INTO @schema@.kept VALUES (17, 'n-17');
INSERT INTO @schema@.kept VALUES (18, 'n-18');
INSERT INTO @schema@.kept VALUES (19, 'n-19');
INSERT INTO @schema@.oncesink_completeness VALUES ('@strict@', '@strict@', NULL);
INSERT INTO @schema@.oncesink_completeness VALUES ('@kept@', '@kept@', NULL);
INSERT INTO @schema@.oncesink_dead_letters VALUES ('@kept@', '@kept@', 0, 5, '2026-11-30 00:00:00.005+00', '\x6b2d35', '\x6e6f206a736f6e', '\x020a74726163650274', 'decode', 'invalid_json', NULL, '@schema@.kept', NULL, '2027-01-09 22:12:02.573048+00', '2027-01-09 22:12:02.573048+00', 1, 'new');
INSERT INTO @schema@.oncesink_dead_letters VALUES ('@kept@', '@kept@', 1, 6, '2026-11-30 00:00:01.006+00', '\x6b2d31303036', '\x6e6f206a736f6e', '\x020a74726163650274', 'decode', 'invalid_json', NULL, '@schema@.kept', NULL, '2027-01-09 22:12:02.613897+00', '2027-01-09 22:12:02.613897+00', 1, 'new');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 22:12:03.068952+00', 'somebody@vm', '@strict@', '@strict@', 2, 'skipped', 3, 4, 'known');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-09 22:12:06.601158+00', 'somebody@vm', '@strict@', '@strict@', 1, 'resumed', 7, 7, 'mended');
INSERT INTO @schema@.oncesink_events OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-09 22:12:11.969444+00', 'somebody@vm', '@kept@', '@kept@', 1, 'reset', 20, 20, 'tidy');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 1, '2027-01-09 22:11:56.898114+00');
INSERT INTO @schema@.oncesink_migrations VALUES ('kafka_offsets', 2, '2027-01-09 22:11:56.898114+00');
INSERT INTO @schema@.oncesink_topics VALUES ('@strict@', '@strict@', '@id of strict@', 4, 'earliest', '2027-01-09 22:12:01.861824+00');
INSERT INTO @schema@.oncesink_topics VALUES ('@kept@', '@kept@', '@id of kept@', 2, 'earliest', '2027-01-09 22:12:01.962741+00');
INSERT INTO @schema@.strict VALUES (0, 'n-0');
INSERT INTO @schema@.strict VALUES (1, 'n-1');
INSERT INTO @schema@.strict VALUES (2, 'n-2');
INSERT INTO @schema@.strict VALUES (3, 'n-3');
INSERT INTO @schema@.strict VALUES (4, 'n-4');
INSERT INTO @schema@.strict VALUES (5, 'n-5');
INSERT INTO @schema@.strict VALUES (6, 'n-6');
INSERT INTO @schema@.strict VALUES (7, 'n-7');
INSERT INTO @schema@.strict VALUES (8, 'n-8');
INSERT INTO @schema@.strict VALUES (9, 'n-9');
INSERT INTO @schema@.strict VALUES (2000, 'n-2000');
INSERT INTO @schema@.strict VALUES (2001, 'n-2001');
INSERT INTO @schema@.strict VALUES (2002, 'n-2002');
INSERT INTO @schema@.strict VALUES (1000, 'n-1000');
INSERT INTO @schema@.strict VALUES (1001, 'n-1001');
INSERT INTO @schema@.strict VALUES (1002, 'n-1002');
INSERT INTO @schema@.strict VALUES (1003, 'n-1003');
INSERT INTO @schema@.strict VALUES (1004, 'n-1004');
INSERT INTO @schema@.strict VALUES (1005, 'n-1005');
INSERT INTO @schema@.strict VALUES (1006, 'n-1006');
INSERT INTO @schema@.strict VALUES (3000, 'n-3000');
INSERT INTO @schema@.strict VALUES (3001, 'n-3001');
INSERT INTO @schema@.strict VALUES (3002, 'n-3002');
INSERT INTO @schema@.strict VALUES (3003, 'n-3003');
INSERT INTO @schema@.strict VALUES (3004, 'n-3004');
INSERT INTO @schema@.strict VALUES (3005, 'n-3005');
INSERT INTO @schema@.strict VALUES (3006, 'n-3006');
INSERT INTO @schema@.strict VALUES (3007, 'n-3007');
INSERT INTO @schema@.strict VALUES (3008, 'n-3008');
INSERT INTO @schema@.strict VALUES (3009, 'n-3009');
INSERT INTO @schema@.strict VALUES (10, 'n-10');
INSERT INTO @schema@.strict VALUES (11, 'n-11');
INSERT INTO @schema@.strict VALUES (12, 'n-12');
INSERT INTO @schema@.strict VALUES (13, 'n-13');
INSERT INTO @schema@.strict VALUES (14, 'n-14');
INSERT INTO @schema@.strict VALUES (15, 'n-15');
INSERT INTO @schema@.strict VALUES (16, 'n-16');
INSERT INTO @schema@.strict VALUES (17, 'n-17');
INSERT INTO @schema@.strict VALUES (18, 'n-18');
INSERT INTO @schema@.strict VALUES (19, 'n-19');
INSERT INTO @schema@.strict VALUES (2004, 'n-2004');
INSERT INTO @schema@.strict VALUES (2005, 'n-2005');
INSERT INTO @schema@.strict VALUES (2006, 'n-2006');
INSERT INTO @schema@.strict VALUES (2007, 'n-2007');
INSERT INTO @schema@.strict VALUES (2008, 'n-2008');
INSERT INTO @schema@.strict VALUES (2009, 'n-2009');
INSERT INTO @schema@.strict VALUES (2010, 'n-2010');
INSERT INTO @schema@.strict VALUES (2011, 'n-2011');
INSERT INTO @schema@.strict VALUES (2012, 'n-2012');
INSERT INTO @schema@.strict VALUES (2013, 'n-2013');
INSERT INTO @schema@.strict VALUES (2014, 'n-2014');
INSERT INTO @schema@.strict VALUES (2015, 'n-2015');
INSERT INTO @schema@.strict VALUES (2016, 'n-2016');
INSERT INTO @schema@.strict VALUES (2017, 'n-2017');
INSERT INTO @schema@.strict VALUES (2018, 'n-2018');
INSERT INTO @schema@.strict VALUES (2019, 'n-2019');
SELECT pg_catalog.setval('@schema@.oncesink_events_id_seq', 3, true);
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
