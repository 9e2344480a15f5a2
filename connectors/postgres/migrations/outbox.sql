-- Events that are not published yet. Insert one after its aggregate was changed or locked, in the same transaction; only the relay deletes.
-- It is empty most of the time, and a vacuum that gave its pages back would lock the application out meanwhile.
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
