CREATE TABLE `boats` (
  `id` bigint NOT NULL,
  `code` bigint NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `code` (`code`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `boats` (`id`, `code`) VALUES (1,10);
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
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@boats@',0,1,'@boats@',2,'d5a474fc-7caf-444c-b636-961872dcf073','vm/7551','@cluster@','@id of boats@','boats: @schema@.boats',0,'2027-01-09 22:11:30.364000','paused','requested by somebody@vm: repairs; it had already stopped at offset 1: not JSON (line 1 column 2)','2027-01-09 22:11:33.772323','2027-01-09 22:11:33.772323','oncesink/44732859f3123af6/905327db2013476e8fdd06cb99ca49af#6e54843946fb4de7bdf4b65e45f442ed');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@visits@',0,1,'@visits@',2,'12e003f9-0c15-418c-9719-51e2633f426d','vm/7551','@cluster@','@id of visits@','visits: @schema@.visits',0,'2027-01-09 22:11:30.488000','waiting',NULL,'2027-01-09 22:11:34.577353','2027-01-09 22:11:34.577353','oncesink/44f121ef56a9d162/e03a18fd0cb8418b9a15541ace7d655a#ec07df7fc3b24bd2b41c763cd170707e');
CREATE TABLE `oncesink_completeness` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `until_ms` bigint DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@boats@','@boats@',NULL);
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@visits@','@visits@',1799532693523);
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
) ENGINE=InnoDB AUTO_INCREMENT=8 DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-09 22:11:32.283434','somebody@vm','@boats@','@boats@',-1,'table_keys',NULL,NULL,'{\"table\":\"@schema@.boats\",\"inferred\":[\"id\"]}');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-09 22:11:32.314877','somebody@vm','@boats@','@boats@',-1,'table_access',NULL,NULL,'changes rows of @schema@.boats');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-09 22:11:32.402590','somebody@vm','@boats@','@boats@',-1,'initial_rows',NULL,NULL,'0 in @schema@.boats');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (4,'2027-01-09 22:11:33.168385','somebody@vm','@boats@','@boats@',-1,'new_field',NULL,NULL,'{\"table\":\"@schema@.boats\",\"field\":\"colour\",\"outcome\":\"ignored\"}');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (5,'2027-01-09 22:11:33.771559','somebody@vm','@boats@','',-1,'paused',NULL,NULL,'repairs');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (6,'2027-01-09 22:11:33.771559','somebody@vm','@boats@','@boats@',0,'paused',1,1,'repairs');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (7,'2027-01-09 22:11:34.580544','somebody@vm','@visits@','@visits@',0,'reset',1,1,'console');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-09 22:11:31.111571');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-09 22:11:31.126666');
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
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@boats@','@boats@','@id of boats@',1,'earliest','2027-01-09 22:11:32.692139');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@visits@','(overridden @hash of visits@/0@2)',NULL,0,'earliest','2027-01-09 22:11:34.531546');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@visits@','@visits@','@id of visits@',1,'earliest','2027-01-09 22:11:32.727653');
CREATE TABLE `visits` (
  `id` bigint NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `visits` (`id`) VALUES (0);
CREATE SQL SECURITY INVOKER VIEW `oncesink_complete_until` AS select `@schema@`.`oncesink_completeness`.`consumer_group` AS `consumer_group`,`@schema@`.`oncesink_completeness`.`topic` AS `topic`,(cast('1970-01-01' as datetime(6)) + interval (`@schema@`.`oncesink_completeness`.`until_ms` * 1000) microsecond) AS `complete_until` from `@schema@`.`oncesink_completeness`;
