-- Which versions of the tables of oncesink stand in this database. Its own table, so that no other tool's bookkeeping is touched.
-- Version 0: an old table is being taken over, and its rows are not copied yet.
CREATE TABLE IF NOT EXISTS @migrations@ (
    offsets_table varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
    version int NOT NULL,
    applied_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
    PRIMARY KEY (offsets_table, version)
) ENGINE = InnoDB;
