//! The database computes in the configured time zone, while instants and our own tables stay as they are.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::mysql::MysqlServer;
use serde_json::{Value, json};

use crate::harness::{
    Folder, Mysql, Sqlite, TestDatabase, TestDatabaseServer, TestPipeline, on_both, on_pooler,
};

on_both!(
    #[ignore = "slow"]
    defaults_and_triggers_use_the_zone_and_instants_stay_exact,
    the_url_can_name_the_zone_for_custom_sql,
    our_own_tables_keep_utc,
    #[ignore = "slow"]
    check_and_init_name_the_zone_of_the_database,
);
on_pooler!(
    #[ignore = "slow"]
    defaults_and_triggers_use_the_zone_and_instants_stay_exact,
    #[ignore = "slow"]
    the_url_can_name_the_zone_for_custom_sql
);

const EIGHT_HOURS_EAST: &str = ", session_time_zone = '+08:00'";
pub(super) const INSTANT: &str = "2026-07-01T23:30:00Z";

/// Adds the table `t`, which has an instant `at` and a local time `created`.
pub(super) async fn with_table<P: TestDatabase>(mut pipeline: TestPipeline<P>) -> TestPipeline<P> {
    let (instant, local) =
        if P::KIND == "mysql" { ("timestamp NULL", "datetime") } else { ("timestamptz", "timestamp") };
    let ddl = format!(
        "CREATE TABLE t (id integer PRIMARY KEY, at {instant}, sent {instant} DEFAULT now(),
                         created {local} DEFAULT now(), p integer, o bigint);
         CREATE TABLE audit (created {local})"
    );
    pipeline.schema.execute(&ddl).await;
    pipeline.sink_lines = "table.table = 't'\n".into();
    pipeline
}

pub(super) async fn produce<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    rows: impl IntoIterator<Item = Value>,
) {
    let time: Timestamp = INSTANT.parse().unwrap();
    let record = |row: Value| Record::to(0).value(row.to_string()).timestamp(time.as_millisecond());
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(rows.into_iter().map(record))).await;
}

/// Returns by how many hours the times in a column are ahead of UTC. They must all agree.
pub(super) async fn hours_ahead<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    table: &str,
    column: &str,
) -> i64 {
    let seconds = match P::KIND {
        "mysql" => format!("TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), {column})"),
        _ => format!("extract(epoch FROM {column} - now())"),
    };
    pipeline.schema.number(&format!("SELECT (SELECT DISTINCT round({seconds} / 3600) FROM {table})")).await
}

pub(super) async fn instants<P: TestDatabase>(pipeline: &TestPipeline<P>, column: &str) -> Vec<String> {
    let texts = pipeline.schema.texts(&format!("SELECT left(concat({column}), 19) FROM t ORDER BY id")).await;
    texts.iter().map(|text| text.replace(' ', "T") + "Z").collect()
}

async fn defaults_and_triggers_use_the_zone_and_instants_stay_exact<P: TestDatabaseServer>() {
    let mut pipeline = with_table(TestPipeline::<P>::create("zone", 1).await).await;
    pipeline.target_options = EIGHT_HOURS_EAST.into();
    pipeline.sink_lines +=
        "table.columns = { p = 'partition', o = 'offset', sent = 'timestamp' }\ntable.by_name = true";
    produce(&pipeline, [json!({ "id": 1, "at": INSTANT })]).await;
    pipeline.run_until_end().await;
    assert_eq!(hours_ahead(&pipeline, "t", "created").await, 8);
    assert_eq!(instants(&pipeline, "at").await, [INSTANT]);
    assert_eq!(instants(&pipeline, "sent").await, [INSTANT]);
    pipeline.cli("verify").await.assert_success();

    pipeline.schema.execute("UPDATE t SET at = '2020-01-01 00:00:00'").await;
    pipeline.cli("verify --repair --yes --reason test").await.assert_success();
    assert_eq!(instants(&pipeline, "at").await, [INSTANT]);

    let trigger = P::after_insert("logs", "t", "true", "INSERT INTO audit VALUES (now());");
    pipeline.schema.execute(&trigger.replace("AFTER INSERT", "AFTER DELETE")).await;
    pipeline.cli("reset @/0 --to 0 --delete-rows --reason test").await.assert_success();
    assert_eq!(hours_ahead(&pipeline, "audit", "created").await, 8);
    assert_eq!(hours_ahead(&pipeline, "oncesink_events", "at").await, 0);
}

