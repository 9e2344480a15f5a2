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
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('old.@visits@',0,4,'@visits@',2,'d16f1410-9516-4229-ae9c-7839eecdb9af','vm/7767','@cluster@','@id of copy@','visits: @schema@.visits',0,'2026-11-30 00:00:00.003000','waiting',NULL,'2027-01-09 22:11:37.424009','2027-01-09 22:11:37.424009','oncesink/5602a3584425cfc6/a72ba75478a34a51baddb730ddb3d108#d534417e92364f3299715f8596f2412f');
CREATE TABLE `oncesink_completeness` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `until_ms` bigint DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@visits@','old.@visits@',NULL);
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
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-09 22:11:34.404966','somebody@vm','@visits@','@visits@',-1,'table_access',NULL,NULL,'inserts into @schema@.visits');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-09 22:11:37.411625','somebody@vm','@visits@','@visits@',0,'reset',4,NULL,'the offset was moved to old.@visits@');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-09 22:11:37.422157','somebody@vm','@visits@','old.@visits@',0,'log_replaced',4,0,'the partition has other records than those that the sink read');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (4,'2027-01-09 22:11:37.422465','somebody@vm','@visits@','old.@visits@',0,'reset',4,4,'moved (positions in a copy of @visits@, proven by comparing the records of both topics)');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-09 22:11:33.083055');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-09 22:11:33.118227');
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
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@visits@','old.@visits@','@id of copy@',1,'earliest','2027-01-09 22:11:37.419240');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@visits@','@visits@','@id of copy@',1,'earliest','2027-01-09 22:11:35.104429');
CREATE TABLE `visits` (
  `id` bigint NOT NULL,
  `kafka_partition` int DEFAULT NULL,
  `kafka_offset` bigint DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (0,0,0);
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (1,0,1);
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (2,0,2);
INSERT INTO `visits` (`id`, `kafka_partition`, `kafka_offset`) VALUES (3,0,3);
CREATE SQL SECURITY INVOKER VIEW `oncesink_complete_until` AS select `@schema@`.`oncesink_completeness`.`consumer_group` AS `consumer_group`,`@schema@`.`oncesink_completeness`.`topic` AS `topic`,(cast('1970-01-01' as datetime(6)) + interval (`@schema@`.`oncesink_completeness`.`until_ms` * 1000) microsecond) AS `complete_until` from `@schema@`.`oncesink_completeness`;
