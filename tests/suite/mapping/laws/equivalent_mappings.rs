//! Equivalent mappings give equal rows: paths and `flatten`, a mapped and a computed column, and a Redis
//! hash and a row. All are compared with the same reference.

use oncesink::Batch;
use oncesink::config::{
    Config, Environment, LibrdkafkaValidator, SinkKind, SinkSection, SupportedKindsAndProperties,
};
use oncesink::entries::{CommitOutcome, EntryTarget, EntryUpdate};
use oncesink_redis::{Redis, RedisSink};
use oncesink_test_support::redis::RedisServer;

use super::history::{self, Lives};
use super::last_record::EVENTS;
use super::replay::{EXPLICIT_NULLS, FORMATS, OPTIONAL_PATHS, PATHS, Row, Subject, assert_rows};
use crate::harness::{TestDatabase, on_all};

on_all!(paths_flatten_and_expressions_give_equal_rows);

pub(super) const FLATTENED: Subject = Subject {
    table: "flattened",
    options: "mode = 'upsert'
        delete = 'tombstone'
        flatten = '_'",
    ..PATHS
};

/// The expressions leave the generated values as they are.
pub(super) const COMPUTED: Subject = Subject {
    table: "computed",
    options: "mode = 'upsert'
        delete = 'tombstone'
        columns.name = { sql = 'lower(:name)' }
        columns.address_city = { sql = 'lower(:city)' }
        columns.address_flat_storey = { sql = ':storey + 0' }
        columns.city = 'value.address.city'
        columns.storey = 'value.address.flat.storey'",
    ..PATHS
};

/// No record has the other paths of these lists.
pub(super) const ALTERNATIVES: Subject = Subject {
    table: "alternatives",
    options: "mode = 'upsert'
        delete = 'tombstone'
        columns.address_city = ['value.address.city', 'value.town']
        columns.address_flat_storey = { from = ['value.level', 'value.address.flat.storey'], coalesce = true }",
    ..PATHS
};

async fn paths_flatten_and_expressions_give_equal_rows<D: TestDatabase>() {
    assert_rows::<D>(&[FLATTENED, OPTIONAL_PATHS], "", &FORMATS).await;
    assert_rows::<D>(&[PATHS, COMPUTED, ALTERNATIVES], "", &EXPLICIT_NULLS).await;
}

/// Returns a sink that writes the columns of a subject to hashes.
fn redis_sink(server: &RedisServer, topic: &str, options: &str) -> SinkSection {
    let url = server.url();
    let text = format!(
        "kafka.brokers = 'localhost:9092'
        [sinks.laws]
        topics = ['{topic}']
        target = {{ kind = 'redis', url = '{url}' }}
        [[sinks.laws.operations]]
        command = 'hset'
        key = '{topic}:${{key.id}}'
        fields = {{ id = 'key.id', name = 'row.name', city = 'row.address.city', storey = 'row.address.flat.storey' }}
        {options}"
    );

    let kind = SinkKind {
        name: "redis",
        schemes: Redis::SCHEMES,
        example: Redis::EXAMPLE,
        check_url: Redis::check_url,
        one_writer: false,
        refuses: Redis::refuses,
    };
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &[kind] };
    Config::parse(&text, "laws.toml", &Environment::from_iter([]), &known).unwrap().sinks.remove(0)
}

/// Returns the hashes of a topic as rows, in which an absent field is null.
fn hashes(server: &RedisServer, topic: &str) -> Vec<Row> {
    let keys: Vec<String> = server.query(&["KEYS", &format!("{topic}:*")]);
    let mut rows = Vec::from_iter(
        keys.iter().map(|key| server.query::<Row>(&["HMGET", key, "id", "name", "city", "storey"])),
    );
    rows.sort();
    rows
}

#[tokio::test]
async fn a_hash_equals_a_row() {
    let server = RedisServer::start();

    for (subject, options, formats) in
        [(PATHS, "delete = 'tombstone'", &EXPLICIT_NULLS[..]), (EVENTS, "format = 'debezium'", &FORMATS)]
    {
        let topic = subject.table;
        let section = redis_sink(&server, topic, options);
        let target = Redis::new(&section).unwrap();
        let sink = RedisSink::new(&section.sink_config().unwrap(), &[topic.to_owned()]).unwrap();

        let mut lives = Lives::default();
        for (seed, format) in (0..).zip(formats.iter().copied()) {
            for changes in history::batches(seed) {
                let mut tx = target.begin().await.unwrap();
                sink.add_batch(&mut tx, &Batch::new(vec![subject.part(format, 0, &changes)])).unwrap();
                let outcome = target.commit(tx, &EntryUpdate::default()).await.unwrap();
                assert!(matches!(outcome, CommitOutcome::Committed), "{outcome:?}");

                lives.apply(&changes);
                assert_eq!(
                    hashes(&server, topic),
                    subject.expected(&lives),
                    "{topic}, {format:?}, seed {seed}: {changes:?}"
                );
            }
        }
    }
}