async fn the_url_can_name_the_zone_for_custom_sql<P: TestDatabase>() {
    let mut pipeline = with_table(TestPipeline::<P>::create("zone", 1).await).await;
    pipeline.url += if P::KIND == "mysql" { "?time-zone=+08:00" } else { "%20-c%20TimeZone%3DAsia/Shanghai" };
    pipeline.sink_lines = String::from(
        "table.sql = 'INSERT INTO t (id, at, sent, created) VALUES (:id, :at, :sent, now())'
         table.columns.at = { as = 'time' }
         table.by_name = true",
    );
    let fields = json!([
        { "field": "id", "type": "int32" },
        { "field": "at", "type": "string" },
        { "field": "sent", "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp" },
    ]);
    let sent = INSTANT.parse::<Timestamp>().unwrap().as_millisecond();
    let record = |id: i32| {
        json!({
            "schema": { "type": "struct", "fields": fields },
            "payload": { "id": id, "at": INSTANT, "sent": sent },
        })
    };
    produce(&pipeline, [record(1)]).await;
    pipeline.run_until_end().await;
    assert_eq!(hours_ahead(&pipeline, "t", "created").await, 8);
    assert_eq!(instants(&pipeline, "at").await, [INSTANT]);
    assert_eq!(instants(&pipeline, "sent").await, [INSTANT]);

    // The option takes precedence.
    pipeline.target_options = ", session_time_zone = '-03:00'".into();
    produce(&pipeline, [record(2)]).await;
    pipeline.run_until_end().await;
    assert_eq!(hours_ahead(&pipeline, "t WHERE id = 2", "created").await, -3);
    assert_eq!(instants(&pipeline, "at").await, [INSTANT; 2]);
}

async fn our_own_tables_keep_utc<P: TestDatabase>() {
    let mut pipeline = with_table(TestPipeline::<P>::create("zone", 1).await).await;
    pipeline.target_options = EIGHT_HOURS_EAST.into();
    pipeline.sink_lines += "dedupe = 'value.id'\non_bad_record = 'dead-letter'\n";
    pipeline.cli("migrate").await.assert_success();
    produce(&pipeline, [json!({ "id": 1 }), json!({ "id": 2, "unknown": 1 })]).await;
    pipeline.run_until_end().await;
    pipeline.sink_lines += "table.unknown_fields = 'ignore'";
    pipeline.cli("dead-letters replay --code unknown_field").await.assert_success();
    assert_eq!(pipeline.schema.count("t").await, 2);
    assert_eq!(hours_ahead(&pipeline, "t", "created").await, 8);
    for (table, column) in [
        ("kafka_offsets", "updated_at"),
        ("oncesink_dead_letters", "first_seen"),
        ("oncesink_dead_letters", "last_seen"),
        ("oncesink_events", "at"),
        ("oncesink_seen", "seen_at"),
    ] {
        assert_eq!(hours_ahead(&pipeline, table, column).await, 0, "{table}.{column}");
    }
}

