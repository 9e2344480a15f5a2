//! Tests the errors of PostGIS, TimescaleDB and Citus by imitating them on a plain Postgres server.

use oncesink_test_support::kafka::Record;

use super::unexplained::{assert_one_dead_letter, command, dead_letters};
use crate::harness::{TestDatabaseServer, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn value_rejected_with_internal_error_becomes_a_dead_letter() {
    let setup = "CREATE TABLE t (id int, g text);
        CREATE FUNCTION geometry(g text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN
            IF g <> 'POINT(1 2)' THEN RAISE internal_error USING MESSAGE = 'parse error: ' || g; END IF; RETURN g;
        END $$";
    let sql = "INSERT INTO t VALUES (:id, geometry(:v))";
    assert!(assert_one_dead_letter(setup, sql, "POINT(1 2)", "POINT(1 SECRET)").await.contains("XX000"));
}

/// The server reports a malformed `tsquery` as a syntax error, and quotes it.
#[tokio::test(flavor = "multi_thread")]
async fn values_that_the_server_cannot_parse_are_dead_letters_at_once() {
    let mut pipeline = TestPipeline::new("unparsable", 1).await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'\ntable = { table = 'searches' }".into();
    pipeline.schema.execute("CREATE TABLE searches (q tsquery)").await;
    let record =
        |n| Record::to(0).value(if n % 150 == 0 { r#"{"q":"SECRET SECRET"}"# } else { r#"{"q":"a"}"# });
    pipeline.kafka.produce(&pipeline.topic, (0..300).map(record)).await;

    let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
    assert!(code == 0 && !log.contains("SECRET") && !log.contains("trying again"), "{log}");
    assert_eq!(pipeline.schema.count("searches").await, 298);
    assert_eq!(dead_letters(&pipeline).await, ["0 server_data", "150 server_data"]);
}

/// The COPY of Citus passes the errors of its workers on without their code.
#[tokio::test(flavor = "multi_thread")]
async fn a_check_that_copy_reports_as_an_internal_error_is_found() {
    let mut pipeline = TestPipeline::new("citus_copy", 1).await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'".into();
    pipeline.schema
        .execute(&format!(
            "CREATE FUNCTION worker() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                 RAISE 'SECRET' USING ERRCODE = CASE WHEN current_query() LIKE 'COPY%' THEN 'XX000' ELSE '23514' END;
             END $$;
             CREATE TRIGGER worker BEFORE INSERT ON \"{}\" FOR EACH ROW WHEN (NEW.seq = 321) EXECUTE FUNCTION worker()",
            pipeline.topic
        ))
        .await;
    pipeline.produce(1_000).await;

    let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
    assert!(code == 0 && log.contains("XX000"), "{log}");
    assert_eq!(
        (pipeline.schema.count(&pipeline.topic).await, dead_letters(&pipeline).await),
        (999, vec!["321 check".into()])
    );
}

/// TimescaleDB decompresses the whole table unless the statement has conditions on the table alone.
#[tokio::test(flavor = "multi_thread")]
async fn updates_and_deletes_on_a_hypertable_repeat_their_keys_as_conditions() {
    let mut pipeline = TestPipeline::new("hypertable", 1).await;
    pipeline.sink_lines = "table = { table = 'readings', mode = 'update', delete = 'tombstone' }".into();
    pipeline.schema
        .execute(
            r#"CREATE TABLE readings (device int, at int, v int, tags int[], PRIMARY KEY (device, at));
               CREATE TABLE chunk () INHERITS (readings);
               INSERT INTO chunk SELECT device, at, 0 FROM generate_series(0, 49) device, generate_series(0, 49) at;
               CREATE FUNCTION decompress() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                   IF current_query() !~ 't\."?device"? (= ANY|IN|= "oncesink) .* t\."?at"? (= ANY|IN|= "oncesink) ' THEN
                       RAISE configuration_limit_exceeded;
                   END IF;
                   RETURN NULL;
               END $$;
               CREATE TRIGGER decompress BEFORE UPDATE OR DELETE ON readings EXECUTE FUNCTION decompress()"#,
        )
        .await;

    let record = |n: i32| {
        let record = Record::to(0).key(format!("{{\"device\":{},\"at\":{}}}", n / 50, n % 50));
        match n {
            0..1_200 => record.value("{\"v\":1}"),
            1_200..1_400 => record.value("{\"v\":2,\"tags\":[1,2]}"),
            _ => record,
        }
    };
    pipeline.kafka.produce(&pipeline.topic, (0..1_500).map(record)).await;

    let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
    assert!(code == 0 && !log.contains("53400"), "{log}");

    let sql = "SELECT concat(v, ': ', count(*), ' from ', min(device * 50 + at)) FROM readings GROUP BY v ORDER BY v";
    assert_eq!(
        pipeline.schema.column::<String>(sql).await,
        ["0: 1000 from 1500", "1: 1200 from 0", "2: 200 from 1200"]
    );
}

/// Makes the sink's queries on its table fail with `state` if their text matches `pattern`.
async fn reject_queries(pipeline: &mut TestPipeline, pattern: &str, state: &str) {
    pipeline.url = pipeline.schema.account("password").await;
    pipeline
        .schema
        .execute(&format!(
            "CREATE FUNCTION planner() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
                 IF current_query() ~ '{pattern}' THEN RAISE SQLSTATE '{state}'; END IF; RETURN true;
             END $$;
             ALTER TABLE \"{0}\" ENABLE ROW LEVEL SECURITY;
             CREATE POLICY planner ON \"{0}\" USING (planner())",
            pipeline.topic
        ))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mode_update_works_on_a_table_that_rejects_row_locks() {
    let mut pipeline = TestPipeline::new("no_row_locks", 1).await;
    let topic = pipeline.topic.clone();
    pipeline.sink_lines = "on_bad_record = 'dead-letter'
        batch = { rows = 10 }
        table = { mode = 'update', key_from = 'value', delete = 'none' }"
        .into();
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{topic}\" ADD PRIMARY KEY (seq);
             INSERT INTO \"{topic}\" (seq) SELECT n FROM generate_series(0, 49) n WHERE n <> 33"
        ))
        .await;
    reject_queries(&mut pipeline, "FOR (NO KEY )?UPDATE", "0A000").await;
    pipeline.produce(50).await;

    let (code, log) = command(&pipeline, &["run", "--until-end"]).await;
    assert_eq!((code, log.matches("0A000").count()), (0, 1), "{log}");
    assert_eq!(dead_letters(&pipeline).await, ["33 missing_row"]);
    let updated = format!("SELECT count(*) FROM \"{topic}\" WHERE note = 'n-' || seq");
    assert_eq!(pipeline.schema.value::<i64>(&updated).await, 49);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_for_existing_rows_avoids_an_empty_select_list() {
    let mut pipeline = TestPipeline::new("select_list", 1).await;
    reject_queries(&mut pipeline, "SELECT +FROM", "42601").await;
    pipeline.produce(10).await;

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}
