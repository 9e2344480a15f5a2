//! `dead-letters list` and `dead-letters show`.
//!
//! Only `show` prints the content of a record, and only to standard output. This module must not write to the
//! database, or put the content of a record into the log or a list.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::TopicPartition;
use oncesink::letters::{self, DeadLetterMetadata, EVERY_OFFSET};
use serde_json::{Value, json};

use super::{SelectedDeadLetters, invalid_dead_letter_error};
use crate::exit::{CliError, Exit};
use crate::output::{bytes, timestamp};
use crate::terminal::{Terminal, escaped};

impl SelectedDeadLetters<'_> {
    pub(super) async fn list(&self, limit: usize) -> Result<Exit, CliError> {
        let (mut counts, mut places) = (BTreeMap::<_, i64>::new(), BTreeSet::new());
        for count in self.with_sink_context(self.letters.count(&self.selection).await)? {
            *counts.entry((count.place.topic.to_string(), count.reason, count.column)).or_default() +=
                count.letters;
            places.insert(count.place);
        }

        let mut first = Vec::new();
        for place in &places {
            if first.len() < limit {
                let found =
                    self.letters.list(&self.selection, place, EVERY_OFFSET, limit - first.len()).await;
                first.extend(self.with_sink_context(found)?.iter().map(|letter| letter_json(place, letter)));
            }
        }

        let total: i64 = counts.values().sum();
        let counts = counts.iter().map(|((topic, reason, column), letters)| {
            json!({ "topic": topic, "reason": reason, "column": column, "letters": letters })
        });
        let counts: Vec<Value> = counts.collect();

        let (sink, status) = (&self.sink.name, self.selection.status.as_deref().unwrap_or_default());
        let more = if total > first.len() as i64 { "; use --limit to list more" } else { "" };
        let text = format!(
            "{}{}{sink}: {total} {status}{more}",
            columns(&first, &["letter", "reason", "table", "column", "last_seen"]),
            columns(&counts, &["topic", "reason", "column", "letters"]),
        );

        self.context
            .output
            .print(&json!({ "sink": sink, "total": total, "counts": counts, "letters": first }), &text)?;
        Ok(Exit::Done)
    }

    pub(super) async fn show(&self) -> Result<Exit, CliError> {
        let [(topic, Some(partition), Some(offset))] = &self.selection.places[..] else {
            return Err(invalid_dead_letter_error("show"));
        };
        let place = TopicPartition::new(topic.as_str(), *partition);
        let found =
            self.with_sink_context(self.letters.list(&self.selection, &place, EVERY_OFFSET, 1).await)?;
        let contents = self.with_sink_context(self.letters.contents(&place, &[*offset]).await)?;
        let part = self.with_sink_context(letters::records(&place, &contents))?;
        let Some((letter, record)) = found.first().zip(part.records().next()) else {
            return Err(CliError::refused(format!(
                "{}: {place}@{offset} was deleted just now",
                self.sink.name
            )));
        };

        let mut shown = letter_json(&place, letter);
        shown["sink"] = json!(self.sink.name);
        shown["timestamp"] = json!(record.timestamp());
        shown["key"] = json!(record.key().map(bytes));
        shown["value"] = json!(record.value().map(bytes));
        shown["headers"] =
            record.headers().iter().map(|(name, value)| json!([name, value.map(bytes)])).collect();

        let names = [
            "letter",
            "status",
            "reason",
            "sql_state",
            "table",
            "column",
            "attempts",
            "last_seen",
            "timestamp",
            "headers",
            "key",
            "value",
        ];
        let lines = names.map(|name| format!("{name:<10} {}\n", cell(&shown, name)));
        self.context.output.print(&shown, &lines.concat())?;
        Ok(Exit::Done)
    }
}

fn letter_json(place: &TopicPartition, letter: &DeadLetterMetadata) -> Value {
    json!({
        "letter": format!("{place}@{}", letter.offset),
        "topic": &*place.topic,
        "partition": place.partition,
        "offset": letter.offset,
        "status": letter.status,
        "reason": letter.reason,
        "sql_state": letter.sql_state,
        "table": letter.table,
        "column": letter.column,
        "attempts": letter.attempts,
        "last_seen": letter.last_seen,
        "bytes": letter.bytes,
    })
}

/// Formats the named members of JSON objects as a table, followed by an empty line. Returns an empty string
/// if there are no objects.
pub(super) fn columns(objects: &[Value], names: &[&str]) -> String {
    if objects.is_empty() {
        return String::new();
    }
    let mut rows = vec![names.iter().map(|name| name.to_uppercase()).collect()];
    rows.extend(objects.iter().map(|object| names.iter().map(|name| cell(object, name)).collect()));
    Terminal::stdout().table(&rows) + "\n"
}

/// Formats a member of an object for a terminal.
pub(super) fn cell(object: &Value, name: &str) -> String {
    match (&object[name], object[name].as_i64()) {
        (_, Some(millis)) if matches!(name, "timestamp" | "last_seen") => timestamp(millis),
        (Value::Null, _) => "-".to_owned(),
        (Value::String(text), _) => escaped(text),
        (other, _) => escaped(&other.to_string()),
    }
}
