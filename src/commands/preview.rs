//! `preview`: shows records, and the row, the delete or the error that each of them produces.
//!
//! This command prints record values, but only to standard output. It must not write, join a consumer group,
//! or log a value.

use oncesink::config::SinkSection;
use oncesink::internal::Decision;
use oncesink::internal::kafka::Monitor;
use oncesink::internal::offline::DecodedRecord;
use oncesink::plan::Preview;
use oncesink::{BadRecord, Record, TopicPartition};
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;

use super::CommandContext;
use super::shared::cluster;
use super::shared::sample::{self, TopicSample};
use crate::exit::{CliError, Exit};
use crate::output::bytes;
use crate::{arguments, partition_selector};

/// A record, and what the sink would write for it.
#[derive(Debug, Serialize)]
struct RecordPreview {
    sink: String,
    topic: String,
    partition: i32,
    offset: i64,
    timestamp: Option<i64>,
    key: Option<String>,
    value: Option<String>,
    /// The key as JSON, if it is written with a schema.
    #[serde(skip_serializing_if = "Option::is_none")]
    decoded_key: Option<String>,
    /// The value as JSON, if it is written with a schema.
    #[serde(skip_serializing_if = "Option::is_none")]
    decoded_value: Option<String>,
    /// It is `None` if the headers cannot be read.
    headers: Option<Vec<(String, Option<String>)>>,
    target: String,
    becomes: RecordOutcome,
    /// The columns of the row whose values are added to the stored values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    adds: Vec<String>,
}

/// The columns of a row with their values as JSON, in the table's order.
#[derive(Debug)]
struct ColumnValues(Vec<(String, Box<RawValue>)>);

