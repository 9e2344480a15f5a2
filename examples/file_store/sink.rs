//! The sink, which turns each record into a line of JSON with its topic, partition and offset. Manifests and
//! stored offsets are left entirely to the store.

use oncesink::plan::{MappingSummary, Preview};
use oncesink::{Batch, Encoded, Failure, Reason, Record, Sink, SinkError, Written, async_trait};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::store::FileStore;
use super::transaction::Tx;

/// The connector's own options in `[sinks.<name>.target]`. An unknown option is an error that suggests the
/// most similar known one.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Config {
    /// The maximum length of a line in bytes. A record that needs a longer line is a bad record.
    #[serde(default = "default_largest_line")]
    pub(super) largest_line: usize,
}

fn default_largest_line() -> usize {
    1 << 20
}

/// A sink that appends one line of JSON for each record.
pub(super) struct LineSink {
    config: Config,
}

impl LineSink {
    fn line(&self, record: &Record<'_>) -> Result<Vec<u8>, SinkError> {
        let value: &RawValue = record.json()?;
        // Keep the original text, so that numbers stay exact. Replacing line breaks is safe, because valid
        // JSON has them only between tokens.
        let value: String =
            value.get().chars().map(|c| if matches!(c, '\n' | '\r') { ' ' } else { c }).collect();
        let (topic, partition, offset) = (record.topic(), record.partition(), record.offset());
        let line =
            format!(r#"{{"topic":"{topic}","partition":{partition},"offset":{offset},"value":{value}}}"#);
        if line.len() > self.config.largest_line {
            return Err(record.bad(Reason::TooLong, "longer than largest_line allows"));
        }
        Ok(line.into_bytes())
    }
}

#[async_trait]
impl Sink<FileStore> for LineSink {
    const KIND: &'static str = "lines";
    type Config = Config;

    async fn open(config: Config, _topics: &[String], _tx: &mut Tx) -> Result<Self, SinkError> {
        if config.largest_line == 0 {
            return Err(
                Failure::fatal("[sinks.<name>.target]: largest_line = 0 leaves no room for a line").into()
            );
        }
        Ok(Self { config })
    }

    fn target(&self, _topic: &str) -> String {
        "lines".to_owned()
    }

    async fn holds_rows(&self, tx: &mut Tx, _topic: &str) -> Result<bool, SinkError> {
        Ok(tx.lines_before()? > 0)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        let line = self.line(record)?;
        Ok(Some(Preview::Row(vec![("line".to_owned(), String::from_utf8_lossy(&line).into_owned())])))
    }

    fn outlook(&self, _topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        Some(MappingSummary { known: fields.len(), way: "a line for each record".to_owned() })
    }

    /// Builds the lines on the writer's thread while the previous batch commits. Reports all bad records of
    /// the batch at once.
    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let (mut lines, mut bad) = (Vec::with_capacity(batch.len()), Vec::new());
        for record in batch.records() {
            match self.line(&record) {
                Ok(line) => lines.push(line),
                Err(SinkError::Bad(records)) => bad.extend(records),
                Err(failed) => return Err(failed),
            }
        }
        if bad.is_empty() { Ok(Encoded::new(lines)) } else { Err(SinkError::Bad(bad)) }
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let lines: &Vec<Vec<u8>> =
            batch.encoded().ok_or_else(|| Failure::fatal("a batch that was not encoded"))?;
        lines.iter().for_each(|line| tx.line(line));
        Ok(Written::records(lines.len()))
    }
}
