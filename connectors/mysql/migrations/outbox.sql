-- The events that have not been published yet. Insert an event after you have changed or locked its
-- aggregate, in the same transaction. Only the relay may delete events.
CREATE TABLE IF NOT EXISTS @table@ (
    position bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,
    event_id char(36) CHARACTER SET ascii NOT NULL DEFAULT (UUID()),
    aggregate_type varchar(255) NOT NULL,
    aggregate_id varchar(255) NOT NULL,
    event_type varchar(255) NOT NULL,
    payload longtext NOT NULL,
    headers json,
    created_at datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6))
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_general_ci;
