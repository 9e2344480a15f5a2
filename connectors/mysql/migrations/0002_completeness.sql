-- For each topic, all records that Kafka had at this time have been processed. The time is in
-- milliseconds since the epoch, or NULL if it is unknown.
CREATE TABLE IF NOT EXISTS @completeness@ (
    consumer_group varbinary(1020) NOT NULL,
    topic varbinary(249) NOT NULL,
    until_ms bigint,
    PRIMARY KEY (consumer_group, topic)
) ENGINE = InnoDB;

-- Shows up to which time (UTC) each topic is complete. The view uses the privileges of its caller,
-- so it still works if the account that created it is dropped.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW @complete_until@ AS
SELECT consumer_group, topic, CAST('1970-01-01' AS DATETIME(6)) + INTERVAL (until_ms * 1000) MICROSECOND AS complete_until
FROM @completeness@;
