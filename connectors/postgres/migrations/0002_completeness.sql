-- For each topic a time, in milliseconds since the epoch: whatever Kafka held of it then is behind the stored offsets. NULL where none is known.
CREATE TABLE IF NOT EXISTS @completeness@ (
    consumer_group text COLLATE "C" NOT NULL,
    topic text COLLATE "C" NOT NULL,
    until_ms bigint,
    PRIMARY KEY (consumer_group, topic)
) WITH (fillfactor = 50);

-- What reports ask.
CREATE OR REPLACE VIEW @complete_until@ AS
SELECT consumer_group, topic, TIMESTAMPTZ 'epoch' + until_ms * INTERVAL '1 millisecond' AS complete_until
FROM @completeness@;
