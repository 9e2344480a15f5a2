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
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@kept@',0,20,'@kept@',3,'9b942039-636c-4dfd-ba56-824d643aa96d','vm/7197','@cluster@','@id of kept@','kept: @schema@.kept',0,'2026-11-30 00:00:00.019000','ended',NULL,'2027-01-09 22:11:30.177711','2027-01-09 22:11:30.177711','oncesink/55afc854b46b38b5/55e61d6d3cbc48b78f07928eb72cdbc3#353dbd4bb31b4fa8bde2f90fd62b27b3');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@kept@',1,20,'@kept@',4,'dd932a6e-70c8-492e-928f-cca44028d3cc','vm/7197','@cluster@','@id of kept@','kept: @schema@.kept',0,NULL,'waiting',NULL,'2027-01-09 22:11:30.927401','2027-01-09 22:11:30.927401','oncesink/55afc854b46b38b5/2d11b10e791e41eb9082cf9924de27f8#e649edf6a7894c1c984430e7c391dfde');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',0,20,'@strict@',3,'4c3566ac-ce0c-43ed-8706-fbd249474ae6','vm/7197','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:00.019000','ended',NULL,'2027-01-09 22:11:30.175708','2027-01-09 22:11:30.175708','oncesink/9e4089693fda7f17/ae91cb74e6994e51b580d800271730bb#bc3f7b745cac40529e027461d734b851');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',1,7,'@strict@',4,'cbabf4ab-db73-4e21-b779-ccbfa15e9506','vm/7197','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:01.006000','stopped','not JSON (line 1 column 2)','2027-01-09 22:11:30.027497','2027-01-09 22:11:30.027497','oncesink/9e4089693fda7f17/abcb23a2adfb43319b945e9afa42a7e1#555b4aad731c4f9d8839f5f732a32f0d');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',2,20,'@strict@',4,'21fe15b1-58ba-404c-9ad7-9559e8113987','vm/7197','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:02.019000','ended',NULL,'2027-01-09 22:11:30.177280','2027-01-09 22:11:30.177280','oncesink/9e4089693fda7f17/ae91cb74e6994e51b580d800271730bb#bc3f7b745cac40529e027461d734b851');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',3,10,'@strict@',3,'8ea82faf-1b7a-4adb-8ee8-0daedcf2cf3d','vm/7197','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:03.009000','paused','repairs','2027-01-09 22:11:23.456234','2027-01-09 22:11:29.695508','oncesink/9e4089693fda7f17/abcb23a2adfb43319b945e9afa42a7e1#555b4aad731c4f9d8839f5f732a32f0d');
CREATE TABLE `kept` (
  `id` bigint NOT NULL,
  `note` varchar(20) DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `kept` (`id`, `note`) VALUES (1000,'n-1000');
INSERT INTO `kept` (`id`, `note`) VALUES (1001,'n-1001');
INSERT INTO `kept` (`id`, `note`) VALUES (1002,'n-1002');
INSERT INTO `kept` (`id`, `note`) VALUES (1003,'n-1003');
INSERT INTO `kept` (`id`, `note`) VALUES (1004,'n-1004');
INSERT INTO `kept` (`id`, `note`) VALUES (1005,'n-1005');
INSERT INTO `kept` (`id`, `note`) VALUES (1007,'n-1007');
INSERT INTO `kept` (`id`, `note`) VALUES (1008,'n-1008');
INSERT INTO `kept` (`id`, `note`) VALUES (1009,'n-1009');
INSERT INTO `kept` (`id`, `note`) VALUES (0,'n-0');
INSERT INTO `kept` (`id`, `note`) VALUES (1,'n-1');
INSERT INTO `kept` (`id`, `note`) VALUES (2,'n-2');
INSERT INTO `kept` (`id`, `note`) VALUES (3,'n-3');
INSERT INTO `kept` (`id`, `note`) VALUES (4,'n-4');
INSERT INTO `kept` (`id`, `note`) VALUES (6,'n-6');
INSERT INTO `kept` (`id`, `note`) VALUES (7,'n-7');
INSERT INTO `kept` (`id`, `note`) VALUES (8,'n-8');
INSERT INTO `kept` (`id`, `note`) VALUES (9,'n-9');
INSERT INTO `kept` (`id`, `note`) VALUES (10,'n-10');
INSERT INTO `kept` (`id`, `note`) VALUES (11,'n-11');
INSERT INTO `kept` (`id`, `note`) VALUES (12,'n-12');
INSERT INTO `kept` (`id`, `note`) VALUES (13,'n-13');
INSERT INTO `kept` (`id`, `note`) VALUES (14,'n-14');
INSERT INTO `kept` (`id`, `note`) VALUES (15,'n-15');
INSERT INTO `kept` (`id`, `note`) VALUES (16,'n-16');
INSERT INTO `kept` (`id`, `note`) VALUES (17,'n-17');
INSERT INTO `kept` (`id`, `note`) VALUES (18,'n-18');
INSERT INTO `kept` (`id`, `note`) VALUES (19,'n-19');
INSERT INTO `kept` (`id`, `note`) VALUES (1010,'n-1010');
INSERT INTO `kept` (`id`, `note`) VALUES (1011,'n-1011');
INSERT INTO `kept` (`id`, `note`) VALUES (1012,'n-1012');
INSERT INTO `kept` (`id`, `note`) VALUES (1013,'n-1013');
INSERT INTO `kept` (`id`, `note`) VALUES (1014,'n-1014');
INSERT INTO `kept` (`id`, `note`) VALUES (1015,'n-1015');
INSERT INTO `kept` (`id`, `note`) VALUES (1016,'n-1016');
INSERT INTO `kept` (`id`, `note`) VALUES (1017,'n-1017');
INSERT INTO `kept` (`id`, `note`) VALUES (1018,'n-1018');
INSERT INTO `kept` (`id`, `note`) VALUES (1019,'n-1019');
CREATE TABLE `oncesink_completeness` (
  `consumer_group` varbinary(1020) NOT NULL,
  `topic` varbinary(249) NOT NULL,
  `until_ms` bigint DEFAULT NULL,
  PRIMARY KEY (`consumer_group`,`topic`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@kept@','@kept@',NULL);
INSERT INTO `oncesink_completeness` (`consumer_group`, `topic`, `until_ms`) VALUES ('@strict@','@strict@',NULL);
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
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('@kept@','@kept@',0,5,'2026-11-30 00:00:00.005000','k-5','no json',0x020A74726163650274,'decode','invalid_json',NULL,'@schema@.kept',NULL,'2027-01-09 22:11:23.115009','2027-01-09 22:11:23.115009',1,'new');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('@kept@','@kept@',1,6,'2026-11-30 00:00:01.006000','k-1006','no json',0x020A74726163650274,'decode','invalid_json',NULL,'@schema@.kept',NULL,'2027-01-09 22:11:23.060652','2027-01-09 22:11:23.060652',1,'new');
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
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-09 22:11:23.709239','somebody@vm','@strict@','@strict@',2,'skipped',3,4,'known');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-09 22:11:24.450867','somebody@vm','@strict@','@strict@',1,'resumed',7,7,'mended');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-09 22:11:30.899572','somebody@vm','@kept@','@kept@',1,'reset',20,20,'tidy');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-09 22:11:13.567057');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-09 22:11:13.583262');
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
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@kept@','@kept@','@id of kept@',2,'earliest','2027-01-09 22:11:22.405168');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@strict@','@strict@','@id of strict@',4,'earliest','2027-01-09 22:11:22.123295');
CREATE TABLE `strict` (
  `id` bigint NOT NULL,
  `note` varchar(20) DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `strict` (`id`, `note`) VALUES (1000,'n-1000');
INSERT INTO `strict` (`id`, `note`) VALUES (1001,'n-1001');
INSERT INTO `strict` (`id`, `note`) VALUES (1002,'n-1002');
INSERT INTO `strict` (`id`, `note`) VALUES (1003,'n-1003');
INSERT INTO `strict` (`id`, `note`) VALUES (1004,'n-1004');
INSERT INTO `strict` (`id`, `note`) VALUES (1005,'n-1005');
INSERT INTO `strict` (`id`, `note`) VALUES (1006,'n-1006');
INSERT INTO `strict` (`id`, `note`) VALUES (3000,'n-3000');
INSERT INTO `strict` (`id`, `note`) VALUES (3001,'n-3001');
INSERT INTO `strict` (`id`, `note`) VALUES (3002,'n-3002');
INSERT INTO `strict` (`id`, `note`) VALUES (3003,'n-3003');
INSERT INTO `strict` (`id`, `note`) VALUES (3004,'n-3004');
INSERT INTO `strict` (`id`, `note`) VALUES (3005,'n-3005');
INSERT INTO `strict` (`id`, `note`) VALUES (3006,'n-3006');
INSERT INTO `strict` (`id`, `note`) VALUES (3007,'n-3007');
INSERT INTO `strict` (`id`, `note`) VALUES (3008,'n-3008');
INSERT INTO `strict` (`id`, `note`) VALUES (3009,'n-3009');
INSERT INTO `strict` (`id`, `note`) VALUES (0,'n-0');
INSERT INTO `strict` (`id`, `note`) VALUES (1,'n-1');
INSERT INTO `strict` (`id`, `note`) VALUES (2,'n-2');
INSERT INTO `strict` (`id`, `note`) VALUES (3,'n-3');
INSERT INTO `strict` (`id`, `note`) VALUES (4,'n-4');
INSERT INTO `strict` (`id`, `note`) VALUES (5,'n-5');
INSERT INTO `strict` (`id`, `note`) VALUES (6,'n-6');
INSERT INTO `strict` (`id`, `note`) VALUES (7,'n-7');
INSERT INTO `strict` (`id`, `note`) VALUES (8,'n-8');
INSERT INTO `strict` (`id`, `note`) VALUES (9,'n-9');
INSERT INTO `strict` (`id`, `note`) VALUES (2000,'n-2000');
INSERT INTO `strict` (`id`, `note`) VALUES (2001,'n-2001');
INSERT INTO `strict` (`id`, `note`) VALUES (2002,'n-2002');
INSERT INTO `strict` (`id`, `note`) VALUES (10,'n-10');
INSERT INTO `strict` (`id`, `note`) VALUES (11,'n-11');
INSERT INTO `strict` (`id`, `note`) VALUES (12,'n-12');
INSERT INTO `strict` (`id`, `note`) VALUES (13,'n-13');
INSERT INTO `strict` (`id`, `note`) VALUES (14,'n-14');
INSERT INTO `strict` (`id`, `note`) VALUES (15,'n-15');
INSERT INTO `strict` (`id`, `note`) VALUES (16,'n-16');
INSERT INTO `strict` (`id`, `note`) VALUES (17,'n-17');
INSERT INTO `strict` (`id`, `note`) VALUES (18,'n-18');
INSERT INTO `strict` (`id`, `note`) VALUES (19,'n-19');
INSERT INTO `strict` (`id`, `note`) VALUES (2004,'n-2004');
INSERT INTO `strict` (`id`, `note`) VALUES (2005,'n-2005');
INSERT INTO `strict` (`id`, `note`) VALUES (2006,'n-2006');
INSERT INTO `strict` (`id`, `note`) VALUES (2007,'n-2007');
INSERT INTO `strict` (`id`, `note`) VALUES (2008,'n-2008');
INSERT INTO `strict` (`id`, `note`) VALUES (2009,'n-2009');
INSERT INTO `strict` (`id`, `note`) VALUES (2010,'n-2010');
INSERT INTO `strict` (`id`, `note`) VALUES (2011,'n-2011');
INSERT INTO `strict` (`id`, `note`) VALUES (2012,'n-2012');
INSERT INTO `strict` (`id`, `note`) VALUES (2013,'n-2013');
INSERT INTO `strict` (`id`, `note`) VALUES (2014,'n-2014');
INSERT INTO `strict` (`id`, `note`) VALUES (2015,'n-2015');
INSERT INTO `strict` (`id`, `note`) VALUES (2016,'n-2016');
INSERT INTO `strict` (`id`, `note`) VALUES (2017,'n-2017');
INSERT INTO `strict` (`id`, `note`) VALUES (2018,'n-2018');
INSERT INTO `strict` (`id`, `note`) VALUES (2019,'n-2019');
CREATE SQL SECURITY INVOKER VIEW `oncesink_complete_until` AS select `@schema@`.`oncesink_completeness`.`consumer_group` AS `consumer_group`,`@schema@`.`oncesink_completeness`.`topic` AS `topic`,(cast('1970-01-01' as datetime(6)) + interval (`@schema@`.`oncesink_completeness`.`until_ms` * 1000) microsecond) AS `complete_until` from `@schema@`.`oncesink_completeness`;
