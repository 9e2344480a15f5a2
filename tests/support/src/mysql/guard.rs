//! A trigger for test databases that rejects any rewind of a stored offset that no event records.
//!
//! MySQL cannot defer triggers to COMMIT or tell which transaction wrote a row, so any earlier event for the
//! same partition and offset is accepted. Rejections are counted in a non-transactional table, which survives
//! a rollback. A test must fail even if the sink recovered, because only the trigger prevented duplicate
//! rows.

/// Creates the trigger in the current database. Setting `@unguarded` bypasses it, to simulate a restore. Its
/// error is not a data error, so a sink cannot mistake it for a bad record.
pub(super) const TRIGGER: &str = r"
CREATE TABLE IF NOT EXISTS silent_rewinds (n int) ENGINE = MyISAM;
DROP TRIGGER IF EXISTS refuse_silent_rewind;
CREATE TRIGGER refuse_silent_rewind BEFORE UPDATE ON kafka_offsets FOR EACH ROW
BEGIN
    IF NEW.last_offset < OLD.last_offset AND @unguarded IS NULL AND NOT EXISTS (
        SELECT 1 FROM oncesink_events AS e
        WHERE e.consumer_group = NEW.consumer_group AND e.topic = NEW.topic AND e.partition_id = NEW.partition_id
          AND e.new_offset = NEW.last_offset)
    THEN
        INSERT INTO silent_rewinds VALUES (1);
        SIGNAL SQLSTATE 'HY000' SET MESSAGE_TEXT = 'silent rewind of a stored offset', MYSQL_ERRNO = 1030;
    END IF;
END;
";

/// The query for the number of rejected rewinds.
pub(super) const REFUSED: &str = "SELECT count(*) FROM silent_rewinds";
