//! More than 100,000 headers cannot be read. They stop a handler only if it asks for them.

use oncesink::handler::standard::reject;
use oncesink::handler::{Consumer, Event};
use oncesink::sqlx::PgConnection;
use oncesink_test_support::kafka::Record;

use super::bank::{Bank, Calls, Sql, in_time};
use super::faults::reaches;

/// Sends the IDs 0 to 2 with the header `tenant`. The second record has too many headers.
async fn bank() -> Bank {
    let bank: Bank = Bank::new(1, 0).await;
    let records = [1, 100_001, 1].into_iter().enumerate().map(|(id, headers)| {
        (0..headers).fold(Record::to(0).value(id.to_string()), |record, _| record.header("tenant", None))
    });
    bank.pipeline.kafka.produce(&bank.topic, records).await;
    bank
}

async fn insert(db: &mut PgConnection, id: Event<i64>, _: &Calls) -> anyhow::Result<()> {
    Ok(db.run(&format!("INSERT INTO payments VALUES ({})", id.value)).await?)
}

/// Without the header, it returns successfully, rejects the record or panics, as `reaction` says.
async fn insert_for_tenant(
    db: &mut PgConnection,
    id: Event<i64>,
    reaction: &&'static str,
) -> anyhow::Result<()> {
    match (id.headers().find("tenant"), *reaction) {
        (None, "reject") => return Err(reject("no_tenant").into()),
        (None, "panic") => panic!("on purpose"),
        _ => {}
    }
    Ok(db.run(&format!("INSERT INTO payments VALUES ({})", id.value)).await?)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_ignores_headers_gets_every_record() {
    let bank = bank().await;
    in_time(bank.consumer().on(&bank.topic, insert).run_to_end()).await.unwrap();
    assert_eq!(bank.payments().await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_reads_headers_stops_whatever_it_makes_of_them() {
    for reaction in ["accept", "reject", "panic"] {
        let bank = bank().await;
        let consumer = || {
            Consumer::postgres("ledger", &bank.pipeline.brokers, &bank.pipeline.url)
                .state(reaction)
                .option("group", &bank.topic)
                .dead_letters()
                .on(&bank.topic, insert_for_tenant)
        };

        assert!(in_time(consumer().run_to_end()).await.is_err(), "{reaction}");
        reaches(&bank, 0, 1, "stopped", "more than 100,000").await;
        assert_eq!(bank.payments().await, 1, "{reaction}");

        bank.cli("skip ledger @/0 --expect 1 --reason headers").await.assert_success();
        in_time(consumer().run_to_end()).await.unwrap();
        assert_eq!(bank.payments().await, 2, "{reaction}");
        assert!(bank.dead_letters().await.is_empty(), "{reaction}");
    }
}
