//! The zone of the database's other clients is read as they get it, and the stop offers only right values.

use oncesink::internal::offsets::SqlStore;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::{Pooler, PostgresServer, Schema};
use oncesink_test_support::process::Launch;
use oncesink_test_support::{Servers, eventually};
use serde_json::json;

use super::time_zones::{INSTANT, hours_ahead, instants, produce, with_table};
use crate::harness::{
    CommandOutput, Mysql, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, command_output,
    postgres_config,
};

const TOKYO: &str = "the database's time zone is Asia/Tokyo.";

/// Starts a server with these two zones, and a pipeline that has one record and an ordinary role.
async fn on_postgres(
    zone: &str,
    log_zone: &str,
    more: &[(&str, &str)],
) -> (PostgresServer, TestPipeline<Schema>) {
    let settings = [("timezone", zone), ("log_timezone", log_zone), ("log_connections", "on")];
    let server = PostgresServer::start_with(&[&settings, more].concat()).await;

    let mut pipeline = with_table(TestPipeline::on_postgres(&server, "zone", 1).await).await;
    pipeline.url = pipeline.schema.account("secret").await;
    produce(&pipeline, [json!({ "id": 1 })]).await;
    (server, pipeline)
}

fn zone_logins(server: &PostgresServer) -> usize {
    server.log().matches("application_name=oncesink (time zone)").count()
}

