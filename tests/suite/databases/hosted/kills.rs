//! Two sinks share an undeclared transaction pooler, with TLS, a CA bundle and an unprivileged role.
//!
//! Their tables have the same columns, so one sink's statement would accept the other sink's rows.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::{Pooler, Schema, SecuredPostgres};
use oncesink_test_support::process::Launch;
use oncesink_test_support::tls::Authority;
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::{TIMEOUT, command_output};

const TABLES: [&str; 2] = ["x", "y"];
const ROUNDS: i64 = 12;
const RECORDS_PER_ROUND: i64 = 1_000;

const POOLER_SETTINGS: &str = "
ignore_startup_parameters = extra_float_digits
auth_type = scram-sha-256
server_round_robin = 1
server_tls_sslmode = require
client_tls_sslmode = require
client_tls_cert_file = server.pem
client_tls_key_file = server.key";

/// Creates the role and its tables. A trigger counts the writes of each row, because an upsert hides duplicates.
async fn create_tables(schema: &Schema) {
    let name = schema.name();
    let tables = TABLES.map(|table| {
        format!(
            "CREATE TABLE {table} (id bigint PRIMARY KEY, origin origin, writes integer NOT NULL DEFAULT 1);
             CREATE TRIGGER count_write BEFORE UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION count_write();
             GRANT SELECT, INSERT, UPDATE ON {table} TO app;"
        )
    });
    schema
        .execute(&format!(
            "CREATE ROLE app LOGIN PASSWORD 'secret' IN ROLE oncesink_with_password;
             GRANT USAGE, CREATE ON SCHEMA {name} TO app;
             ALTER ROLE app SET search_path = {name};
             CREATE TYPE origin AS ENUM ('x', 'y');
             CREATE FUNCTION count_write() RETURNS trigger LANGUAGE plpgsql
                 AS 'BEGIN NEW.writes := OLD.writes + 1; RETURN NEW; END';
             {}",
            tables.concat()
        ))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn no_row_is_missing_doubled_or_misplaced() {
    let authority = Authority::new("provider");
    let identity = authority.issue("database", &["127.0.0.1"]);
    let server = tokio::task::block_in_place(|| SecuredPostgres::start_blocking(&authority, &identity));
    let schema = server.schema("hosted").await;
    create_tables(&schema).await;
    let files = [
        ("users", "\"app\" \"secret\"\n"),
        ("server.pem", &identity.certificate),
        ("server.key", &identity.key),
    ];
    let pooler = Pooler::start_with(&server, 4, POOLER_SETTINGS, &files).await;
    let url = pooler.url("postgres://app:secret@pooler/postgres?sslmode=verify-full&sslrootcert=bundle.pem");
    let bundle =
        [&Authority::new("first"), &authority, &Authority::new("last")].map(Authority::certificate).concat();

    let kafka = Servers::shared().await.kafka();
    let topics = [kafka.topic("hosted_x", 2).await, kafka.topic("hosted_y", 2).await];
    let command = |sink: usize, name: &str| {
        let (brokers, topic, table) = (kafka.bootstrap(), &topics[sink], TABLES[sink]);
        let config = format!(
            "kafka = {{ brokers = '{brokers}', 'session.timeout.ms' = 3000 }}
             http.listen = '127.0.0.1:0'
             [sinks.{table}]
             topics = ['{topic}']
             group = '{topic}'
             batch.rows = 10
             target = {{ kind = 'postgres', url = '{url}' }}
             table = {{ table = '{table}', mode = 'upsert', key = ['id'], key_from = 'value', delete = 'none' }}"
        );
        Launch::new(env!("CARGO_BIN_EXE_oncesink"))
            .file("oncesink.toml", &config)
            .file("bundle.pem", &bundle)
            .arg(name)
    };
    let wait_for_rows = async |sink: usize, rows: i64| {
        eventually_within(TIMEOUT, || schema.count(TABLES[sink]), |count| *count >= rows).await;
    };
    command_output(command(0, "migrate").run(TIMEOUT).await).assert_success();
    let checked = command_output(command(0, "check").run(TIMEOUT).await).assert_success();
    assert!(checked.contains("through a pooler; TLS; role app"), "{checked}");

    let mut processes = [0, 1].map(|sink| command(sink, "run").start());
    for round in 0..ROUNDS {
        let first = round * RECORDS_PER_ROUND;
        let records = (first..first + RECORDS_PER_ROUND).flat_map(|id| {
            [0, 1].map(|sink| {
                let value = format!(r#"{{"id":{id},"origin":"{}"}}"#, TABLES[sink]);
                (topics[sink].clone(), Record::to((id % 2) as i32).value(value))
            })
        });
        kafka.produce_to_each(&records.collect::<Vec<_>>()).await;
        let sink = (round % 2) as usize;
        wait_for_rows(sink, first + 1).await;
        if round % 3 == 2 {
            pooler.restart().await;
        } else {
            processes[sink].kill9();
            processes[sink] = command(sink, "run").start();
        }
    }

    let total = ROUNDS * RECORDS_PER_ROUND;
    let stored = || schema.value::<i64>("SELECT sum(last_offset)::bigint FROM kafka_offsets");
    eventually_within(TIMEOUT, stored, |stored| *stored == 2 * total).await;
    let version = server.version().await;
    for (sink, table) in TABLES.into_iter().enumerate() {
        let counts: String = schema
            .value(&format!(
                "SELECT format('%s missing, %s doubled, %s misplaced', {total} - count(*), sum(writes - 1),
                               count(*) FILTER (WHERE origin <> '{table}'))
                 FROM {table}"
            ))
            .await;
        println!("Postgres {version}, table {table}, {total} records: {counts}");
        assert_eq!(counts, "0 missing, 0 doubled, 0 misplaced");
        command_output(command(sink, "status").run(TIMEOUT).await).assert_success();
    }
}
