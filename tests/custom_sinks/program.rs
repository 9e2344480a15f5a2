//! The oncesink command with custom sinks that call a procedure or decode their records. The tests in
//! `tests/suite/example` run it to break the rules of a transaction and to read every format.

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

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled()
        .with::<_, postgres::Bookings>()
        .with::<_, mysql::Bookings>()
        .with::<_, payments::Payments>()
        .with::<_, articles::Articles>()
        .main()
}
