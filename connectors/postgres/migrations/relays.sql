-- The relay that owns each outbox. A second relay would publish the events again. source identifies
-- this database in the ledger of the relay.
-- stopped_at is the position of the last event that could not be published. skip_reason is set when
-- an operator skips that event.
CREATE TABLE IF NOT EXISTS @table@ (
    relay text COLLATE "C" PRIMARY KEY,
    outbox text COLLATE "C" NOT NULL UNIQUE,
    source uuid NOT NULL,
    stopped_at bigint,
    skip_reason text
);
