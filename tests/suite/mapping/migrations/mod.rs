//! Migrations of the database under a running sink.

mod postgres_checks;
mod primary_keys;
mod restarts;
mod taken_ids;

use oncesink::{Part, TopicPartition};
use oncesink_test_support::database::Session;

use crate::harness::TestDatabase;
use crate::harness::writer::{Message, Settings, Writer};

/// Starts a sink for the topic `t`. `mapping` has the lines of its table mapping, and may begin further ones.
pub(super) async fn connect(url: &str, mapping: &str) -> Result<Writer, String> {
    let mappings = &format!("[[table]]\n{mapping}");
    let topics = ["t".to_owned()].into();
    Writer::start(&Settings { url, is_pooled: false, mappings, topics, partitions: 1 }).await
}

/// Writes keys and values in one batch, and returns the offsets of the bad records. An empty value is a
/// tombstone.
pub(super) async fn write(writer: &mut Writer, records: &[(&str, &str)]) -> Result<Vec<i64>, String> {
    let message = |(key, value): &(&str, &str)| Message {
        place: TopicPartition::new("t", 0),
        key: (*key).to_owned(),
        value: (!value.is_empty()).then(|| (*value).to_owned()),
        header: None,
    };
    let parts = writer.write(&Vec::from_iter(records.iter().map(message))).await?.concat();
    Ok(parts.iter().flat_map(Part::bad_records).map(|(_, bad)| bad.offset).collect())
}

/// Returns the sorted rows of the table `t`, with a space between their values.
pub(super) async fn rows<P: TestDatabase>(database: &P) -> Vec<String> {
    // A pooler drops the search path of the URL.
    let table = match P::KIND {
        "postgres" => database.texts("SELECT current_schema() || '.t'").await.remove(0),
        _ => "t".to_owned(),
    };

    let mut session = Session::open(database.url()).await.unwrap();
    let line = |row: &Vec<Option<String>>| {
        Vec::from_iter(row.iter().map(|value| value.as_deref().unwrap_or("null"))).join(" ")
    };
    let mut rows = Vec::from_iter(session.texts(&format!("SELECT * FROM {table}")).await.iter().map(line));
    rows.sort();
    rows
}
