//! A trigger for test databases that rejects a rewind of a stored offset unless the same transaction records
//! it in an event.
//!
//! The trigger is deferred to COMMIT, so the event may be written after the update.
//!
//! Rejections are counted in a sequence, which survives a rollback. A test must fail even if the sink
//! recovered, because only the trigger prevented duplicate rows.

/// An event belongs to the same transaction if it is visible and still in progress. Transaction ids cannot be
/// compared, because a row that is written after a savepoint has the id of the subtransaction.
///
/// The trigger uses `kafka_offsets` and `oncesink_events` in the search path. Its error has class XX, which a
/// sink must not treat as a bad record or as a reason to retry.
pub(super) const TRIGGER: &str = r"
CREATE SEQUENCE IF NOT EXISTS silent_rewinds;
CREATE OR REPLACE FUNCTION refuse_silent_rewind() RETURNS trigger
LANGUAGE plpgsql AS $body$
DECLARE
    is_recorded boolean;
BEGIN
    EXECUTE format(
        'SELECT EXISTS (
            SELECT FROM %I.oncesink_events
            WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3
              AND pg_xact_status(((pg_current_xact_id()::text::bigint >> 32 << 32)
                      + xmin::text::bigint)::text::xid8) = ''in progress'')',
        TG_TABLE_SCHEMA)
    INTO is_recorded USING NEW.consumer_group, NEW.topic, NEW.partition_id;
    IF NOT is_recorded THEN
        PERFORM nextval(format('%I.silent_rewinds', TG_TABLE_SCHEMA));
        RAISE EXCEPTION 'silent rewind of %/% in group %: % to %',
            NEW.topic, NEW.partition_id, NEW.consumer_group, OLD.last_offset, NEW.last_offset
            USING ERRCODE = 'XX001';
    END IF;
    RETURN NULL;
END
$body$;
DROP TRIGGER IF EXISTS refuse_silent_rewind ON kafka_offsets;
CREATE CONSTRAINT TRIGGER refuse_silent_rewind
    AFTER UPDATE ON kafka_offsets
    DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW
    WHEN (NEW.last_offset < OLD.last_offset)
    EXECUTE FUNCTION refuse_silent_rewind();
";

/// The query for the number of rejected rewinds.
pub(super) const REFUSED: &str = "SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM silent_rewinds";
