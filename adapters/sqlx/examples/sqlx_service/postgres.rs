//! The repository and the handler for Postgres.

use anyhow::ensure;
use oncesink::handler::standard::reject;
use oncesink_sqlx::emit;
use sqlx::{Postgres, Transaction};

use crate::Payment;

/// Debits an account and returns its balance. This function knows nothing about oncesink.
async fn debit(tx: &mut Transaction<'_, Postgres>, account: i64, cents: i64) -> sqlx::Result<i64> {
    let select = sqlx::query!("SELECT cents FROM accounts WHERE id = $1", account);
    let balance = select.fetch_one(&mut **tx).await?.cents - cents;

    let update = sqlx::query!("UPDATE accounts SET cents = $1 WHERE id = $2", balance, account);
    update.execute(&mut **tx).await?;
    Ok(balance)
}

pub(crate) async fn pay(tx: &mut Transaction<'_, Postgres>, payment: Payment) -> anyhow::Result<()> {
    let balance = debit(tx, payment.account, payment.cents.into()).await?;
    ensure!(balance >= 0, reject("insufficient_funds"));
    emit(tx, "account", payment.account, "debited", &balance).await?;
    Ok(())
}
