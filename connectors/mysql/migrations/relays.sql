-- The relay that owns each outbox. A second relay would publish the events again. source identifies
-- this database in the ledger of the relay.
-- stopped_at is the position of the last event that could not be published. skip_reason is set when
-- an operator skips that event.
CREATE TABLE IF NOT EXISTS @table@ (
    relay varchar(249) NOT NULL PRIMARY KEY,
    outbox varchar(129) NOT NULL UNIQUE,
    source char(36) NOT NULL,
    stopped_at bigint,
    skip_reason mediumtext
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_general_ci;
