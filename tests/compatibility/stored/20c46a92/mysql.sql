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
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@kept@',0,20,'@kept@',3,'5d2e09c3-bc59-48b4-8be6-9003e158a8cf','vm/28543','@cluster@','@id of kept@','kept: @schema@.kept',0,'2026-11-30 00:00:00.019000','ended',NULL,'2027-01-08 09:47:49.574832','2027-01-08 09:47:49.574832','oncesink/1c57c737a6c1eee5/8656a0a4347642258d5495090218a7f2#e18678efbb1f45259915198586e6eda1');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@kept@',1,20,'@kept@',4,'b593eec2-f449-48c2-b8ee-2f5eea951615','vm/28543','@cluster@','@id of kept@','kept: @schema@.kept',0,NULL,'waiting',NULL,'2027-01-08 09:47:50.290868','2027-01-08 09:47:50.290868','oncesink/1c57c737a6c1eee5/b4a8c84d89f64d6faa96b1621c5ddf7a#319aba4f8b1f44daa64b144b58345aae');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',0,20,'@strict@',3,'499d2b82-4df4-496f-9553-287adf8ae225','vm/28543','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:00.019000','ended',NULL,'2027-01-08 09:47:49.504993','2027-01-08 09:47:49.504993','oncesink/d10b58a64c02b8ad/2c9b61ddbbd24237b8c588ddc1c2ad1a#0d0085eab7274807b1fd464fa710a3c7');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',1,7,'@strict@',4,'786d793d-5f35-412b-b721-419a811419ad','vm/28543','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:01.006000','stopped','not JSON (line 1 column 2)','2027-01-08 09:47:49.378459','2027-01-08 09:47:49.378459','oncesink/d10b58a64c02b8ad/0f91c4fdcd90478a8987a7b775658502#b91fe93b3e2d4594b5caf36f7f55d836');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',2,20,'@strict@',4,'c287687e-6671-4077-b7d5-ed77af578caf','vm/28543','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:02.019000','ended',NULL,'2027-01-08 09:47:49.510251','2027-01-08 09:47:49.510251','oncesink/d10b58a64c02b8ad/2c9b61ddbbd24237b8c588ddc1c2ad1a#0d0085eab7274807b1fd464fa710a3c7');
INSERT INTO `kafka_offsets` (`topic`, `partition_id`, `last_offset`, `consumer_group`, `owner_epoch`, `owner_token`, `owner`, `cluster_id`, `topic_id`, `sink`, `leader_epoch`, `record_timestamp`, `state`, `state_reason`, `state_since`, `updated_at`, `holder`) VALUES ('@strict@',3,10,'@strict@',3,'50e6c47c-0fa3-4a25-bfc3-fe7549d9809f','vm/28543','@cluster@','@id of strict@','strict: @schema@.strict',0,'2026-11-30 00:00:03.009000','paused','repairs','2027-01-08 09:47:41.714096','2027-01-08 09:47:48.602392','oncesink/d10b58a64c02b8ad/0f91c4fdcd90478a8987a7b775658502#742ab0a971274acea612d2f77a832e56');
CREATE TABLE `kept` (
  `id` bigint NOT NULL,
  `note` varchar(20) DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `kept` (`id`, `note`) VALUES (0,'n-0');
INSERT INTO `kept` (`id`, `note`) VALUES (1,'n-1');
INSERT INTO `kept` (`id`, `note`) VALUES (2,'n-2');
INSERT INTO `kept` (`id`, `note`) VALUES (3,'n-3');
INSERT INTO `kept` (`id`, `note`) VALUES (4,'n-4');
INSERT INTO `kept` (`id`, `note`) VALUES (6,'n-6');
INSERT INTO `kept` (`id`, `note`) VALUES (7,'n-7');
INSERT INTO `kept` (`id`, `note`) VALUES (8,'n-8');
INSERT INTO `kept` (`id`, `note`) VALUES (9,'n-9');
INSERT INTO `kept` (`id`, `note`) VALUES (1000,'n-1000');
INSERT INTO `kept` (`id`, `note`) VALUES (1001,'n-1001');
INSERT INTO `kept` (`id`, `note`) VALUES (1002,'n-1002');
INSERT INTO `kept` (`id`, `note`) VALUES (1003,'n-1003');
INSERT INTO `kept` (`id`, `note`) VALUES (1004,'n-1004');
INSERT INTO `kept` (`id`, `note`) VALUES (1005,'n-1005');
INSERT INTO `kept` (`id`, `note`) VALUES (1007,'n-1007');
INSERT INTO `kept` (`id`, `note`) VALUES (1008,'n-1008');
INSERT INTO `kept` (`id`, `note`) VALUES (1009,'n-1009');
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
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('@kept@','@kept@',0,5,'2026-11-30 00:00:00.005000','k-5','no json',0x020A74726163650274,'decode','invalid_json',NULL,'@schema@.kept',NULL,'2027-01-08 09:47:41.266266','2027-01-08 09:47:41.266266',1,'new');
INSERT INTO `oncesink_dead_letters` (`consumer_group`, `topic`, `partition_id`, `record_offset`, `record_timestamp`, `record_key`, `record_value`, `record_headers`, `class`, `reason`, `sql_state`, `target_table`, `target_column`, `first_seen`, `last_seen`, `attempts`, `status`) VALUES ('@kept@','@kept@',1,6,'2026-11-30 00:00:01.006000','k-1006','no json',0x020A74726163650274,'decode','invalid_json',NULL,'@schema@.kept',NULL,'2027-01-08 09:47:41.273016','2027-01-08 09:47:41.273016',1,'new');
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
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (1,'2027-01-08 09:47:42.139255','somebody@vm','@strict@','@strict@',2,'skipped',3,4,'known');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (2,'2027-01-08 09:47:43.018755','somebody@vm','@strict@','@strict@',1,'resumed',7,7,'mended');
INSERT INTO `oncesink_events` (`id`, `at`, `who`, `consumer_group`, `topic`, `partition_id`, `kind`, `old_offset`, `new_offset`, `reason`) VALUES (3,'2027-01-08 09:47:50.282604','somebody@vm','@kept@','@kept@',1,'reset',20,20,'tidy');
CREATE TABLE `oncesink_migrations` (
  `offsets_table` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `version` int NOT NULL,
  `applied_at` datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (`offsets_table`,`version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',1,'2027-01-08 09:47:30.912303');
INSERT INTO `oncesink_migrations` (`offsets_table`, `version`, `applied_at`) VALUES ('kafka_offsets',2,'2027-01-08 09:47:30.940373');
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
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@kept@','@kept@','@id of kept@',2,'earliest','2027-01-08 09:47:39.732137');
INSERT INTO `oncesink_topics` (`consumer_group`, `topic`, `topic_id`, `partition_count`, `start_policy`, `resolved_at`) VALUES ('@strict@','@strict@','@id of strict@',4,'earliest','2027-01-08 09:47:39.462074');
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
