//! The oncesink command with custom sinks that call a procedure, decode their records or report diagnostics.
//! The tests in `tests/suite/example` run it, for example to break the rules of a transaction.

#[path = "decoding/articles.rs"]
mod articles;
#[path = "hook/bookings.rs"]
mod bookings;
#[path = "hook/mysql.rs"]
mod mysql;
#[path = "decoding/payments.rs"]
mod payments;
#[path = "hook/postgres.rs"]
mod postgres;
mod reporting;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled()
        .with::<_, postgres::Bookings>()
        .with::<_, mysql::Bookings>()
        .with::<_, payments::Payments>()
        .with::<_, articles::Articles>()
        .with::<_, reporting::Reporting>()
        .main()
}
