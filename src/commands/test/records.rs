//! Converts the lines of the `--records` file into Kafka records.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::PartitionTail;
use oncesink::value::{self, ColumnReadOptions, ValueInterpretation};
use oncesink::{Part, SliceBuilder, TopicPartition, Topics};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::TestArgs;
use crate::exit::CliError;
use crate::json_file::JsonFileEntry;

const WHOLE: &str = "with --whole, each line must be an object whose members are among value, value_hex, \
     key, key_hex, headers (an object), topic, partition, offset and timestamp (milliseconds)";

/// One line of the `--records` file, in the format of `--whole`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RecordLine<'l> {
    topic: Option<String>,
    #[serde(default)]
    partition: u16,
    offset: Option<i64>,
    timestamp: Option<i64>,
    #[serde(borrow)]
    key: Option<&'l RawValue>,
    key_hex: Option<&'l RawValue>,
    value: Option<&'l RawValue>,
    value_hex: Option<&'l RawValue>,
    #[serde(default)]
    headers: BTreeMap<String, Option<&'l RawValue>>,
}

/// Returns one single-record [`Part`] for each line.
pub(super) fn parse(
    entries: &[JsonFileEntry],
    test: &TestArgs,
    sink: &SinkSection,
) -> Result<Vec<Part>, CliError> {
    let topics = Topics::parse(&sink.topics).map_err(CliError::configuration)?;
    let only = topics.names().first().filter(|_| sink.topics.len() == 1).map(|name| &**name);

    let mut tails = BTreeMap::new();
    let mut part = |nth, json: &RawValue| {
        let line = match test.whole {
            // The message from serde is not used, because it would quote a value.
            true => serde_json::from_str(json.get())
                .map_err(|error| format!("column {}: {WHOLE}", error.column()))?,
            false => RecordLine { value: Some(json), ..RecordLine::default() },
        };
        let topic = line.topic.as_deref().or(test.topic.as_deref()).or(only);
        let topic = topic.filter(|topic| topics.is_named(topic) || topics.pattern_of(topic).is_some());
        line.part(
            topic.ok_or_else(|| {
                format!(
                    "specify a topic of sink {} with --topic; it reads {}",
                    sink.name,
                    sink.topics.join(", ")
                )
            })?,
            nth,
            test.whole,
            &mut tails,
        )
    };

    (0..)
        .zip(entries)
        .map(|(nth, entry)| {
            part(nth, &entry.json)
                .map_err(|why| CliError::configuration(format!("{}: {why}", entry.location)))
        })
        .collect()
}

impl RecordLine<'_> {
    /// Builds the record. With `whole`, a JSON string stands for its content, which need not be JSON itself.
    /// `tails` has the end of the earlier lines of each partition.
    fn part(
        &self,
        topic: &str,
        nth: i64,
        whole: bool,
        tails: &mut BTreeMap<TopicPartition, PartitionTail>,
    ) -> Result<Part, String> {
        let bytes = |json: &RawValue| {
            value::text(json.get()).ok().filter(|_| whole).unwrap_or(json.get().into()).as_bytes().to_vec()
        };
        let either = |name: &str, json: Option<&RawValue>, hex: Option<&RawValue>| match (json, hex) {
            (json, None) => Ok(json.map(bytes)),
            (None, Some(hex)) => value::bytes(
                hex.get(),
                &ColumnReadOptions { reading: Some(ValueInterpretation::Hex), zone: None },
            )
            .map(Some)
            .map_err(|fault| format!("{name}_hex is {}", fault.what)),
            _ => Err(format!("{name} and {name}_hex cannot be used together")),
        };

        let key = either("key", self.key, self.key_hex)?;
        let value = either("value", self.value, self.value_hex)?;
        let offset = self.offset.unwrap_or(nth);
        if !(0..i64::MAX).contains(&offset) {
            return Err("offset is out of range; Kafka offsets start at 0".to_owned());
        }

        let headers: Vec<_> = self.headers.iter().map(|(name, value)| (name, value.map(bytes))).collect();
        let headers = headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref()));
        let place = TopicPartition::new(topic, self.partition.into());
        let mut slice = SliceBuilder::new(place.clone(), offset);
        slice.push(offset, self.timestamp.or(Some(0)), None, key.as_deref(), value.as_deref(), headers);

        // Only an offset that the line states can leave a gap.
        if self.offset.is_none() {
            tails.remove(&place);
        }
        let tail = tails.entry(place.clone()).or_insert_with(|| PartitionTail::new(place, offset, false));
        Ok(Part::whole(Arc::new(tail.finish(slice))))
    }
}
