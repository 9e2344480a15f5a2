//! Handlers run in the configured time zone.

use oncesink::handler::{Consumer, HandlerResult};

use super::bank::{Bank, BankDatabase, Payment, Sql, in_time};
use crate::harness::on_both;

on_both!(a_handler_computes_in_the_configured_zone);

async fn a_handler_computes_in_the_configured_zone<P: BankDatabase>() {
    async fn store_hour<C: Sql>(db: &mut C, _: Payment, epoch: &&'static str) -> HandlerResult {
        Ok(db.run(&format!("UPDATE accounts SET cents = EXTRACT(HOUR FROM {epoch})")).await?)
    }
    let epoch = if P::KIND == "mysql" { "FROM_UNIXTIME(0)" } else { "to_timestamp(0)" };
    let bank = Bank::<P>::new(1, 100).await;
    bank.send([(1, 0, 10)]).await;
    let consumer = bank.consumer().option("target.session_time_zone", "+08:00");
    in_time(consumer.state(epoch).on(&bank.topic, store_hour).run_to_end()).await.unwrap();
    assert_eq!(bank.balance(0).await, 8);
}

#[test]
fn the_relay_of_a_consumer_does_not_get_its_zone() {
    let consumer = Consumer::postgres("bank", "kafka.invalid:9092", "postgres://db.invalid/bank")
        .state(super::bank::Calls::default())
        .on("payments", super::bank::pay)
        .option("target.session_time_zone", "Asia/Shanghai")
        .relay("paid");
    assert_eq!(consumer.config_text().unwrap().matches("Asia/Shanghai").count(), 1);
}
