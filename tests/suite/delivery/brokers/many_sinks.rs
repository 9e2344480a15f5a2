//! Many sinks start together. A broker serves one request of a connection at a time, so they must not queue
//! up on the connection that they share.

use std::time::Duration;

use oncesink_test_support::kafka::{ApiKey, DistantBroker};

use super::{RUN, run_successfully};
use crate::harness::{TestDatabase, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn new_sinks_describe_their_groups_on_their_own_connections() {
    const SINKS: usize = 6;
    let mut pipeline = TestPipeline::new("many_sinks", 1).await;
    let broker = DistantBroker::in_front_of(pipeline.kafka.bootstrap(), Duration::ZERO, Duration::ZERO);
    pipeline.brokers = broker.bootstrap();
    pipeline.produce(1).await;

    let config = pipeline.config();
    let (head, sink) = config.split_once("[sinks.ledger]").unwrap();
    let mut file = head.to_owned();
    for nth in 0..SINKS {
        pipeline.schema.execute(&format!("CREATE TABLE t{nth} (LIKE \"{}\")", pipeline.topic)).await;
        let sink = sink.replace("group = \"", &format!("table.table = 't{nth}'\ngroup = \"{nth}"));
        file += &format!("[sinks.s{nth}]{sink}");
    }

    run_successfully(pipeline.command(RUN).file("oncesink.toml", &file)).await;

    assert_eq!(TestDatabase::count(&pipeline.schema, &format!("t{}", SINKS - 1)).await, 1);
    let connections = broker.connections_with(ApiKey::ConsumerGroupDescribe);
    assert!(connections >= SINKS, "{connections}");
}
