-- Events that could not be published, moved here by the transaction that deletes them from their
-- outbox.
CREATE TABLE IF NOT EXISTS @table@ (
    id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,
    at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    relay varchar(249) NOT NULL,
    reason mediumtext NOT NULL,
    position bigint NOT NULL,
    event_id longtext NOT NULL,
    aggregate_type longtext,
    aggregate_id longblob,
    event_type longtext,
    payload longblob,
    headers longblob
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_general_ci;
