-- The migrations of oncesink that have been applied. No other migration tool uses this table.
-- Version 0 means that an existing offsets table is being adopted, and that its rows have not been
-- copied yet.
CREATE TABLE IF NOT EXISTS @migrations@ (
    offsets_table varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    version int NOT NULL,
    applied_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    PRIMARY KEY (offsets_table, version)
) ENGINE = InnoDB;
