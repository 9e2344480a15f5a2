//! The JSON answers of `verify --before-takeover`, for rows that another consumer has written.

use std::collections::BTreeSet;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::{Servers, unique};

use super::answers::ask;
use super::command::compare;
use super::place::Place;

const VERIFY: &str = "verify --before-takeover";

#[tokio::test(flavor = "multi_thread")]
async fn answers_before_a_takeover_stay() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("takeover", 1).await;
    kafka.produce(&topic, (0..4).map(|id| Record::to(0).value(format!(r#"{{"id":{id}}}"#)))).await;

    let place = Place::new("sqlite").await;
    place.database.execute("CREATE TABLE visits (id integer, note text)").await;
    place.database.execute("INSERT INTO visits (id) VALUES (0), (1), (2)").await;

    let predecessor = unique("connect");
    let config = format!(
        "kafka.brokers = {:?}\n[sinks.visits]\ntopics = [{topic:?}]\ngroup = {topic:?}\n\
         start = 'group:{predecessor}'\ntable.table = 'visits'\ntarget = {{ kind = 'sqlite', url = {:?} }}\n",
        kafka.bootstrap(),
        place.url
    );
    let launch = || Launch::new(program()).file("oncesink.toml", &config).args(VERIFY.split(' '));
    let mut answers = BTreeSet::new();

    // The predecessor has written one row more than it has committed.
    kafka.commit_offsets(&predecessor, &topic, &[(0, 2)]).await;
    ask(&mut answers, launch(), VERIFY, 1).await;

    kafka.commit_offsets(&predecessor, &topic, &[(0, 3)]).await;
    ask(&mut answers, launch(), VERIFY, 0).await;

    place.database.execute("UPDATE visits SET note = 'not in the records'").await;
    let answer = ask(&mut answers, launch(), VERIFY, 4).await;
    assert_eq!(answer["sinks"][0]["tables"][0]["not_verified"][0]["code"], "unwritten_column");

    compare("answers-takeover", &answers);
}
