-- The migrations of oncesink that have been applied. No other migration tool uses this table.
CREATE TABLE IF NOT EXISTS @migrations@ (
    offsets_table text COLLATE "C" NOT NULL,
    version integer NOT NULL,
    applied_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP,
    PRIMARY KEY (offsets_table, version)
);