async fn check_and_init_name_the_zone_of_the_database<P: TestDatabaseServer>() {
    let mut pipeline = with_table(TestPipeline::<P>::create("zone", 1).await).await;
    pipeline.schema.execute(&P::after_insert("logs", "t", "true", "INSERT INTO audit VALUES (now());")).await;
    // The MySQL test server has this zone by default.
    let zone = if P::KIND == "mysql" { "+05:00" } else { "Asia/Shanghai" };
    if P::KIND == "postgres" {
        pipeline.url = pipeline.schema.account("secret").await;
        let schema = &pipeline.schema.texts("SELECT current_schema()::text").await[0];
        pipeline.schema.execute(&format!("ALTER ROLE s_{schema} SET timezone = '{zone}'")).await;
    }
    let option = format!("session_time_zone = \"{zone}\"");
    produce(&pipeline, [json!({ "id": 1 })]).await;
    pipeline.cli("check").await.assert_failure(3, "Which time does your application store there?");
    pipeline.cli("check").await.assert_failure(3, &format!("set target.{option}"));
    pipeline.cli("check").await.assert_failure(3, "times that are computed for trigger logs");
    pipeline.cli("run --until-end").await.assert_failure(4, "the sink's zone so far");

    pipeline.target_options = ", session_time_zone = 'UTC'".into();
    let checked = pipeline.cli("check").await.assert_success();
    assert!(!checked.contains("time zone"), "{checked}");
    pipeline.cli("resume @/0").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(hours_ahead(&pipeline, "t", "created").await, 0);

    let folder = Folder::with_password_of(&pipeline.url);
    let init = format!(
        "oncesink init {} --brokers {} --target '{}'",
        pipeline.topic, pipeline.brokers, pipeline.url
    );
    // On MySQL, a zone has limits, so it is named only for a table that needs it.
    folder.assert_output(&init, 0, "wrote").await;
    assert_eq!(folder.read("oncesink.toml").contains(&option), P::KIND == "postgres");

    let table = &pipeline.topic;
    let local = if P::KIND == "mysql" { "datetime" } else { "timestamp" };
    let ddl = format!("DROP TABLE {table}; CREATE TABLE {table} (id integer, created {local} DEFAULT now())");
    pipeline.schema.execute(&ddl).await;
    let folder = Folder::with_password_of(&pipeline.url);
    folder.assert_output(&init, 0, &option).await;
    assert!(folder.read("oncesink.toml").contains(&option));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_zone_of_a_jdbc_url_does_not_shift_defaults_on_mysql() {
    let mut pipeline = with_table(TestPipeline::<Mysql>::create("zone", 1).await).await;
    pipeline.url += "?serverTimezone=Asia/Shanghai";
    produce(&pipeline, [json!({ "id": 1 })]).await;

    pipeline.cli("check").await.assert_failure(3, "have no effect: serverTimezone");
    pipeline.cli("run --until-end").await.assert_failure(4, "decision shifted_time");
    assert_eq!(pipeline.schema.count("t").await, 0);
}

/// Returns the statements that give a server the rules of Berlin, and wrongly the same rules for Paris.
fn time_zone_tables() -> String {
    let berlin = TimeZone::get("Europe/Berlin").unwrap();
    let changes = berlin
        .following(Timestamp::UNIX_EPOCH)
        .take_while(|change| change.timestamp().as_second() < i32::MAX.into())
        .map(|change| {
            format!("(1, {}, {})", change.timestamp().as_second(), u8::from(change.dst().is_dst()))
        });
    format!(
        "INSERT INTO mysql.time_zone VALUES (1, 'N');
         INSERT INTO mysql.time_zone_name VALUES ('Europe/Berlin', 1), ('Europe/Paris', 1);
         INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 3600, 0, 'CET'), (1, 1, 7200, 1, 'CEST');
         INSERT INTO mysql.time_zone_transition VALUES {}",
        Vec::from_iter(changes).join(", ")
    )
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn daylight_saving_time_shifts_no_instant_on_a_dedicated_mysql_server() {
    let server = MysqlServer::start().await;
    let database = Mysql::on(&server, "zone").await;
    database.database.execute_as_root(&time_zone_tables()).await;
    let mut pipeline =
        with_table(TestPipeline::with_database(Servers::shared().await.kafka(), database, "zone", 1).await)
            .await;
    pipeline.sink_lines += "on_bad_record = 'dead-letter'\ntable.mode = 'upsert'\ntable.key_from = 'value'\n";
    pipeline.sink_lines += "table.delete = 'none'\n";
    for (zone, code, text) in [
        ("Asia/Tokyo", 3, "Load its time zone tables"),
        ("Europe/Paris", 3, "different rules for the time zone Europe/Paris in 1976"),
        ("Europe/Berlin", 0, "the hour that repeats"),
    ] {
        pipeline.target_options = format!(", session_time_zone = '{zone}'");
        pipeline.cli("check").await.assert_failure(code, text);
    }
    let unique = [
        "1970-01-01T00:00:01Z",
        "2026-03-29T01:00:00Z",
        "2026-10-24T23:59:59Z",
        "2026-10-25T02:00:00Z",
        "2038-01-19T03:14:07Z",
    ];
    let repeated = ["2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z"];
    let all = [&unique[..], &repeated].concat();
    produce(&pipeline, all.iter().enumerate().map(|(id, at)| json!({ "id": id, "at": at }))).await;
    // A change to datetime would leave the old rows in local time, and the new ones in UTC.
    let output = pipeline.cli("check").await.out;
    assert!(output.contains("occurs twice") && !output.contains("ALTER TABLE"), "{output}");
    pipeline.run_until_end().await;
    assert_eq!(instants(&pipeline, "at").await, unique);
    pipeline.cli("verify").await.assert_success();

    let berlin = std::mem::replace(&mut pipeline.target_options, ", session_time_zone = 'UTC'".into());
    pipeline.cli("dead-letters replay --code inexact").await.assert_success();
    assert_eq!(instants(&pipeline, "at").await, all);

    // Records that omit the column share a batch with records that have it.
    pipeline.target_options = berlin;
    let partial = (0..all.len()).map(|id| match unique.get(id) {
        Some(at) => json!({ "id": id, "at": at }),
        None => json!({ "id": id, "p": 1 }),
    });
    produce(&pipeline, partial).await;
    pipeline.run_until_end().await;
    assert_eq!(instants(&pipeline, "at").await, all);

    pipeline.sink_lines += "table.newer = 'o'";
    pipeline.cli("check").await.assert_failure(3, "newer cannot keep the instants");
    pipeline.sink_lines += "\ntable.exclude = ['at', 'sent']";
    let checked = pipeline.cli("check").await.out;
    assert!(!checked.contains("session_time_zone"), "{checked}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unusable_zone_is_refused() {
    let mut pipeline = TestPipeline::<Sqlite>::create("zone", 1).await;
    for zone in ["Mars/Olympus", "+8", "UTC'; --", ""] {
        pipeline.target_options = format!(", session_time_zone = {zone:?}");
        pipeline.cli("check").await.assert_failure(2, "target.session_time_zone: the time zone is not known");
    }
    pipeline.target_options = EIGHT_HOURS_EAST.into();
    pipeline.cli("run --until-end").await.assert_failure(3, "SQLite sessions have no time zone");
}
