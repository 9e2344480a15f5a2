-- The events that have not been published yet. Insert an event after you have changed or locked its
-- aggregate, in the same transaction. Only the relay may delete events.
-- Vacuum does not truncate this table, because that would lock out the application.
CREATE TABLE IF NOT EXISTS @table@ (
    position bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    event_id uuid NOT NULL DEFAULT gen_random_uuid(),
    aggregate_type text NOT NULL,
    aggregate_id text NOT NULL,
    event_type text NOT NULL,
    payload text NOT NULL,
    headers jsonb,
    created_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP
) WITH (vacuum_truncate = false);
