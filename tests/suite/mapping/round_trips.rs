//! To a distant server, the number of round trips does not grow with the variety of the records in a batch.
//!
//! Each test counts the round trips for one full batch of a workload, including its retries, offsets and dead
//! letters. Run the tests with `--nocapture` to see the counts.

use std::time::Duration;

use oncesink::TopicPartition;
use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::workloads::{self, PARTITIONS};

use crate::harness::writer::{Distance, Message, Settings, Writer, migrate};

/// The size of the first batch. It prepares statements, so it may take as many round trips as two full ones.
const FIRST_BATCH: usize = 2000;
/// The default of `batch.rows`.
const FULL_BATCH: usize = 10_000;
/// The most round trips for 1,000 records.
const LIMIT: u64 = 20;
/// The most round trips that the search for one rejected record adds.
const LIMIT_PER_REJECTION: u64 = 2;

async fn count(name: &str, database: &str, url: &str, is_pooled: bool) {
    let workload = workloads::ALL.iter().find(|workload| workload.name == name).unwrap();
    let backlog = workload.backlog(FIRST_BATCH + FULL_BATCH);
    let messages = Vec::from_iter(backlog.records.iter().map(|record| Message {
        place: TopicPartition::new(record.topic("shop").as_str(), record.partition),
        key: record.key.clone(),
        value: record.value.clone(),
        header: None,
    }));
    let mut session = Session::open(url).await.unwrap();
    backlog.create_tables(&mut session).await;
    let proxy = DelayProxy::start(url, Duration::ZERO);
    let topics = messages.iter().map(|message| message.place.topic.to_string()).collect();
    let settings =
        Settings { url: proxy.url(), is_pooled, mappings: &backlog.mapping, topics, partitions: PARTITIONS };
    migrate(url).await;
    let mut writer = Writer::connect_at(&settings, Distance::Far).await.unwrap();

    let mut write = async |batch: &[Message], limit: u64| {
        let before = proxy.round_trips();
        tokio::select! {
            biased;
            () = proxy.exceeds(before + limit) => {
                panic!("{name} on {database}: more than {limit} round trips for {} records", batch.len())
            }
            written = writer.write(batch) => written.unwrap(),
        };
        proxy.round_trips() - before
    };
    let thousands = FULL_BATCH as u64 / 1000;
    let limit = thousands * LIMIT + backlog.dead_letters as u64 * LIMIT_PER_REJECTION;
    write(&messages[..FIRST_BATCH], 2 * limit).await;
    let taken = write(&messages[FIRST_BATCH..], limit).await;
    println!("{name} on {database}: {:.1} round trips per 1,000 records", taken as f64 / thousands as f64);
    assert!((1..=limit).contains(&taken));
    backlog.assert_written(&mut session).await;
}

async fn on_postgres(name: &str, is_pooled: bool) {
    let schema = Servers::shared().await.postgres().schema("round_trips").await;
    count(name, if is_pooled { "Postgres in pooled mode" } else { "Postgres" }, schema.url(), is_pooled)
        .await;
}

async fn on_mysql(name: &str) {
    let database = Servers::shared().await.mysql().await.database("round_trips").await;
    count(name, "MySQL", database.url(), false).await;
}

/// The round trips are BEGIN, the offsets, the rows, the table's definition and COMMIT. A table that can
/// defer a check needs one more.
#[tokio::test]
async fn a_small_transaction_takes_five_round_trips_on_postgres() {
    for (constraint, expected) in [("UNIQUE", 5), ("UNIQUE DEFERRABLE INITIALLY DEFERRED", 6)] {
        let schema = Servers::shared().await.postgres().schema("small").await;
        schema.execute(&format!("CREATE TABLE shop (id int {constraint})")).await;
        let proxy = DelayProxy::start(schema.url(), Duration::ZERO);
        let topics = ["shop".to_owned()].into();
        let settings = Settings { url: proxy.url(), is_pooled: false, mappings: "", topics, partitions: 1 };
        let mut writer = Writer::start(&settings).await.unwrap();
        let mut totals = Vec::new();
        for id in 0..2 {
            let (place, value) = (TopicPartition::new("shop", 0), Some(format!("{{\"id\":{id}}}")));
            writer.write(&[Message { place, key: String::new(), value, header: None }]).await.unwrap();
            totals.push(proxy.round_trips());
        }
        assert_eq!((totals[1] - totals[0], schema.count("shop").await), (expected, 2), "{constraint}");
    }
}

