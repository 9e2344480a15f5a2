//! Runs custom statements in the transaction that advances the offset: a call of a stored procedure, and an
//! insert of an event row.
//!
//! The sink inserts bookings into a table and calls the procedure named in the configuration file. It then
//! adds a row to `booking_events` to notify other applications. Either all of this commits exactly once
//! together with the offset, or none of it does.
//!
//! A hook must not end the transaction or ignore an error, because that would separate the rows from the
//! offset. The framework detects both and stops the sink with an error; see the table in
//! `docs/guides/sink-trait.md`. The option `ignore_errors = true` makes this mistake on purpose, to
//! show the result.
//!
//! ```toml
//! [sinks.bookings]
//! topics = ["bookings"]
//! target = { kind = "bookings", url = "postgres://app@localhost/shop", hook = "CALL booked({bookings}, {cents})" }
//! ```
//!
//! For MySQL and MariaDB, use the kind `bookings-mysql` with the same options.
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
