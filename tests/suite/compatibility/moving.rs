//! The JSON answers of `reset --to copy`, for a sink that moves to another cluster.

use std::collections::BTreeSet;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::process::{Launch, program};

use super::answers::{ask, output};
use super::command::compare;
use super::place::Place;

fn visits() -> impl Iterator<Item = Record> {
    (0..4).map(|id| Record::to(0).timestamp(1_795_996_800_000 + id).value(format!(r#"{{"id":{id}}}"#)))
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_of_a_move_stay() {
    let old_kafka = Servers::shared().await.kafka();
    let new_kafka = KafkaCluster::start(KafkaOptions::one()).await;
    let topic = oncesink_test_support::topic("moving");
    for kafka in [old_kafka, &*new_kafka] {
        kafka.create_topic(&topic, 1, &[("retention.ms", "-1")]).await;
        kafka.produce(&topic, visits()).await;
    }

    let place = Place::new("sqlite").await;
    place.database.execute("CREATE TABLE visits (id integer)").await;

    let config = |kafka: &Kafka| {
        format!(
            "kafka.brokers = {:?}\n[sinks.visits]\ntopics = [{topic:?}]\ngroup = {topic:?}\n\
             table.table = 'visits'\ntarget = {{ kind = 'sqlite', url = {:?} }}\n",
            kafka.bootstrap(),
            place.url
        )
    };
    let launch = |kafka: &Kafka, line: &str| {
        Launch::new(program())
            .file("oncesink.toml", &config(kafka))
            .file("old.toml", &config(old_kafka))
            .args(line.split(' '))
    };

    for line in ["migrate", "run --until-end"] {
        output(launch(old_kafka, line), line, 0).await;
    }

    let mut answers = BTreeSet::new();
    for line in [
        "reset visits --to copy --same-offsets --dry-run",
        "reset visits --to copy --from old.toml --reason moved",
    ] {
        ask(&mut answers, launch(&new_kafka, line), line, 0).await;
    }

    compare("answers-moving", &answers);
}
