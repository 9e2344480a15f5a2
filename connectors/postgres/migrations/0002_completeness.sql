-- For each topic, all records that Kafka had at this time have been processed. The time is in
-- milliseconds since the epoch, or NULL if it is unknown.
CREATE TABLE IF NOT EXISTS @completeness@ (
    consumer_group text COLLATE "C" NOT NULL,
    topic text COLLATE "C" NOT NULL,
    until_ms bigint,
    PRIMARY KEY (consumer_group, topic)
) WITH (fillfactor = 50);

-- Shows up to which time each topic is complete.
CREATE OR REPLACE VIEW @complete_until@ AS
SELECT consumer_group, topic, TIMESTAMPTZ 'epoch' + until_ms * INTERVAL '1 millisecond' AS complete_until
FROM @completeness@;
