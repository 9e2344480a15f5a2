//! The JSON answers of the commands that are used before a sink first runs.

use std::collections::BTreeSet;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, program};

use super::answers::{ask, output};
use super::command::compare;

const CONNECTOR: &str = r#"{
  "name": "guests",
  "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector",
  "connection.url": "jdbc:mysql://db:3306/copy",
  "connection.user": "app",
  "topics": "guests"
}"#;
const ORDER: &str = r#"{"id":7}"#;

#[tokio::test(flavor = "multi_thread")]
async fn answers_of_init_import_and_test_stay() {
    let kafka = Servers::shared().await.kafka();
    let (topic, brokers) = (kafka.topic("orders", 1).await, kafka.bootstrap());
    kafka.produce(&topic, [Record::to(0).value(ORDER)]).await;
    let config = format!(
        "[kafka]\nbrokers = {brokers:?}\n[sinks.orders]\ntopics = [{topic:?}]\ntable.table = \"orders\"\n\
         target = {{ kind = \"sqlite\", url = \"sqlite:shop.db\" }}\n"
    );
    let launch = |line: &str| {
        let words = line.replace("@topic@", &topic).replace("@brokers@", brokers);
        Launch::new(program()).args(words.split(' '))
    };
    let configured = |line: &str| {
        launch(line)
            .file("oncesink.toml", &config)
            .file("oncesink.sql", "CREATE TABLE orders (id integer);")
            .file("records", ORDER)
            .file("same", r#"{"table":"orders","insert":{"id":7}}"#)
            .file("other", r#"{"table":"orders","insert":{"id":8}}"#)
    };
    let mut said = BTreeSet::new();
    let line = "init @topic@ --brokers @brokers@ --create";
    ask(&mut said, launch(line), line, 0).await;
    let line = "import connector.json --brokers @brokers@";
    ask(&mut said, launch(line).file("connector.json", CONNECTOR), line, 0).await;

    let line = "import connector.json --brokers @brokers@ --draft";
    let unsupported =
        CONNECTOR.replace(r#""name""#, r#""transforms": "own", "transforms.own.type": "Own", "name""#);
    output(launch(line).file("connector.json", &unsupported), line, 2).await;
    said.insert("import --draft, with an unsupported setting: exit 2".to_owned());

    for (line, code) in [
        ("preview --ddl", 0),
        ("test --records records --print", 0),
        ("test --records records --rows same", 0),
        ("test --records records --rows other", 1),
    ] {
        ask(&mut said, configured(line), line, code).await;
    }
    compare("answers-offline", &said);
}
