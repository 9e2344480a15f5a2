-- Which relay has which outbox: a second one would publish its events again. source tells this database from others in the relay's ledger.
-- stopped_at is the position of the last event that could not be published, and skip_reason a person's order to leave it out.
CREATE TABLE IF NOT EXISTS @table@ (
    relay text COLLATE "C" PRIMARY KEY,
    outbox text COLLATE "C" NOT NULL UNIQUE,
    source uuid NOT NULL,
    stopped_at bigint,
    skip_reason text
);
