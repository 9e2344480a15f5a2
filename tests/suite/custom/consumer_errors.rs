//! The kind and the source of the error with which a consumer ends.

use std::error::Error;
use std::panic::{RefUnwindSafe, UnwindSafe};

use oncesink::handler::{Consumer, ConsumerError, ConsumerErrorKind};
use oncesink::{Class, Failure};
use oncesink_test_support::free_port;

use super::bank::{Bank, Calls, in_time, pay};

fn failure_of(error: &ConsumerError) -> &Failure {
    error.source().and_then(|source| source.downcast_ref()).expect("a failure as the source")
}

#[test]
fn the_error_has_the_text_of_its_failure_and_all_auto_traits() {
    fn assert_auto_traits<T: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + 'static>(_: &T) {}

    let error = ConsumerError::from(Failure::fatal("it \"broke\""));

    assert_auto_traits(&error);
    assert_eq!(format!("{error}|{error:?}|{error:#?}"), "it \"broke\"|it \"broke\"|it \"broke\"");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_option_is_told_from_a_refused_start() {
    let bank = <Bank>::new(1, 100).await;
    let valid = || bank.consumer().on(&bank.topic, pay);

    for invalid in
        [bank.consumer(), valid().option("writers", 0), valid().option("target.url", "postgres://a:b:c")]
    {
        let error = in_time(invalid.run_to_end()).await.unwrap_err();
        assert_eq!(error.kind(), ConsumerErrorKind::InvalidOption, "{error}");
    }

    let without_tables = valid().option("target.offsets", "missing_offsets");
    let error = in_time(without_tables.run_to_end()).await.unwrap_err();
    assert_eq!(error.kind(), ConsumerErrorKind::StartRefused, "{error}");
    assert_eq!(failure_of(&error).to_string(), error.to_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_migration_refuses_the_start_and_keeps_its_class() {
    let url = format!("postgres://app@127.0.0.1:{}/shop", free_port());
    let consumer = Consumer::postgres("ledger", "unused:9092", &url).state(Calls::default()).on("t", pay);

    let error = in_time(consumer.migrate().run_to_end()).await.unwrap_err();

    assert_eq!(error.kind(), ConsumerErrorKind::StartRefused, "{error}");
    assert_eq!(failure_of(&error).class, Class::Transient);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_that_stops_before_its_end_is_fatal() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 500)]).await;
    let consumer = bank.consumer().option("on_bad_record", "stop").on(&bank.topic, pay);

    let error = in_time(consumer.run_to_end()).await.unwrap_err();

    assert_eq!(error.kind(), ConsumerErrorKind::Fatal, "{error}");
    assert!(error.to_string().contains("stopped before their end"), "{error}");
}
