CREATE TABLE `omnibus_outbox` (
  `id` bigint NOT NULL AUTO_INCREMENT,
  `topic` varchar(255) COLLATE utf8mb4_bin NOT NULL,
  `key` longblob,
  `value` longblob,
  `headers` longtext COLLATE utf8mb4_bin,
  `partition` int DEFAULT NULL,
  `created_at` bigint NOT NULL DEFAULT ((timestampdiff(MICROSECOND,_utf8mb4'1970-01-01 00:00:00',utc_timestamp(3)) DIV 1000)),
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=10 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `omnibus_outbox` VALUES (-1,'14a152e0 0ca9 11f2 b897 02fc00000001',NULL,0x226F6D6E696275732072656C6179206E65656473207468697320726F772C20616E6420646F6573206E6F742073656E6420697422,NULL,NULL,1799553073702),(2,'orders',0x6B,0x31,NULL,NULL,1799553073562),(3,'orders',0x6B,0x32,NULL,NULL,1799553073562),(4,'orders',0x6B,0x33,NULL,NULL,1799553073562),(5,'orders',0x6B,0x34,NULL,NULL,1799553073562),(6,'orders',0x6B,0x35,NULL,NULL,1799553073562),(7,'orders',0x6B,0x36,NULL,NULL,1799553073562),(8,'orders',0x6B,0x37,NULL,NULL,1799553073562),(9,'orders',0x6B,0x38,NULL,NULL,1799553073562);
CREATE TABLE `omnibus_outbox_order` (
  `first` bigint NOT NULL,
  `rows` longtext COLLATE utf8mb4_bin NOT NULL,
  `updates` bigint NOT NULL DEFAULT '0',
  PRIMARY KEY (`first`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `omnibus_outbox_order` VALUES (1200825826580,'[1,2,3,4,5,6,7,8,9,-9223372036854775807,8577306383006919753,8055733115607386119,8055733115579226923,8055733115596023319,8055733113979046601,8055733116958604907,8055733117746269025,8055733114065574175,8055733114932430787]',0);
CREATE TABLE `omnibus_outbox_refused` (
  `id` bigint NOT NULL,
  `topic` text COLLATE utf8mb4_bin NOT NULL,
  `key` longblob,
  `value` longblob,
  `headers` longtext COLLATE utf8mb4_bin,
  `partition` int DEFAULT NULL,
  `created_at` bigint NOT NULL,
  `error` longtext COLLATE utf8mb4_bin NOT NULL,
  `refused_at` bigint NOT NULL DEFAULT ((timestampdiff(MICROSECOND,_utf8mb4'1970-01-01 00:00:00',utc_timestamp(3)) DIV 1000)),
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `omnibus_outbox_refused` VALUES (1,'orders',0x72,0x72656A6563746564,'[]',NULL,1799553073559,'its headers are not a JSON object',1799553073759);
CREATE TABLE `omnibus_outbox_relay` (
  `one` int NOT NULL,
  `version` int NOT NULL,
  `has_view` tinyint(1) NOT NULL,
  `generation` bigint NOT NULL DEFAULT '0',
  `beat` bigint NOT NULL DEFAULT '0',
  `beat_at` bigint NOT NULL DEFAULT '0',
  `relay` text COLLATE utf8mb4_bin NOT NULL,
  `trouble` longtext COLLATE utf8mb4_bin NOT NULL,
  `rate` bigint NOT NULL DEFAULT '0',
  `next` bigint NOT NULL DEFAULT '1',
  `marks` longtext COLLATE utf8mb4_bin,
  `updates` bigint NOT NULL DEFAULT '0',
  PRIMARY KEY (`one`),
  CONSTRAINT `omnibus_outbox_relay_chk_1` CHECK ((`one` = 1))
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `omnibus_outbox_relay` VALUES (1,2,0,1,3,1799553076667,'relay, process 1','',0,1200825826589,'{\"closed\":0,\"cluster_id\":\"omnibus-embedded-K67WS7IUI3N7\",\"created\":\"1799553073 1799553073\",\"done\":1200825826581,\"gaps\":null,\"inventory\":{\"runs\":\"AQkA9v8AAJX6r7b5Igg=\",\"end\":1200825826589},\"outbox\":\"313461313532653020306361392031316632206238393720303266633030303030303031\",\"saved_at\":\"2027-01-10T03:51:13.772826012Z\",\"size_limit\":{\"bytes\":1048576,\"from\":1200825826580,\"generation\":1},\"timeline\":\"server_id 1\",\"topics\":{\"orders\":{\"topic_id\":\"00000000000000000000000000000000\",\"partitions\":0,\"marks\":{}}},\"unsent\":0,\"vanished\":null,\"version\":1}',4);