/// Asserts that `check` fails with the stop for a default, and returns its report.
fn stop_of(checked: CommandOutput) -> String {
    let CommandOutput { code, out, err } = checked;
    assert!(code == 3 && out.contains("decision shifted_time"), "{out}\n{err}");
    out
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_ordinary_role_learns_the_zone_of_the_sessions_on_every_route() {
    let sockets = tempfile::tempdir().unwrap();
    std::fs::set_permissions(&sockets, std::os::unix::fs::PermissionsExt::from_mode(0o777)).unwrap();
    let sockets = sockets.path().to_str().unwrap();
    let (server, mut pipeline) =
        on_postgres("Asia/Tokyo", "UTC", &[("unix_socket_directories", sockets)]).await;

    // The only session of the pooler is taken by the transaction that asks for the zone.
    let pooler = Pooler::start(&server, 1).await;
    let direct = pipeline.url.clone();
    for url in [format!("{direct}&host={sockets}"), pooler.url(pipeline.schema.url()), direct] {
        pipeline.url = url;
        let stop = stop_of(pipeline.cli("check").await);
        assert!(stop.contains(TOKYO) && stop.contains("Rails and Prisma"), "{}: {stop}", pipeline.url);
    }

    pipeline.cli("run --until-end").await.assert_failure(4, TOKYO);
    pipeline.target_options = ", session_time_zone = 'Asia/Tokyo'".into();
    pipeline.cli("resume @/0").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(hours_ahead(&pipeline, "t", "created").await, 9);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_sinks_of_a_process_share_one_login_within_a_connection_limit() {
    const SINKS: usize = 6;
    let (server, pipeline) = on_postgres("UTC", "Europe/Berlin", &[]).await;
    let role = format!("s_{}", pipeline.schema.name());
    // An unoptimized build takes long to log in with a password.
    let limit = format!("ALTER ROLE {role} CONNECTION LIMIT 6; REVOKE oncesink_with_password FROM {role}");
    pipeline.schema.execute(&limit).await;

    let mut config = format!("kafka.brokers = '{}'\nhttp.listen = '127.0.0.1:0'\n", pipeline.brokers);
    for sink in 0..SINKS {
        let (topic, url) = (&pipeline.topic, &pipeline.url);
        let table = format!("CREATE TABLE t{sink} (LIKE t INCLUDING ALL); GRANT ALL ON t{sink} TO {role}");
        pipeline.schema.execute(&table).await;
        config += &format!(
            "[sinks.s{sink}]\ntopics = ['{topic}']\ngroup = '{topic}_{sink}'\nconnections = 4\n\
             table.table = 't{sink}'\ntarget = {{ kind = 'postgres', url = '{url}' }}\n"
        );
    }
    let run = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config);
    let output = command_output(run.args(["run", "--until-end"]).run(TIMEOUT).await);

    // The zone of the log stops nothing.
    assert!(output.code == 0 && !output.err.contains("time zone"), "{}", output.err);
    for sink in 0..SINKS {
        assert_eq!(hours_ahead(&pipeline, &format!("t{sink}"), "created").await, 0);
    }
    assert_eq!(zone_logins(&server), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn there_is_no_login_unless_a_table_needs_a_zone_that_nothing_names() {
    let (server, mut pipeline) = on_postgres("Asia/Tokyo", "UTC", &[]).await;
    let role = format!("s_{}", pipeline.schema.name());

    pipeline.target_options = ", session_time_zone = 'UTC'".into();
    pipeline.cli("check").await.assert_success();
    pipeline.target_options.clear();

    pipeline.schema.execute(&format!("ALTER ROLE {role} SET timezone = 'America/Lima'")).await;
    pipeline.cli("check").await.assert_failure(3, "time zone is America/Lima.");

    pipeline.schema.execute("ALTER DATABASE postgres SET timezone = 'Asia/Shanghai'").await;
    pipeline.schema.execute(&format!("ALTER ROLE {role} RESET timezone")).await;
    pipeline.cli("check").await.assert_failure(3, "time zone is Asia/Shanghai.");

    // The remaining default is an instant.
    pipeline.schema.execute("ALTER DATABASE postgres RESET timezone; ALTER TABLE t DROP created").await;
    pipeline.run_until_end().await;
    assert_eq!(zone_logins(&server), 0);

    pipeline.sink_lines += "table.columns.p.sql = 'extract(hour FROM now())'";
    pipeline.cli("check").await.assert_failure(0, "Asia/Tokyo, which can change the times");
    assert_eq!(zone_logins(&server), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_process_reads_the_zone_again_after_a_reload() {
    let server = PostgresServer::start().await;
    let schema = server.schema("zone").await;
    let store = oncesink::postgres::Postgres::new(postgres_config(schema.url()), "g").unwrap();

    for zone in ["Asia/Tokyo", "America/Lima"] {
        schema.execute(&format!("ALTER SYSTEM SET timezone = '{zone}'")).await;
        schema.execute("SELECT pg_reload_conf()").await;
        let is_read = || async { store.other_time_zone().await.unwrap().filter(|found| found.name == zone) };
        eventually(TIMEOUT, is_read).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_table_waits_for_the_zone_if_the_login_fails() {
    let (_server, mut pipeline) = on_postgres("Asia/Tokyo", "UTC", &[]).await;
    let limit = |count: i32| format!("ALTER ROLE s_{} CONNECTION LIMIT {count}", pipeline.schema.name());
    let (one_connection, any_connections) = (limit(1), limit(-1));
    pipeline.schema.execute(&one_connection).await;

    let checked = pipeline.cli("check").await;
    assert!(
        checked.code == 3 && checked.out.contains("set the target's session_time_zone"),
        "{}",
        checked.out
    );

    let sink = pipeline.run();
    sink.wait_for_line(|line| line.text.contains("stores the current time without a zone"), TIMEOUT).await;
    pipeline.schema.execute(&any_connections).await;
    sink.wait_for_line(|line| line.text.contains(TOKYO), TIMEOUT).await;
    drop(sink);

    // A default that can only cause a warning does not wait.
    pipeline.schema.execute("CREATE TABLE dated (id integer, day text DEFAULT to_char(now(), 'DD'))").await;
    pipeline.schema.execute_as_root(&format!("GRANT ALL ON dated TO s_{}", pipeline.schema.name())).await;
    pipeline.schema.execute(&one_connection).await;
    pipeline.sink_lines = "table.table = 'dated'".into();
    let checked = pipeline.cli("check").await;
    assert!(!checked.out.contains("stores the current time without a zone"), "{}", checked.out);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_last_zone_is_kept_if_the_login_fails() {
    let (_server, pipeline) = on_postgres("Asia/Tokyo", "UTC", &[]).await;
    let store = oncesink::postgres::Postgres::new(postgres_config(&pipeline.url), "g").unwrap();
    assert_eq!(store.other_time_zone().await.unwrap().unwrap().name, "Asia/Tokyo");

    let loaded = || pipeline.schema.texts("SELECT pg_conf_load_time()::text");
    let before = loaded().await;
    pipeline.schema.execute(&format!("ALTER ROLE s_{} CONNECTION LIMIT 1", pipeline.schema.name())).await;
    pipeline.schema.execute("SELECT pg_reload_conf()").await;
    eventually(TIMEOUT, || async { (loaded().await != before).then_some(()) }).await;

    let zone = eventually(TIMEOUT, || async { store.other_time_zone().await.ok() }).await;
    assert_eq!(zone.unwrap().name, "Asia/Tokyo");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_of_a_shifted_time_on_an_empty_topic() {
    let mut pipeline = TestPipeline::<Schema>::create("zone", 1).await;
    pipeline.schema.execute("CREATE TABLE t (a text, made timestamp DEFAULT now())").await;
    pipeline.url = pipeline.schema.account("secret").await;
    pipeline
        .schema
        .execute(&format!("ALTER ROLE s_{} SET timezone = 'Asia/Tokyo'", pipeline.schema.name()))
        .await;
    pipeline.sink_lines = "table.table = 't'".into();

    let report = pipeline.cli("check").await.assert_success();
    assert!(report.contains("decision shifted_time") && report.contains(TOKYO), "{report}");
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_has_no_system_zone() {
    let mut pipeline = TestPipeline::<Schema>::create("zone", 1).await;
    pipeline.target_options = ", session_time_zone = 'SYSTEM'".into();
    pipeline.cli("run --until-end").await.assert_failure(3, "applies only to MySQL and MariaDB");
}

/// The server has no time zone tables, as after its installation.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_system_zone_gives_local_defaults_on_a_dedicated_mysql_server() {
    let server = MysqlServer::start_with(&[("default-time-zone", "SYSTEM"), ("timezone", "JST-9")]).await;
    let (kafka, database) = (Servers::shared().await.kafka(), Mysql::on(&server, "zone").await);
    let mut pipeline = with_table(TestPipeline::with_database(kafka, database, "zone", 1).await).await;
    produce(&pipeline, [json!({ "id": 1 })]).await;

    let stop = stop_of(pipeline.cli("check").await);
    assert!(stop.contains("time zone is JST.") && stop.contains("session_time_zone = \"SYSTEM\""), "{stop}");

    for (zone, way_out) in [("Europe/Berlin", "SYSTEM"), ("Asia/Tokyo", "+09:00")] {
        pipeline.target_options = format!(", session_time_zone = '{zone}'");
        let checked = pipeline.cli("check").await.out;
        let offered = Vec::from_iter(checked.split('"').skip(1).step_by(2));
        assert_eq!(offered, [way_out], "{checked}");
    }

    pipeline.target_options = ", session_time_zone = 'SYSTEM'".into();
    let checked = pipeline.cli("check").await.assert_success();
    assert!(!checked.contains("session_time_zone"), "{checked}");
    pipeline.run_until_end().await;
    assert_eq!(hours_ahead(&pipeline, "t", "created").await, 9);
    assert_eq!(hours_ahead(&pipeline, "t", "sent").await, 0);
    assert_eq!(hours_ahead(&pipeline, "kafka_offsets", "updated_at").await, 0);

    // No policy drops a record for its instant, and the offset of a zone without daylight saving time writes
    // it.
    pipeline.sink_lines += "on_bad_record = 'skip'";
    pipeline.schema.execute("DELETE FROM t").await;
    produce(&pipeline, [json!({ "id": 2, "at": INSTANT })]).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "decision system_zone");

    pipeline.target_options = ", session_time_zone = '+09:00'".into();
    pipeline.cli("resume @/0").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(instants(&pipeline, "at").await, [INSTANT]);
}
