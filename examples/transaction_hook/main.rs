//! Statements of one's own around the rows: a stored procedure is called, and an event row is written, in the transaction that moves the offset.
//!
//! Bookings go into a table; the shop's own procedure, which the file names, makes of them whatever it likes; a row in `booking_events` tells others that there is
//! something new. Either all of it is there once, and the offset with it, or nothing is.
//!
//! What a hook must not do is end that transaction, or go on after an error as if there had been none: then rows and offset would part. It is found, and ends the
//! sink by name; see the table in `docs/guides/writing-a-connector.md`. `ignore_errors = true` is that mistake, left in to show what becomes of it.
//!
//! ```toml
//! [sinks.bookings]
//! topics = ["bookings"]
//! target = { kind = "bookings", url = "postgres://app@localhost/shop", hook = "CALL booked({bookings}, {cents})" }
//! ```
//!
//! On MySQL and MariaDB the kind is `bookings-mysql`, the rest is the same.
//!
//! ```sql
//! CREATE TABLE bookings (account bigint, cents bigint);
//! CREATE TABLE booking_events (bookings bigint, cents bigint);
//! ```

mod bookings;
mod mysql;
mod postgres;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<_, postgres::Bookings>().with::<_, mysql::Bookings>().main()
}
