CREATE TABLE `ev_paid` (
  `id` bigint NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `ev_paid` (`id`) VALUES (1);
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
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@events@',0,3,'@events@',1,'034445fb-ef0c-444e-a7b7-c968e9a8827d','vm/10295','@cluster@','@id of events@','events: @schema@.ev_${value.type}',0,'2027-01-09 22:11:47.695000','ended',NULL,'2027-01-09 22:11:50.135470','2027-01-09 22:11:50.135470','oncesink/74630432c4da497f/46eb24f1938246f88aa519720fa4eb77#3ca09015b9b44869875e3063c0051fb9');
CREATE TABLE `oncesink_completeness` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `until_ms` bigint DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@events@','@events@',1799532710139);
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
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('@events@','@events@',0,2,'2027-01-09 22:11:47.695000',NULL,'{"type":"late","id":3}',NULL,'mapping','missing_table',NULL,'@schema@.ev_late',NULL,'2027-01-09 22:11:49.951575','2027-01-09 22:11:49.951575',1,'new');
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
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-09 22:11:49.915832','somebody@vm','@events@','@events@',-1,'table_access',NULL,NULL,'inserts into @schema@.ev_gone');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-09 22:11:49.917910','somebody@vm','@events@','@events@',-1,'table_access',NULL,NULL,'inserts into @schema@.ev_paid');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-09 22:11:49.923456','somebody@vm','@events@','@events@',0,'table_used',NULL,NULL,'@schema@.ev_gone');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (4,'2027-01-09 22:11:49.924059','somebody@vm','@events@','@events@',0,'table_used',NULL,NULL,'@schema@.ev_paid');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-09 22:11:48.236660');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-09 22:11:48.260417');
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
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@events@','@events@','@id of events@',1,'earliest','2027-01-09 22:11:49.607016');
CREATE SQL SECURITY INVOKER VIEW `oncesink_complete_until` AS select `@schema@`.`oncesink_completeness`.`consumer_group` AS `consumer_group`,`@schema@`.`oncesink_completeness`.`topic` AS `topic`,(cast('1970-01-01' as datetime(6)) + interval (`@schema@`.`oncesink_completeness`.`until_ms` * 1000) microsecond) AS `complete_until` from `@schema@`.`oncesink_completeness`;
