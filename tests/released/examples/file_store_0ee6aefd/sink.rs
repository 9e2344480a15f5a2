//! The sink, which turns each record into a line of JSON with its topic, partition and offset.

use oncesink::entries::{EntryStore, EntryTx};
use oncesink::plan::{MappingSummary, Preview};
use oncesink::{Batch, Encoded, Failure, Reason, Record, Sink, SinkError, Written, async_trait};
use serde_json::value::RawValue;

use super::directory::Directory;

/// The connector's own options in `[sinks.<name>.target]`.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    /// The maximum length of a line in bytes. A record that needs a longer line is a bad record.
    pub(crate) largest_line: Option<usize>,
}

pub(crate) struct LineSink {
    largest_line: usize,
}

impl LineSink {
    fn line(&self, record: &Record<'_>) -> Result<String, SinkError> {
        // The original text is kept, so that numbers stay exact. Valid JSON has line breaks only between tokens.
        let value = record.json::<&RawValue>()?.get().replace(['\n', '\r'], " ");
        let (topic, partition, offset) = (record.topic(), record.partition(), record.offset());
        let line =
            format!(r#"{{"topic":"{topic}","partition":{partition},"offset":{offset},"value":{value}}}"#);
        if line.len() > self.largest_line {
            return Err(record.bad(Reason::TooLong, "longer than largest_line allows"));
        }
        Ok(line)
    }
}

#[async_trait]
impl Sink<EntryStore<Directory>> for LineSink {
    const KIND: &'static str = "lines";
    type Config = Config;

    async fn open(config: Config, _: &[String], _: &mut EntryTx<Directory>) -> Result<Self, SinkError> {
        Ok(Self { largest_line: config.largest_line.unwrap_or(1 << 20) })
    }

    fn target(&self, _topic: &str) -> String {
        "lines".to_owned()
    }

    async fn holds_rows(&self, tx: &mut EntryTx<Directory>, _topic: &str) -> Result<bool, SinkError> {
        Ok(tx.follows_others)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        Ok(Some(Preview::Row(vec![("line".to_owned(), self.line(record)?)])))
    }

    fn outlook(&self, _topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        Some(MappingSummary { known: fields.len(), way: "a line for each record".to_owned() })
    }

    /// Builds the lines while the previous batch commits. Reports all bad records of the batch at once.
    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let (mut text, mut bad) = (String::new(), Vec::new());
        for record in batch.records() {
            match self.line(&record) {
                Ok(line) => text.extend([&line, "\n"]),
                Err(SinkError::Bad(records)) => bad.extend(records),
                Err(failed) => return Err(failed),
            }
        }
        if bad.is_empty() { Ok(Encoded::new(text)) } else { Err(SinkError::Bad(bad)) }
    }

    async fn write(&self, tx: &mut EntryTx<Directory>, batch: &Batch) -> Result<Written, SinkError> {
        let text: &String = batch.encoded().ok_or_else(|| Failure::fatal("the batch was not encoded"))?;
        tx.text.push_str(text);
        Ok(Written::records(batch.len()))
    }
}
