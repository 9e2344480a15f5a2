//! What the errors and panics of a handler lead to.

use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use oncesink::handler::standard::{reject, retry};
use oncesink::handler::{Consumer, Event, HandlerError, HandlerResult, standard};
use oncesink::postgres::Postgres;
use oncesink::sqlx::{self, PgConnection};
use oncesink::testing::{HandlerOutcome, TestRecord};
use oncesink_test_support::eventually_within;

use super::bank::{Bank, Calls, Payment, Sql, in_time, pay};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_statement_or_a_panic_stops_the_partition_at_its_record() {
    async fn fragile(db: &mut PgConnection, payment: Payment, calls: &Calls) -> HandlerResult {
        assert_ne!(payment.id, 27, "on purpose");
        if payment.id == 13 {
            db.run("SELEC 1").await.context("reading the rate")?;
        }
        pay(db, payment, calls).await
    }
    let bank = <Bank>::new(1, 100).await;
    bank.send((0..40).map(|id| (id, 0, 1))).await;
    let consumer = bank.consumer().on(&bank.topic, fragile);
    for (offset, cause, fix) in [
        (13, "syntax error", "skip @/0 --expect 13 --reason test"),
        (27, "panicked", "resume @/0 --dead-letter"),
    ] {
        in_time(consumer.run_to_end()).await.unwrap_err();
        let reason: String = bank.pipeline.schema.value("SELECT state_reason FROM kafka_offsets").await;
        assert!(reason.contains(cause), "{reason}");
        let status = bank.cli("status").await.out;
        assert!(status.contains(&format!("--expect {offset}")), "{status}");
        assert_eq!((bank.pipeline.stored_offset(0).await, bank.dead_letters().await.len()), (offset, 0));
        bank.cli(fix).await.assert_success();
    }
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(bank.payments().await, 38);
    assert_eq!(bank.dead_letters().await, ["27 rejected"]);
}

