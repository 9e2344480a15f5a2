-- The migrations of oncesink that have been applied. No other migration tool uses this table.
CREATE TABLE IF NOT EXISTS @migrations@ (
    offsets_table TEXT NOT NULL,
    version INTEGER NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    PRIMARY KEY (offsets_table, version)
) STRICT;
