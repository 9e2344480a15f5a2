-- For each topic a time, in milliseconds since the epoch: whatever Kafka held of it then is behind the stored offsets. NULL where none is known.
CREATE TABLE IF NOT EXISTS @completeness@ (
    consumer_group varbinary(1020) NOT NULL,
    topic varbinary(249) NOT NULL,
    until_ms bigint,
    PRIMARY KEY (consumer_group, topic)
) ENGINE = InnoDB;

-- What reports ask; the time is UTC. With the rights of who asks, so that it outlives the account that made it.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW @complete_until@ AS
SELECT consumer_group, topic, CAST('1970-01-01' AS DATETIME(6)) + INTERVAL (until_ms * 1000) MICROSECOND AS complete_until
FROM @completeness@;