async fn wait_for_problem(consumer: &Consumer<Postgres, Calls>, texts: [&str; 2]) {
    let problems = || async { consumer.health().problems().concat() };
    eventually_within(TIMEOUT, problems, |found| texts.iter().all(|text| found.contains(text))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_holds_only_its_own_partition() {
    async fn patient(db: &mut PgConnection, payment: Payment, calls: &Calls) -> HandlerResult {
        if db.number(&format!("SELECT count(*) FROM accounts WHERE id = {}", payment.account)).await? == 0 {
            return Err(retry("the account is not open yet").into());
        }
        pay(db, payment, calls).await
    }
    let bank = <Bank>::new(2, 100).await;
    bank.send((0..10).map(|id| (id, if id == 4 { 9 } else { 0 }, 1))).await;
    let consumer = bank.consumer().on(&bank.topic, patient);
    let steps = async {
        wait_for_problem(&consumer, ["offset 2", "not open yet"]).await;
        bank.pipeline.wait_for_rows_in("payments", 7).await;
        assert_eq!((bank.pipeline.stored_offset(0).await, bank.pipeline.stored_offset(1).await), (2, 5));
        bank.pipeline.schema.execute("INSERT INTO accounts VALUES (9, 100)").await;
        bank.pipeline.wait_for_rows_in("payments", 10).await;
    };
    consumer.run_until(steps).await.unwrap();
    assert_eq!(bank.balance(9).await, 99);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_record_that_exceeds_the_idle_limit_is_named() {
    async fn sleepy(db: &mut PgConnection, payment: Payment, calls: &Calls) -> HandlerResult {
        tokio::time::sleep(Duration::from_secs(11)).await;
        pay(db, payment, calls).await
    }
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 1)]).await;
    let consumer = bank.consumer().on(&bank.topic, sleepy).option("drain", "0 s");
    let named = wait_for_problem(&consumer, ["offset 0", "must not wait 10 s"]);
    tokio::select! {
        () = named => {}
        ended = consumer.run_until(std::future::pending()) => panic!("{ended:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrapped_database_error_keeps_its_meaning() {
    #[derive(Debug, thiserror::Error)]
    enum Wrapper {
        #[error("the query failed: {0}")]
        Source(#[source] sqlx::Error),
        #[error(transparent)]
        Transparent(sqlx::Error),
    }
    async fn wrap(db: &mut PgConnection, how: String) -> HandlerResult {
        let duplicate = "INSERT INTO accounts VALUES (0, 0)";
        match &*how {
            "context" => Ok(db.run(duplicate).await.context("opening")?),
            "retry as context" => Ok(db.run(duplicate).await.context(HandlerError::from(retry("later")))?),
            "source" => Ok(db.run(duplicate).await.map_err(Wrapper::Source)?),
            "transparent" => Ok(db.run(duplicate).await.map_err(Wrapper::Transparent)?),
            "no row" => Ok(db.number("SELECT 1 WHERE false").await.map(drop).map_err(anyhow::Error::from)?),
            "no table" => Ok(db.run("DELETE FROM absent").await?),
            "retry" => Err(retry("later").into()),
            _ => Err(reject("Not a code").into()),
        }
    }
    let bank = <Bank>::new(1, 100).await;
    let mut test = bank.consumer().on("t", wrap).test().await.unwrap();
    let mut send =
        async |how: &str| test.send("t", format!("{how:?}")).await.map_err(|error| error.to_string());
    for how in ["context", "source", "transparent"] {
        assert_eq!(send(how).await, Ok(HandlerOutcome::Rejected("unique")), "{how}");
    }
    assert_eq!(send("no row").await, Ok(HandlerOutcome::Rejected("foreign_key")));
    assert_eq!(send("retry").await, Ok(HandlerOutcome::Retry));
    assert!(send("no table").await.unwrap_err().starts_with("t/0@5: relation \"absent\""));
    assert!(send("code").await.unwrap_err().contains("not a valid rejection code"));
    assert_eq!(send("retry as context").await, Ok(HandlerOutcome::Rejected("unique")));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_errors_of_an_application_keep_the_meaning_of_their_source() {
    #[derive(Debug, thiserror::Error)]
    enum ShopError {
        #[error("sold out")]
        SoldOut(#[source] standard::Error),
        #[error(transparent)]
        Handler(#[from] standard::Error),
        #[error(transparent)]
        Database(#[from] sqlx::Error),
        #[error(transparent)]
        Other(#[from] anyhow::Error),
        #[error("the order failed")]
        Caused(#[source] anyhow::Error),
    }
    async fn fail(db: &mut PgConnection, how: String) -> anyhow::Result<()> {
        let rejection = reject("sold_out");
        match &*how {
            "plain" => bail!(rejection),
            "with context" => Err(rejection).context("ordering"),
            "as context" => None.context(rejection),
            "source" => bail!(ShopError::SoldOut(rejection)),
            "transparent" => bail!(ShopError::from(rejection)),
            "wrapped context" => bail!(ShopError::Other(None::<()>.context(rejection).unwrap_err())),
            "context as source" => bail!(ShopError::Caused(anyhow::anyhow!("no").context(rejection))),
            "same text" => bail!("{rejection}"),
            "retry" => bail!(ShopError::from(retry("later"))),
            "emit" => standard::emit(db, "order", 1, "placed", &1).await.context("announcing"),
            _ => Ok(db.number("SELECT 1 WHERE false").await.map(drop).map_err(ShopError::from)?),
        }
    }
    let bank = <Bank>::new(1, 100).await;
    let outbox = "CREATE TABLE oncesink_outbox
                  (aggregate_type text, aggregate_id text UNIQUE, event_type text, payload text)";
    bank.pipeline.schema.execute(outbox).await;
    let mut test = bank.consumer().on("t", fail).test().await.unwrap();
    test.send("t", "\"same text\"").await.expect_err("mere text is not a rejection");

    let mut send = async |how: &str| test.send("t", format!("{how:?}")).await.unwrap();
    for how in [
        "plain",
        "with context",
        "as context",
        "source",
        "transparent",
        "wrapped context",
        "context as source",
    ] {
        assert_eq!(send(how).await, HandlerOutcome::Rejected("rejected:sold_out"), "{how}");
    }
    assert_eq!(send("retry").await, HandlerOutcome::Retry);
    assert_eq!(send("emit").await, HandlerOutcome::Applied);
    assert_eq!(send("emit").await, HandlerOutcome::Rejected("unique"));
    assert_eq!(send("no row").await, HandlerOutcome::Rejected("foreign_key"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_errors_of_an_event_reject_the_record_in_every_error_type() {
    #[derive(Debug, thiserror::Error)]
    enum ShopError {
        #[error("the key is invalid")]
        Key(#[from] standard::Error),
        #[error("the order was refused: {0}")]
        Refused(HandlerError),
    }

    async fn with_anyhow(_: &mut PgConnection, event: Event<String>) -> anyhow::Result<()> {
        match &*event.value {
            "key" => event.decode_key::<i64>()?,
            "converted key" => event.key::<i64>().map_err(|error| anyhow!(error))?,
            _ => bail!(event.reject("sold_out")),
        };
        Ok(())
    }

    async fn with_thiserror(_: &mut PgConnection, event: Event<String>) -> Result<(), ShopError> {
        match &*event.value {
            "key" => event.decode_key::<i64>()?,
            "converted key" => event.key::<i64>().map_err(ShopError::Refused)?,
            _ => return Err(ShopError::Refused(event.reject("sold_out"))),
        };
        Ok(())
    }

    async fn with_box(_: &mut PgConnection, event: Event<String>, _: &Calls) -> Result<(), BoxedError> {
        match &*event.value {
            "key" => event.decode_key::<i64>()?,
            "converted key" => event.key::<i64>()?,
            _ => return Err(event.reject("sold_out").into()),
        };
        Ok(())
    }

    let bank = <Bank>::new(1, 100).await;
    let consumer = bank.consumer().on("anyhow", with_anyhow).on("thiserror", with_thiserror);
    let mut test = consumer.on("box", with_box).test().await.unwrap();

    for topic in ["anyhow", "thiserror", "box"] {
        for (how, key, expected) in [
            ("key", "7", HandlerOutcome::Applied),
            ("key", "[]", HandlerOutcome::Rejected("wrong_type")),
            ("converted key", "[]", HandlerOutcome::Rejected("wrong_type")),
            ("rejection", "7", HandlerOutcome::Rejected("rejected:sold_out")),
        ] {
            let record = TestRecord::from(format!("{how:?}")).key(key);
            assert_eq!(test.send(topic, record).await.unwrap(), expected, "{topic}: {how}");
        }
    }
}

type BoxedError = Box<dyn std::error::Error + Send + Sync>;

#[tokio::test(flavor = "multi_thread")]
async fn a_boxed_error_keeps_its_meaning() {
    async fn fail(db: &mut PgConnection, how: String) -> Result<(), BoxedError> {
        let duplicate = "INSERT INTO accounts VALUES (0, 0)";
        match &*how {
            "database" => Ok(db.run(duplicate).await?),
            "anyhow" => Ok(db.run(duplicate).await.context("opening")?),
            "retry" => Err(retry("later").into()),
            _ => Err("the rates are unavailable".into()),
        }
    }

    async fn fail_locally(_: &mut PgConnection, _: String) -> Result<(), Box<dyn std::error::Error>> {
        Err(reject("sold_out").into())
    }

    let bank = <Bank>::new(1, 100).await;
    let mut test = bank.consumer().on("t", fail).on("local", fail_locally).test().await.unwrap();
    let mut send = async |topic: &str, how: &str| test.send(topic, format!("{how:?}")).await;

    assert_eq!(send("t", "database").await.unwrap(), HandlerOutcome::Rejected("unique"));
    assert_eq!(send("t", "anyhow").await.unwrap(), HandlerOutcome::Rejected("unique"));
    assert_eq!(send("t", "retry").await.unwrap(), HandlerOutcome::Retry);
    assert_eq!(send("local", "").await.unwrap(), HandlerOutcome::Rejected("rejected:sold_out"));

    let other = send("t", "other").await.unwrap_err().to_string();
    assert!(other.ends_with("the handler failed: the rates are unavailable"), "{other}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mysql_handler_that_rejects_after_a_missing_table_makes_its_record_wait() {
    async fn careless(db: &mut oncesink::mysql::SqlExecutor, table: String) -> HandlerResult {
        db.run(&format!("INSERT INTO {table} VALUES (0, 0)")).await.map_err(|_| reject("refused").into())
    }

    let bank = Bank::<crate::harness::Mysql>::new(1, 100).await;
    let mut test = bank.consumer().on("t", careless).test().await.unwrap();

    assert_eq!(test.send("t", "\"accounts\"").await.unwrap(), HandlerOutcome::Rejected("rejected:refused"));
    let waiting = test.send("t", "\"absent\"").await.unwrap_err().to_string();
    assert!(waiting.contains("not about its data"), "{waiting}");
}
