//! The oncesink command with the released example sinks that call a procedure or decode their records. The
//! tests in `tests/suite/example` run it to break the rules of a transaction and to read every format.

#[path = "../released/examples/decoding/articles.rs"]
mod articles;
#[path = "../released/examples/transaction_hook_0ee6aefd/bookings.rs"]
mod bookings;
#[path = "../released/examples/transaction_hook_0ee6aefd/mysql.rs"]
mod mysql;
#[path = "../released/examples/decoding/payments.rs"]
mod payments;
#[path = "../released/examples/transaction_hook_0ee6aefd/postgres.rs"]
mod postgres;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled()
        .with::<_, postgres::Bookings>()
        .with::<_, mysql::Bookings>()
        .with::<_, payments::Payments>()
        .with::<_, articles::Articles>()
        .main()
}
