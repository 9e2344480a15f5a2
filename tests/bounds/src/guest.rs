//! What a process costs the other users of its database: connections, statement statistics, and the delay
//! that a locked table causes.

use std::time::Duration;

use oncesink_test_support::fleet::{Fleet, ObservedServer, record};

use crate::Bound;
use crate::testbed::Testbed;

const KINDS: [&str; 2] = ["postgres", "mysql"];

fn trigger(kind: &str, table: &str) -> String {
    let head = format!("CREATE TRIGGER {table} BEFORE INSERT ON {table} FOR EACH ROW");
    if kind == "mysql" {
        return format!("{head} SET NEW.a = 1");
    }
    format!(
        "CREATE FUNCTION {table}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.a := 1; RETURN NEW; END';
         {head} EXECUTE FUNCTION {table}()"
    )
}

pub(crate) async fn connections(testbed: &Testbed) -> Vec<Bound> {
    let mut bounds = Vec::new();
    for (kind, has_triggers) in KINDS.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let server = ObservedServer::start(kind).await;
        let mut fleet = server.fleet(&testbed.kafka).await;
        let topics = fleet.topics(40, 3).await;
        for topic in topics.chunks(1) {
            if has_triggers {
                fleet.database.execute(&trigger(kind, &topic[0])).await;
            }
            fleet.add_sink(topic, "");
            testbed.kafka.fill(&topic[0], 3, 3000, record).await;
        }

        let _process = fleet.run().await;
        let backlog = fleet.observe(fleet.wait_for_rows(&topics, 3000)).await;
        let steady = fleet.observe(fleet.stream(&topics, 3, 200)).await;
        tokio::time::sleep(Duration::from_secs(60)).await;
        let idle = fleet.observe(tokio::time::sleep(Duration::from_secs(6))).await;

        let (tables, busy_limit) = if has_triggers { ("triggers", 50.0) } else { ("plain tables", 20.0) };
        let bound = |limit, measured, when| {
            Bound::at_most(
                limit,
                "connections",
                measured,
                format!("connections: 40 sinks with {tables} on {kind}, {when}"),
            )
        };
        bounds.extend([
            bound(busy_limit, backlog.connections.max(steady.connections) as f64, "busy"),
            bound(20.0, steady.logins as f64, "opened during 10 s of steady streams"),
            bound(5.0, idle.connections as f64, "after an idle minute"),
        ]);
    }
    bounds
}

pub(crate) async fn statements(testbed: &Testbed) -> Vec<Bound> {
    let mut bounds = Vec::new();
    for kind in KINDS {
        let server = ObservedServer::start(kind).await;
        let uniform: fn(u64) -> String = |id| format!(r#"{{"id":{id},"a":1}}"#);
        // On MySQL, each set of fields needs its own statement.
        let (value, fields) = if kind == "mysql" { (uniform, "uniform") } else { (record as _, "optional") };
        let new = server.fleet(&testbed.kafka).await.new_statements(1000, value).await;
        bounds.push(Bound::at_most(
            50.0,
            "entries",
            new as f64,
            format!("statements: new after 1,000 commits with {fields} fields on {kind}"),
        ));
    }
    bounds
}

pub(crate) async fn locked(testbed: &Testbed) -> Vec<Bound> {
    let schema = testbed.postgres.schema("locked").await;
    let staleness =
        Fleet::new(&testbed.kafka, schema.url(), schema.url()).await.staleness_beside_a_lock(60).await;
    vec![Bound::at_most(3.0, "s", staleness.as_secs_f64(), "locked: staleness of the other tables")]
}
