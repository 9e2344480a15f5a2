CREATE TABLE `kafka_offsets` (
  `topic` varbinary(249) NOT NULL,
  `partition_id` int NOT NULL,
  `last_offset` bigint NOT NULL,
  `consumer_group` varbinary(1020) NOT NULL,
  `owner_epoch` bigint NOT NULL DEFAULT '0',
  `owner_token` char(36) CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000',
  `owner` text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
  `cluster_id` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `topic_id` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `sink` text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
  `leader_epoch` int DEFAULT NULL,
  `record_timestamp` datetime(6) DEFAULT NULL,
  `state` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `state_reason` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
  `state_since` datetime(6) DEFAULT NULL,
  `updated_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  `holder` varchar(128) CHARACTER SET ascii COLLATE ascii_general_ci DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`,`partition_id`),
  CONSTRAINT `kafka_offsets_chk_1` CHECK ((length(`topic`) >= 1)),
  CONSTRAINT `kafka_offsets_chk_2` CHECK ((`partition_id` >= 0)),
  CONSTRAINT `kafka_offsets_chk_3` CHECK ((`last_offset` >= 0)),
  CONSTRAINT `kafka_offsets_chk_4` CHECK ((length(`consumer_group`) >= 1))
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('oncesink.relay.@relay@',0,4,'oncesink-relay-@relay@',2,'ccd93dd5-fca9-4905-8c1f-48525e106c3b','vm/10947','@cluster@','@id of ledger@','@relay@: @schema@.oncesink_outbox',0,'2027-01-09 22:11:54.578000','ended',NULL,'2027-01-09 22:11:55.704254','2027-01-09 22:11:55.704254','oncesink/6a3b70d0c69df6ae/4366ab209a0d462e96b836ca9492bdec#17484b34c8ca4e8f88b1862cdd03d7f4');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@payments@',0,7,'released-inbox-mysql',2,'28d6ab97-1270-4925-8681-7d8bd5587d60','vm/10947','@cluster@','@id of payments@','payments: @schema@.payments',0,'2027-01-09 22:11:47.374000','ended',NULL,'2027-01-09 22:11:52.821447','2027-01-09 22:11:52.821447','oncesink/009739753fd9eb3c/d0e3736ce478483198d33611292b6abb#314449e5e826416b91e47afb38deb2e5');
CREATE TABLE `oncesink_completeness` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `until_ms` bigint DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('oncesink-relay-@relay@','oncesink.relay.@relay@',NULL);
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('released-inbox-mysql','@payments@',1799532712822);
CREATE TABLE `oncesink_dead_events` (
  `id` bigint NOT NULL AUTO_INCREMENT,
  `at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  `relay` varchar(249) COLLATE utf8mb4_general_ci NOT NULL,
  `reason` mediumtext COLLATE utf8mb4_general_ci NOT NULL,
  `position` bigint NOT NULL,
  `event_id` longtext COLLATE utf8mb4_general_ci NOT NULL,
  `aggregate_type` longtext COLLATE utf8mb4_general_ci,
  `aggregate_id` longblob,
  `event_type` longtext COLLATE utf8mb4_general_ci,
  `payload` longblob,
  `headers` longblob,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `oncesink_dead_events` (`id`, `at`, `relay`, `reason`, `position`, `event_id`, `aggregate_type`, `aggregate_id`, `event_type`, `payload`, `headers`) VALUES (1,'2027-01-09 22:11:54.649123','@relay@','it has a header named \"id\", which is reserved for the relay; skipped: known',3,'aa670e66-0c79-11f2-8c10-02fc00000001','order','o-3','paid','3','{"id": "taken"}');
CREATE TABLE `oncesink_dead_letters` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `partition_id` int NOT NULL,
  `record_offset` bigint NOT NULL,
  `record_timestamp` datetime(6) DEFAULT NULL,
  `record_key` longblob,
  `record_value` longblob,
  `record_headers` longblob,
  `class` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `reason` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `sql_state` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `target_table` text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
  `target_column` text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci,
  `first_seen` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  `last_seen` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  `attempts` int NOT NULL DEFAULT '1',
  `status` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL DEFAULT 'new',
  PRIMARY KEY (`consumer_group`,`topic`,`partition_id`,`record_offset`),
  CONSTRAINT `oncesink_dead_letters_chk_1` CHECK ((length(`consumer_group`) >= 1)),
  CONSTRAINT `oncesink_dead_letters_chk_2` CHECK ((length(`topic`) >= 1)),
  CONSTRAINT `oncesink_dead_letters_chk_3` CHECK ((`partition_id` >= 0)),
  CONSTRAINT `oncesink_dead_letters_chk_4` CHECK ((`record_offset` >= 0)),
  CONSTRAINT `oncesink_dead_letters_chk_5` CHECK ((`class` in (_utf8mb4'decode',_utf8mb4'value',_utf8mb4'constraint',_utf8mb4'mapping'))),
  CONSTRAINT `oncesink_dead_letters_chk_6` CHECK ((`attempts` >= 1)),
  CONSTRAINT `oncesink_dead_letters_chk_7` CHECK ((`status` in (_utf8mb4'new',_utf8mb4'replayed',_utf8mb4'discarded')))
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('released-inbox-mysql','@payments@',0,3,'2027-01-09 22:11:47.374000',NULL,'{"id":3,"note":"n"}',0x020469640263,'mapping','unknown_field',NULL,'@schema@.payments','note','2027-01-09 22:11:50.711664','2027-01-09 22:11:50.711664',1,'replayed');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('released-inbox-mysql','@payments@',0,4,'2027-01-09 22:11:47.374000',NULL,'no json',0x020469640264,'decode','invalid_json',NULL,'@schema@.payments',NULL,'2027-01-09 22:11:50.711664','2027-01-09 22:11:50.711664',1,'discarded');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('released-inbox-mysql','@payments@',0,5,'2027-01-09 22:11:47.374000',NULL,'{"id":5,"tip":1}',0x020469640265,'mapping','unknown_field',NULL,'@schema@.payments','tip','2027-01-09 22:11:50.711664','2027-01-09 22:11:50.711664',1,'new');
CREATE TABLE `oncesink_events` (
  `id` bigint NOT NULL AUTO_INCREMENT,
  `at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  `who` text CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `partition_id` int NOT NULL,
  `kind` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `old_offset` bigint DEFAULT NULL,
  `new_offset` bigint DEFAULT NULL,
  `reason` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=5 DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-09 22:11:50.162609','somebody@vm','released-inbox-mysql','',0,'dedupe_paths',NULL,NULL,'[\"header.id\"]');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-09 22:11:52.125280','somebody@vm','oncesink-relay-@relay@','oncesink.relay.@relay@',0,'skipped',NULL,NULL,'the event at position 3: known');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-09 22:11:56.092827','somebody@vm','released-inbox-mysql','@payments@',0,'replayed',NULL,NULL,'1 of the dead letters in 3..4');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (4,'2027-01-09 22:11:56.251141','somebody@vm','released-inbox-mysql','@payments@',0,'discarded',NULL,NULL,'1 of the dead letters: known');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-09 22:11:48.217020');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-09 22:11:48.240729');
CREATE TABLE `oncesink_outbox` (
  `position` bigint NOT NULL AUTO_INCREMENT,
  `event_id` char(36) CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL DEFAULT (uuid()),
  `aggregate_type` varchar(255) COLLATE utf8mb4_general_ci NOT NULL,
  `aggregate_id` varchar(255) COLLATE utf8mb4_general_ci NOT NULL,
  `event_type` varchar(255) COLLATE utf8mb4_general_ci NOT NULL,
  `payload` longtext COLLATE utf8mb4_general_ci NOT NULL,
  `headers` json DEFAULT NULL,
  `created_at` datetime(6) NOT NULL DEFAULT (utc_timestamp(6)),
  PRIMARY KEY (`position`)
) ENGINE=InnoDB AUTO_INCREMENT=7 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `oncesink_outbox` (`position`, `event_id`, `aggregate_type`, `aggregate_id`, `event_type`, `payload`, `headers`, `created_at`) VALUES (5,'af2132da-0c79-11f2-8c10-02fc00000001','order','o-5','paid','5','{}','2027-01-09 22:11:57.066709');
INSERT INTO `oncesink_outbox` (`position`, `event_id`, `aggregate_type`, `aggregate_id`, `event_type`, `payload`, `headers`, `created_at`) VALUES (6,'af217434-0c79-11f2-8c10-02fc00000001','order','o-6','paid','6','{}','2027-01-09 22:11:57.068622');
CREATE TABLE `oncesink_relays` (
  `relay` varchar(249) COLLATE utf8mb4_general_ci NOT NULL,
  `outbox` varchar(129) COLLATE utf8mb4_general_ci NOT NULL,
  `source` char(36) COLLATE utf8mb4_general_ci NOT NULL,
  `stopped_at` bigint DEFAULT NULL,
  `skip_reason` mediumtext COLLATE utf8mb4_general_ci,
  PRIMARY KEY (`relay`),
  UNIQUE KEY `outbox` (`outbox`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `oncesink_relays` (`relay`, `outbox`, `source`, `stopped_at`, `skip_reason`) VALUES ('@relay@','@schema@.oncesink_outbox','2eca57f7-24da-4bef-91e4-46c3d20f10f6',NULL,NULL);
CREATE TABLE `oncesink_seen` (
  `seen` binary(16) NOT NULL,
  `seen_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  `record_offset` bigint NOT NULL,
  `partition_id` int NOT NULL,
  `topic_id` varbinary(255) NOT NULL,
  `consumer_group` varbinary(1020) NOT NULL,
  PRIMARY KEY (`seen`),
  KEY `oncesink_seen_by_age` (`consumer_group`,`seen_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_seen` (`seen`, `seen_at`, `record_offset`, `partition_id`, `topic_id`, `consumer_group`) VALUES (0x3C9A8E50102B9F88E3085E83415A28F8,'2027-01-09 22:11:50.695414',0,0,'@id of payments@','released-inbox-mysql');
INSERT INTO `oncesink_seen` (`seen`, `seen_at`, `record_offset`, `partition_id`, `topic_id`, `consumer_group`) VALUES (0xB27DEB925D10F4D025D72156B037F560,'2027-01-09 22:11:50.695414',6,0,'@id of payments@','released-inbox-mysql');
INSERT INTO `oncesink_seen` (`seen`, `seen_at`, `record_offset`, `partition_id`, `topic_id`, `consumer_group`) VALUES (0xDEA783E778F69FB4FF0BD48A22BD1F9B,'2027-01-09 22:11:50.695414',1,0,'@id of payments@','released-inbox-mysql');
INSERT INTO `oncesink_seen` (`seen`, `seen_at`, `record_offset`, `partition_id`, `topic_id`, `consumer_group`) VALUES (0xFFF2052AA011B4FC827E7E0775FC455D,'2027-01-09 22:11:56.095263',3,0,'@id of payments@','released-inbox-mysql');
CREATE TABLE `oncesink_topics` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `topic_id` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci DEFAULT NULL,
  `partition_count` int NOT NULL,
  `start_policy` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `resolved_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`consumer_group`,`topic`),
  CONSTRAINT `oncesink_topics_chk_1` CHECK ((length(`consumer_group`) >= 1)),
  CONSTRAINT `oncesink_topics_chk_2` CHECK ((length(`topic`) >= 1)),
  CONSTRAINT `oncesink_topics_chk_3` CHECK ((`partition_count` >= 0))
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('oncesink-relay-@relay@','oncesink.relay.@relay@','@id of ledger@',1,'earliest','2027-01-09 22:11:50.575460');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('released-inbox-mysql','@payments@','@id of payments@',1,'earliest','2027-01-09 22:11:50.434853');
CREATE TABLE `payments` (
  `id` bigint NOT NULL,
  `note` text
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `payments` (`id`, `note`) VALUES (0,NULL);
INSERT INTO `payments` (`id`, `note`) VALUES (1,NULL);
INSERT INTO `payments` (`id`, `note`) VALUES (6,NULL);
INSERT INTO `payments` (`id`, `note`) VALUES (3,'n');
CREATE SQL SECURITY INVOKER VIEW `oncesink_complete_until` AS select `@schema@`.`oncesink_completeness`.`consumer_group` AS `consumer_group`,`@schema@`.`oncesink_completeness`.`topic` AS `topic`,(cast('1970-01-01' as datetime(6)) + interval (`@schema@`.`oncesink_completeness`.`until_ms` * 1000) microsecond) AS `complete_until` from `@schema@`.`oncesink_completeness`;
