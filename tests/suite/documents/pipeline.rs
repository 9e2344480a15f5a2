//! Runs the README's pipeline as it is written.

use oncesink_test_support::Servers;
use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Record;

use crate::harness::Folder;

/// Returns the example record in the README.
fn record(readme: &Page) -> &str {
    let start = readme.text.find("`{\"order_id\"").expect("a record") + 1;
    let length = readme.text[start..].find('`').expect("its end");
    &readme.text[start..start + length]
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pipeline_works_as_written() {
    let readme = Page::read("README.md");
    let servers = Servers::shared().await;
    let schema = servers.postgres().schema("readme").await;
    let topic = servers.kafka().topic("readme", 2).await;
    let records = [0, 1].map(|partition| Record::to(partition).value(record(&readme)));
    servers.kafka().produce(&topic, records).await;

    let session = readme.blocks("console").into_iter().find(|block| block.contains("$ oncesink init"));
    let session = session
        .expect("the session")
        .replace("localhost:9092", servers.kafka().bootstrap())
        .replace(" orders", &format!(" {topic}"))
        .replace("postgres://app@localhost/shop", &format!("'{}'", schema.url()));

    let folder = Folder::new();
    for step in session.split("$ ").skip(1) {
        let (command, shown) = step.split_once('\n').expect("a line");
        let output = folder.assert_output(command, 0, "").await;
        assert!(shown.lines().all(|line| output.contains(line)), "{command}: {output}");
    }

    let generated = folder.read("oncesink.toml");
    for line in super::first(&readme, "toml").lines().filter(|line| !line.starts_with("target")) {
        let line = line.replace("localhost:9092", servers.kafka().bootstrap()).replace("orders", &topic);
        assert!(generated.contains(&line), "init did not write {line}:\n{generated}");
    }
    assert!(folder.read("oncesink.sql").contains("\"placed_at\" timestamptz"));
    assert_eq!(schema.count(&topic).await, 2);
}
