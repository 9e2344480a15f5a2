//! Configures the conformance kit for the MySQL or MariaDB server in `ONCESINK_TEST_MYSQL`.

use oncesink::testing::{Kit, MysqlTarget};

pub(crate) fn kit() -> Kit<MysqlTarget> {
    Kit::mysql()
        .schema(TABLES)
        .config("hook = \"CALL booked({bookings}, {cents})\"")
        .records(|n| format!("{{\"account\":{},\"cents\":{n}}}", n % 7))
        .rows(ROWS)
}

const TABLES: &str = "
    CREATE TABLE bookings (account bigint, cents bigint);
    CREATE TABLE booking_events (bookings bigint, cents bigint);
    CREATE TABLE totals (bookings bigint, cents bigint);
    INSERT INTO totals VALUES (0, 0);
    CREATE PROCEDURE booked(n bigint, c bigint) UPDATE totals SET bookings = bookings + n, cents = cents + c";
/// The events are summed, because each describes one batch and batch boundaries differ between runs.
const ROWS: &str = "
    SELECT 'booking', account, cents FROM bookings
    UNION ALL SELECT 'total', bookings, cents FROM totals WHERE bookings > 0
    UNION ALL SELECT 'events', sum(bookings), sum(cents) FROM booking_events HAVING count(*) > 0";
