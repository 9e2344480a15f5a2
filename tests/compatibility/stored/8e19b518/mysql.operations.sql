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
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@payments@',0,5,'released-operations-mysql',5,'8e6ce85e-3c4a-4faa-b133-176f135de43e','vm/10163','@cluster@','@id of payments@','payments: @schema@.payments',0,'2027-01-09 22:11:35.506000','paused','requested by somebody@vm: repairs','2027-01-09 22:11:54.455004','2027-01-09 22:11:54.455004','oncesink/c0bf713cd0be90c8/3ead05383b7f4288b2cf2c00b92c4a37#0753189680fc414eb64fe5f42039ad03');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@visits@',0,7,'@visits@',8,'bb5a9c4c-c138-4726-a767-26be204021a8','vm/10163','@cluster@','@id of visits@','visits: @schema@.visits',0,'2027-01-09 22:11:35.132000','waiting',NULL,'2027-01-09 22:11:53.717745','2027-01-09 22:11:53.717745','oncesink/387145bd2baf1cc3/f6b6348fd4ef4f329d2ce85db22d3fa6#8a53bb7a68bf439b86ad178966809978');
CREATE TABLE `oncesink_completeness` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `until_ms` bigint DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('released-operations-mysql','@payments@',1799532708647);
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@visits@','@visits@',NULL);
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
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('released-operations-mysql','@payments@',0,2,'2027-01-09 22:11:35.506000',NULL,'{"number":2}',0x020469640262,'mapping','unknown_field',NULL,'@schema@.payments','number','2027-01-09 22:11:41.553833','2027-01-09 22:11:41.553833',1,'replayed');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('released-operations-mysql','@payments@',0,3,'2027-01-09 22:11:35.506000',NULL,'{"number":3}',0x020469640263,'mapping','unknown_field',NULL,'@schema@.payments','number','2027-01-09 22:11:41.553833','2027-01-09 22:11:41.553833',1,'discarded');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('released-operations-mysql','@payments@',0,4,'2027-01-09 22:11:35.506000',NULL,'{"number":4}',0x020469640264,'mapping','unknown_field',NULL,'@schema@.payments','number','2027-01-09 22:11:41.553833','2027-01-09 22:11:41.553833',1,'new');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('@visits@','@visits@',0,3,'2027-01-09 22:11:35.132000',NULL,'no json',NULL,'decode','invalid_json',NULL,'@schema@.visits',NULL,'2027-01-09 22:11:44.586156','2027-01-09 22:11:44.586156',1,'new');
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
) ENGINE=InnoDB AUTO_INCREMENT=16 DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-09 22:11:40.917408','somebody@vm','released-operations-mysql','',0,'dedupe_paths',NULL,NULL,'[\"header.id\"]');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-09 22:11:41.106069','somebody@vm','released-operations-mysql','@payments@',-1,'table_access',NULL,NULL,'inserts into @schema@.payments');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-09 22:11:41.112439','somebody@vm','@visits@','@visits@',-1,'table_access',NULL,NULL,'inserts into @schema@.visits');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (4,'2027-01-09 22:11:41.380206','somebody@vm','@visits@','@visits@',0,'started',NULL,1,'the first start of the sink on this topic');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (5,'2027-01-09 22:11:42.178746','somebody@vm','@visits@','@visits@',0,'skipped',2,3,'known');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (6,'2027-01-09 22:11:43.531355','somebody@vm','@visits@','@visits@',0,'resumed',3,3,'resumed');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (7,'2027-01-09 22:11:43.531603','somebody@vm','@visits@','@visits@',0,'dead_letter_range',3,4,'resumed');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (8,'2027-01-09 22:11:47.133983','somebody@vm','@visits@','@visits@',0,'reset',7,5,'again');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (9,'2027-01-09 22:11:47.269474','somebody@vm','@visits@','@visits@',0,'rows_deleted',7,5,'2 from @schema@.visits');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (10,'2027-01-09 22:11:53.712875','somebody@vm','@visits@','@visits@',0,'resumed',7,7,'resumed');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (11,'2027-01-09 22:11:53.713538','somebody@vm','@visits@','@visits@',0,'dead_letter_range',7,9,'resumed');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (12,'2027-01-09 22:11:54.136059','somebody@vm','released-operations-mysql','@payments@',0,'replayed',NULL,NULL,'1 of the dead letters in 2..3');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (13,'2027-01-09 22:11:54.365339','somebody@vm','released-operations-mysql','@payments@',0,'discarded',NULL,NULL,'1 of the dead letters: known');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (14,'2027-01-09 22:11:54.454386','somebody@vm','released-operations-mysql','',-1,'paused',NULL,NULL,'repairs');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (15,'2027-01-09 22:11:54.454386','somebody@vm','released-operations-mysql','@payments@',0,'paused',5,5,'repairs');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-09 22:11:35.941801');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-09 22:11:35.963515');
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
INSERT INTO `oncesink_seen` (`seen`, `seen_at`, `record_offset`, `partition_id`, `topic_id`, `consumer_group`) VALUES (0x3F75A95E31C912525441675BB5794126,'2027-01-09 22:11:54.136766',2,0,'@id of payments@','released-operations-mysql');
INSERT INTO `oncesink_seen` (`seen`, `seen_at`, `record_offset`, `partition_id`, `topic_id`, `consumer_group`) VALUES (0xC5EB20DA9AD52E908429BA08BEB61FC5,'2027-01-09 22:11:41.548429',0,0,'@id of payments@','released-operations-mysql');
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
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('released-operations-mysql','@payments@','@id of payments@',1,'earliest','2027-01-09 22:11:41.266612');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@visits@','@visits@','@id of visits@',1,'earliest','2027-01-09 22:11:41.374753');
CREATE TABLE `payments` (
  `id` bigint NOT NULL,
  `kafka_partition` int DEFAULT NULL,
  `kafka_offset` bigint DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `payments` (`id`, `kafka_partition`, `kafka_offset`) VALUES (0,0,0);
INSERT INTO `payments` (`id`, `kafka_partition`, `kafka_offset`) VALUES (2,0,2);
CREATE TABLE `visits` (
  `id` bigint NOT NULL,
  `kafka_partition` int DEFAULT NULL,
  `kafka_offset` bigint DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (1,0,1);
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (4,0,4);
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (5,0,5);
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (6,0,6);
CREATE SQL SECURITY INVOKER VIEW `oncesink_complete_until` AS select `@schema@`.`oncesink_completeness`.`consumer_group` AS `consumer_group`,`@schema@`.`oncesink_completeness`.`topic` AS `topic`,(cast('1970-01-01' as datetime(6)) + interval (`@schema@`.`oncesink_completeness`.`until_ms` * 1000) microsecond) AS `complete_until` from `@schema@`.`oncesink_completeness`;
