//! Debits an account for each payment, and announces the new balance.

use anyhow::ensure;
use oncesink::handler::Consumer;
use oncesink::handler::standard::{emit, reject};
use oncesink::postgres::Postgres;
use oncesink::sqlx::{self, PgConnection};

#[derive(serde::Deserialize)]
struct Payment {
    account: i64,
    cents: u32,
}

pub(crate) struct Rules {
    minimum_balance: i64,
}

async fn pay(db: &mut PgConnection, payment: Payment, rules: &Rules) -> anyhow::Result<()> {
    let select = sqlx::query_scalar("SELECT cents FROM accounts WHERE id = $1");
    let balance: i64 = select.bind(payment.account).fetch_one(&mut *db).await?;
    let balance = balance - i64::from(payment.cents);
    ensure!(balance >= rules.minimum_balance, reject("insufficient_funds"));

    let update = sqlx::query("UPDATE accounts SET cents = $2 WHERE id = $1");
    update.bind(payment.account).bind(balance).execute(&mut *db).await?;
    emit(db, "account", payment.account, "debited", &balance).await?;
    Ok(())
}

pub(crate) fn consumer(brokers: &str, url: &str) -> Consumer<Postgres, Rules> {
    Consumer::postgres("payments", brokers, url)
        .state(Rules { minimum_balance: 0 })
        .on("payments", pay)
        .dead_letters()
        .relay("balances")
        .migrate()
}
