//! The repository and the handler for MySQL.

use anyhow::ensure;
use oncesink::handler::standard::reject;
use oncesink_sqlx::emit;
use sqlx::{MySql, Transaction};

use crate::Payment;

/// Debits an account and returns its balance. This function knows nothing about oncesink.
async fn debit(tx: &mut Transaction<'_, MySql>, account: i64, cents: i64) -> sqlx::Result<i64> {
    let select = sqlx::query!("SELECT cents FROM accounts WHERE id = ?", account);
    let balance = select.fetch_one(&mut **tx).await?.cents - cents;

    let update = sqlx::query!("UPDATE accounts SET cents = ? WHERE id = ?", balance, account);
    update.execute(&mut **tx).await?;
    Ok(balance)
}

pub(crate) async fn pay(tx: &mut Transaction<'_, MySql>, payment: Payment) -> anyhow::Result<()> {
    let balance = debit(tx, payment.account, payment.cents.into()).await?;
    ensure!(balance >= 0, reject("insufficient_funds"));
    emit(tx, "account", payment.account, "debited", &balance).await?;
    Ok(())
}
