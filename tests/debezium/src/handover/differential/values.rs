//! Sends each Connect type into each column type, through the connector and through its imported sink.

use std::time::{Duration, Instant};

use oncesink_test_support::connector_values::Recording;
use oncesink_test_support::kafka::{Connect, Kafka};
use oncesink_test_support::process::program;

use super::WORKER_TIMEOUT;
use super::target::Target;
use crate::place::{Kind, Servers};

/// Returns a message for each pair that either of them stores in an unexpected way.
pub(super) async fn run(kafka: &Kafka, servers: &Servers, kind: Kind) -> Vec<String> {
    let recording = Recording::produce(kafka, "debezium", kind.name()).await;
    let [reference, imported] =
        ["reference", "imported"].map(|role| format!("values_{}_{role}", kind.name()));
    let reference = Target::new(servers, kind, &reference, &recording.create_table()).await;
    let imported = Target::new(servers, kind, &imported, &recording.create_table()).await;
    let Target { name, connection, url, .. } = &reference;
    let connector =
        format!("name={name}\n{connection}\nconnection.password=secret\n{}", recording.connector());
    let connect = Connect::with_committing_sinks(kafka, &[connector]);
    let start = Instant::now();
    let group = kafka.group_offsets(&format!("connect-{name}"));
    while group.of(&recording.topic, 1).await != Some(vec![recording.records() as i64]) {
        if !connect.is_healthy() || start.elapsed() > WORKER_TIMEOUT {
            return vec![format!("import: the connector {name} did not finish: {:.4000}", connect.log())];
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    connect.stop().await;
    let mut faults = recording.check_connector(url).await;
    faults.extend(recording.check_imported(&program(), kafka, &imported.url).await);
    if faults.is_empty() {
        println!("import: values on {}: {}", kind.name(), recording.summary());
    }
    faults
}
