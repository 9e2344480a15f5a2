-- The event IDs that sinks with dedupe have written, with the position of each record. seen is a
-- hash of the group and the ID. The time is UTC.
CREATE TABLE IF NOT EXISTS @table@ (
    seen binary(16) NOT NULL PRIMARY KEY,
    seen_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    record_offset bigint NOT NULL,
    partition_id int NOT NULL,
    topic_id varbinary(255) NOT NULL,
    consumer_group varbinary(1020) NOT NULL,
    KEY oncesink_seen_by_age (consumer_group, seen_at)
) ENGINE = InnoDB;
