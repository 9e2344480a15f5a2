-- Events that could not be published, moved here by the transaction that deletes them from their
-- outbox.
CREATE TABLE IF NOT EXISTS @table@ (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    relay text COLLATE "C" NOT NULL,
    reason text NOT NULL,
    position bigint NOT NULL,
    event_id text NOT NULL,
    aggregate_type text,
    aggregate_id bytea,
    event_type text,
    payload bytea,
    headers bytea
);
