-- Which relay has which outbox: a second one would publish its events again. source tells this database from others in the relay's ledger.
-- stopped_at is the position of the last event that could not be published, and skip_reason a person's order to leave it out.
CREATE TABLE IF NOT EXISTS @table@ (
    relay varchar(249) NOT NULL PRIMARY KEY,
    outbox varchar(129) NOT NULL UNIQUE,
    source char(36) NOT NULL,
    stopped_at bigint,
    skip_reason mediumtext
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_general_ci;