macro_rules! tests {
    ($($(#$attribute:tt)? $name:ident),+ $(,)?) => {
        mod postgres {
            $(crate::harness::test_on! {
                postgres,
                $(#$attribute)?
                #[tokio::test]
                async fn $name() {
                    super::on_postgres(stringify!($name), false).await;
                }
            })+
        }

        mod postgres_pooled {
            $(crate::harness::test_on! {
                postgres_pooled,
                $(#$attribute)?
                #[tokio::test]
                async fn $name() {
                    super::on_postgres(stringify!($name), true).await;
                }
            })+
        }

        mod mysql {
            $(crate::harness::test_on! {
                mysql,
                $(#$attribute)?
                #[tokio::test]
                async fn $name() {
                    super::on_mysql(stringify!($name)).await;
                }
            })+
        }

        #[test]
        fn every_workload_has_tests() {
            assert_eq!(workloads::ALL.map(|workload| workload.name), [$(stringify!($name)),+]);
        }
    };
}

tests! {
    #[slow_on(postgres_pooled)]
    inserts,
    #[slow_on(postgres_pooled)]
    upserts,
    changes,
    #[slow_on(mysql, postgres_pooled)]
    changes_with_toast,
    #[slow_on(mysql, postgres_pooled)]
    changes_in_50_tables,
    #[slow_on(mysql, postgres_pooled)]
    changes_with_cascade,
    #[slow_on(postgres_pooled)]
    changes_with_unique_email,
    #[slow_on(mysql, postgres_pooled)]
    changes_with_stable_email,
    #[slow_on(mysql, postgres_pooled)]
    changes_with_soft_deletes,
    #[slow_on(mysql, postgres_pooled)]
    optional_inserts,
    #[slow_on(mysql, postgres_pooled)]
    optional_inserts_with_defaults,
    #[slow_on(mysql, postgres_pooled)]
    optional_insert_ignore,
    optional_upserts,
    #[slow_on(mysql, postgres_pooled)]
    optional_upserts_with_defaults,
    #[slow_on(mysql, postgres_pooled)]
    optional_upserts_with_newer,
    #[slow_on(mysql, postgres_pooled)]
    optional_updates,
    #[slow_on(mysql, postgres_pooled)]
    optional_sums,
    partial_upserts,
    #[slow_on(postgres_pooled)]
    partial_upserts_with_check,
    #[slow_on(mysql, postgres_pooled)]
    partial_upserts_with_newer,
    #[ignore = "slow"]
    timestamp_trigger,
    #[ignore = "slow"]
    audit_trigger,
    #[slow_on(postgres_pooled)]
    audit_trigger_with_ten_keys,
    #[ignore = "slow"]
    natural_key_with_new_rows,
    #[slow_on(postgres, postgres_pooled)]
    natural_key_with_mixed_rows,
    #[ignore = "slow"]
    natural_key_with_existing_rows,
    statement,
    #[slow_on(mysql, postgres_pooled)]
    upsert_or_statement,
    #[slow_on(mysql, postgres_pooled)]
    orders_with_lines,
    #[slow_on(mysql, postgres_pooled)]
    inserts_that_violate_a_check,
    #[slow_on(mysql, postgres_pooled)]
    inserts_that_repeat_keys,
    #[slow_on(postgres_pooled)]
    upserts_that_violate_a_check,
    #[slow_on(mysql, postgres_pooled)]
    upserts_that_repeat_an_email,
    #[slow_on(postgres_pooled)]
    updates_of_missing_rows,
}
