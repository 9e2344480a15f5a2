//! Writes upserts and deletes to a table whose trigger sets `updated_at`, and kills the sink three times. The
//! table is then compared with the records, both here and by `verify`.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use oncesink_test_support::SeededRandom;
use oncesink_test_support::database::Database;
use oncesink_test_support::driver::{migrate, oncesink, until};
use oncesink_test_support::kafka::Kafka;
use serde_json::Value;

use crate::orders::{PARTITIONS, TOPIC};
use crate::verdict::Verdict;
use crate::verification::measure;

const RECORDS_PER_KEY: u64 = 5;
const DELETED_PERCENT: u64 = 5;
const KILLS: u64 = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

const TABLE: &str = "CREATE TABLE orders (id bigint PRIMARY KEY, amount bigint, updated_at timestamp NULL)";

fn trigger(kind: &str) -> &'static str {
    match kind {
        "postgres" => {
            "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
                 AS 'BEGIN NEW.updated_at := now(); RETURN NEW; END';
             CREATE TRIGGER touch BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION touch()"
        }
        "mysql" => "CREATE TRIGGER touch BEFORE UPDATE ON orders FOR EACH ROW SET NEW.updated_at = NOW()",
        _ => {
            "CREATE TRIGGER touch AFTER UPDATE ON orders
             BEGIN UPDATE orders SET updated_at = CURRENT_TIMESTAMP WHERE id = NEW.id; END"
        }
    }
}

/// Runs on the empty database at `url`.
pub(crate) async fn run(kafka: &Kafka, kind: &str, url: &str, records: u64) -> ExitCode {
    let database = Database::connect(url).await;
    database.execute(&format!("{TABLE}; {}", trigger(kind))).await;
    let expected = produce(kafka, records).await;

    // A static member gets its partitions back at once after a kill.
    let sink = format!(
        "[sinks.orders]\ntopics = [{TOPIC:?}]\ntarget = {{ kind = {kind:?}, url = {url:?} }}\n\
         table = {{ mode = 'upsert', delete = 'tombstone' }}"
    );
    let command = || oncesink(kafka.bootstrap(), "a", "", &sink);
    migrate(command()).await;

    let mut verdict = Verdict::default();
    for kill in 1..=KILLS {
        let process = command().arg("run").start();
        let due = stored_records(&database).await.max(records * kill / (KILLS + 1));
        let is_due = async || stored_records(&database).await > due;
        let waited = until("the sink has written its share", POLL_INTERVAL, is_due).await;
        assert!(waited.is_ok(), "{waited:?}\n{}", process.text());
        process.kill9();

        let stored = stored_records(&database).await;
        println!("killed after {stored} of {records} records");
        verdict.require(stored < records, "void: the sink had finished before a kill");
    }

    let rest = measure(command().args(["run", "--until-end"])).await;
    verdict.require(rest.code == 0, "the last run failed");

    let rows = database.table::<2>("SELECT id, amount FROM orders ORDER BY id").await;
    let stamped = database.integers("SELECT count(updated_at) FROM orders").await[0];
    println!("result: rows {}, expected {}, stamped {stamped}", rows.len(), expected.len());
    verdict.require(rows == expected, "the rows differ from the latest records");
    verdict.require(stamped > 0, "void: the trigger has stamped no row");

    let verify = measure(command().args(["verify", "--json"])).await;
    let report: Value = serde_json::from_str(&verify.output).unwrap_or_default();
    println!("verify: exit {}, unverified {}, {:.1} s", verify.code, report["unverified"], verify.seconds);
    let is_equal = verify.code == 0 && report["unverified"] == 0;
    verdict.require(is_equal, &format!("verify does not call the table equal: {}", verify.output));
    verdict.finish()
}

/// Fills the topic with changes to random keys, and returns the ID and the amount of each row that remains.
async fn produce(kafka: &Kafka, records: u64) -> Vec<[i64; 2]> {
    let partitions = PARTITIONS as u64;
    let keys_per_partition = records.div_ceil(RECORDS_PER_KEY * partitions);
    let mut random = SeededRandom::new(1);
    let mut changes = Vec::new();
    let mut rows = BTreeMap::new();

    for number in 0..records {
        // The records go to the partitions in turn, and each key must stay in its partition.
        let id = (random.within(0..keys_per_partition) * partitions + number % partitions) as i64;
        let is_delete = random.within(0..100) < DELETED_PERCENT;
        changes.push((id, is_delete));
        if is_delete {
            rows.remove(&id);
        } else {
            rows.insert(id, number as i64);
        }
    }

    let record = move |number: u64| {
        let (id, is_delete) = changes[number as usize];
        let value = if is_delete { "null".to_owned() } else { format!(r#"{{"amount":{number}}}"#) };
        (Some(id.to_string()), value)
    };
    kafka.create_topic(TOPIC, PARTITIONS, &[]).await;
    kafka.fill_with_keys(TOPIC, PARTITIONS, records, record).await;

    rows.into_iter().map(|(id, amount)| [id, amount]).collect()
}

async fn stored_records(database: &Database) -> u64 {
    database.integers("SELECT last_offset FROM kafka_offsets").await.into_iter().sum::<i64>().unsigned_abs()
}