impl Serialize for ColumnValues {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

/// What the sink would do with a record.
#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
enum RecordOutcome {
    Row(ColumnValues),
    Delete(ColumnValues),
    Several(Vec<TableChange>),
    Skipped,
    Bad {
        reason: &'static str,
        #[serde(skip_serializing_if = "Option::is_none")]
        decision: Option<&'static str>,
        column: Option<String>,
        message: String,
    },
}

/// One of several changes that a single record causes.
#[derive(Debug, Serialize)]
struct TableChange {
    target: String,
    becomes: RecordOutcome,
    /// The columns of the row whose values are added to the stored values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    adds: Vec<String>,
}

/// The complete output of `preview`.
#[derive(Debug, Default, Serialize)]
struct PreviewReport {
    records: Vec<RecordPreview>,
    /// The topics that have no records.
    empty: Vec<String>,
    /// The topics in which no record is waiting, so that their newest records are shown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    caught_up: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    relays: Vec<super::shared::relay::RelayPreview>,
}

/// The number of records of each topic that are shown by default.
const DEFAULT_LIMIT: usize = 5;

pub(crate) async fn run(
    context: &CommandContext,
    arguments: &arguments::PreviewArgs,
) -> Result<Exit, CliError> {
    // The name of a sink cannot contain a slash, so a single argument with one is a record.
    let (name, record) = match (arguments.sink.as_deref(), arguments.record.as_deref()) {
        (Some(record), None) if record.contains(['/', '@']) && !arguments.ddl => (None, Some(record)),
        given => given,
    };
    let record = record.map(parse_record).transpose()?;

    let mut sinks = match name {
        Some(name) => vec![partition_selector::sink(Some(name), &context.config)?],
        None => context.config.sinks.iter().collect(),
    };
    if arguments.ddl {
        return super::shared::tables::preview(context, sinks).await;
    }
    if let Some((partition, _)) = &record {
        sinks.retain(|sink| sink.relay().is_none() && partition_selector::reads(sink, &partition.topic));
        if sinks.is_empty() {
            let who = name.map_or("no sink reads".to_owned(), |name| format!("sink {name} does not read"));
            return Err(CliError::refused(format!("{who} topic {:?}", &*partition.topic)));
        }
    }

    let monitor = cluster::monitor(&context.config.kafka)?;
    let limit = arguments.limit.map_or(if record.is_some() { 1 } else { DEFAULT_LIMIT }, usize::from);
    let mut shown = PreviewReport::default();
    for sink in sinks {
        if let Some(relay) = sink.relay() {
            shown.relays.push(super::shared::relay::preview(context, sink, relay, limit).await?);
            continue;
        }
        if let Some((partition, offset)) = &record {
            let parts = sample::records_at(context, &monitor, sink, partition, *offset, limit).await?;
            shown.records.extend(
                show_all(context, sink, &partition.topic, &sample::round_robin(&parts, limit)).await?,
            );
            continue;
        }
        preview_topics(context, &monitor, sink, limit, &mut shown).await?;
    }

    let mut texts = vec![text(&shown)];
    texts.extend(shown.relays.iter().map(ToString::to_string));
    context.output.print(&shown, texts.join("\n").trim_start())?;
    Ok(Exit::Done)
}

/// Adds a sample of at most `limit` records from each topic of a sink to the report.
async fn preview_topics(
    context: &CommandContext,
    monitor: &Monitor,
    sink: &SinkSection,
    limit: usize,
    shown: &mut PreviewReport,
) -> Result<(), CliError> {
    let kafka = &context.config.kafka;
    let topics = cluster::topics(monitor, sink).await.map_err(|error| cluster::kafka_error(kafka, &error))?;
    for topic in &topics {
        let sample =
            TopicSample::read(context, monitor, sink, topic, limit, false).await?.unwrap_or_default();
        let records = sample.records(limit);
        if records.is_empty() {
            shown.empty.push(topic.to_string());
            continue;
        }
        if !sample.has_waiting() {
            shown.caught_up.push(topic.to_string());
        }
        shown.records.extend(show_all(context, sink, topic, &records).await?);
    }
    Ok(())
}

/// Parses `TOPIC/PARTITION@OFFSET`.
fn parse_record(text: &str) -> Result<(TopicPartition, i64), CliError> {
    let parsed = text.rsplit_once('@').and_then(|(partition, offset)| {
        let place = partition_selector::PartitionSelector::parse(&[partition.to_owned()]).ok()?;
        let offset = offset.parse().ok().filter(|offset| *offset >= 0)?;
        Some((TopicPartition::new(place.topic, place.partition?), offset))
    });
    parsed.ok_or_else(|| {
        CliError::configuration(format!(
            "{text:?} does not name a record. Write TOPIC/PARTITION@OFFSET, for example orders/3@18271"
        ))
    })
}

async fn show_all(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    records: &[Record<'_>],
) -> Result<Vec<RecordPreview>, CliError> {
    let (_, previewed) = sample::previewed(context, sink, topic, records.to_vec())
        .await
        .map_err(|error| CliError::preflight(format!("{}: {}: {error}", sink.name, sink.target.shown())))?;
    let decode = || records.iter().map(DecodedRecord::new).collect::<Vec<_>>();
    // A sink that copies bytes works without the registry. Its records are then shown as bytes.
    let decoded = sink.schemas.answer(records, decode).await.unwrap_or_else(|failure| {
        tracing::warn!("topic {topic}: showing the records without decoding them: {failure}");
        decode()
    });
    let results = previewed.becomes.into_iter().zip(previewed.sums);
    let shown = records.iter().zip(decoded).zip(results).map(|((record, decoded), (becomes, sums))| {
        show(&sink.name, record, decoded, &previewed.target, becomes, sums)
    });
    Ok(shown.collect())
}

fn show(
    sink: &str,
    record: &Record<'_>,
    decoded: DecodedRecord,
    target: &str,
    becomes: Result<Vec<(String, Preview)>, BadRecord>,
    sums: Vec<Vec<String>>,
) -> RecordPreview {
    let mut sums = sums.into_iter();
    let one = |preview| match preview {
        Preview::Row(cells) => RecordOutcome::Row(json(cells)),
        Preview::Delete(cells) => RecordOutcome::Delete(json(cells)),
    };

    let (target, becomes) = match becomes.map(<[_; 1]>::try_from) {
        Ok(Ok([(target, preview)])) => (target, one(preview)),
        Ok(Err(none)) if none.is_empty() => (target.to_owned(), RecordOutcome::Skipped),
        Ok(Err(several)) => {
            let changes = several.into_iter().map(|(target, preview)| TableChange {
                target,
                becomes: one(preview),
                adds: sums.next().unwrap_or_default(),
            });
            (target.to_owned(), RecordOutcome::Several(changes.collect()))
        }
        Err(bad) => (
            target.to_owned(),
            RecordOutcome::Bad {
                reason: bad.code(),
                decision: bad.decision.map(Decision::name),
                column: bad.column,
                message: bad.message,
            },
        ),
    };

    RecordPreview {
        sink: sink.to_owned(),
        topic: record.topic().to_owned(),
        partition: record.partition(),
        offset: record.offset(),
        timestamp: record.timestamp(),
        key: record.key().map(bytes),
        value: record.value().map(bytes),
        decoded_key: decoded.key,
        decoded_value: decoded.value,
        headers: record.readable_headers().map(|headers| {
            headers.iter().map(|(name, value)| (name.into_owned(), value.map(bytes))).collect()
        }),
        target,
        becomes,
        adds: sums.next().unwrap_or_default(),
    }
}

/// Converts column values to JSON and keeps their text, so that a number keeps all of its digits. A value
/// that is not valid JSON, such as binary data, becomes a string.
fn json(cells: Vec<(String, String)>) -> ColumnValues {
    let of = |text: String| {
        RawValue::from_string(text.clone()).or_else(|_| serde_json::value::to_raw_value(&text))
    };
    ColumnValues(cells.into_iter().filter_map(|(name, text)| Some((name, of(text).ok()?))).collect())
}

fn text(shown: &PreviewReport) -> String {
    let mut text = String::new();
    for record in &shown.records {
        let RecordPreview { topic, partition, offset, target, .. } = record;
        let or_none = |what: Option<&String>| what.map_or("none", String::as_str).to_owned();
        let key = record.decoded_key.as_ref().or(record.key.as_ref());
        let value = record.decoded_value.as_deref().or(record.value.as_deref());
        text.push_str(&format!("{topic}/{partition}@{offset}  key {}", or_none(key)));
        if record.headers.is_none() {
            text.push_str("  headers unreadable");
        }
        for (name, value) in record.headers.iter().flatten() {
            text.push_str(&format!("  header {name} {}", or_none(value.as_ref())));
        }
        text.push_str(&format!("\n  {}\n", value.unwrap_or("no value")));
        text.push_str(&lines(target, &record.becomes, &record.adds));
    }
    for topic in &shown.caught_up {
        text.push_str(&format!("{topic}: no record is waiting, so these are the newest records\n"));
    }
    for topic in &shown.empty {
        text.push_str(&format!("{topic}: no record to show\n"));
    }
    text
}

fn lines(target: &str, becomes: &RecordOutcome, adds: &[String]) -> String {
    let cells = |cells: &ColumnValues| {
        let one = |(name, value): &(String, Box<RawValue>)| {
            format!("       {name} {} {value}\n", if adds.contains(name) { "+=" } else { "=" })
        };
        cells.0.iter().map(one).collect::<String>()
    };
    match becomes {
        RecordOutcome::Row(row) => format!("  -> {target}\n{}", cells(row)),
        RecordOutcome::Delete(key) if key.0.is_empty() => format!("  -> {target}: deletes all rows\n"),
        RecordOutcome::Delete(key) => format!("  -> {target}: deletes the rows with\n{}", cells(key)),
        RecordOutcome::Several(changes) => {
            changes.iter().map(|change| lines(&change.target, &change.becomes, &change.adds)).collect()
        }
        RecordOutcome::Skipped => "  -> skipped\n".to_owned(),
        RecordOutcome::Bad { reason, message, .. } => {
            // Some messages begin with their code, so that operators can search the log for it.
            let message = message.strip_prefix(&format!("{reason}: ")).unwrap_or(message);
            format!("  -> bad record ({reason}): {message}\n")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_shown_as_they_were_written() {
        let cells = json(vec![
            ("n".to_owned(), "12345678901234567890.10".to_owned()),
            ("b".to_owned(), "\\xff".to_owned()),
        ]);
        assert_eq!(serde_json::to_string(&cells).unwrap(), r#"{"n":12345678901234567890.10,"b":"\\xff"}"#);
        assert_eq!(bytes(b"\xff\x00"), "\\xff00");
    }

    #[test]
    fn the_code_of_a_bad_record_is_shown_once() {
        for message in ["no_id: it has no id", "it has no id"] {
            let bad = RecordOutcome::Bad {
                reason: "no_id",
                decision: None,
                column: None,
                message: message.to_owned(),
            };
            assert_eq!(lines("orders", &bad, &[]), "  -> bad record (no_id): it has no id\n");
        }
    }
}
