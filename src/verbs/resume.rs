//! `resume`: partitions that are stopped try again where they stand: those that are named, those of a topic, or all of a sink.

use oncesink::TopicPartition;
use oncesink::store::operator_rules::{Standing, StatusRow, VerbError, resumed, standing};
use serde_json::json;

use super::{Context, MovedRow, after, answer, with_sink};
use crate::arguments::Resume;
use crate::exit::{Exit, Failed};
use crate::place::{self, Place};

pub(crate) async fn run(context: &Context, resume: &Resume) -> Result<Exit, Failed> {
    let (sink, places) = place::several(&resume.places, &context.config)?;
    let store = context.store(sink)?;
    let wanted = match places.as_slice() {
        // The store itself looks whether it is stopped.
        [Place { topic, partition: Some(partition), .. }] => {
            vec![TopicPartition::new(topic.as_str(), *partition)]
        }
        places => {
            let rows = answer(sink, store.status(&sink.group).await)?;
            answer(sink, stopped(&sink.group, places, &rows))?
        }
    };
    let mut lines = Vec::new();
    let mut rows = Vec::new();
    for partition in &wanted {
        let moved = answer(sink, store.resume(partition, resume.reason.as_deref()).await);
        let moved = moved.map_err(|failed| after(&lines, failed))?;
        let at = moved.new.map(|offset| format!(" at offset {offset}")).unwrap_or_default();
        lines.push(with_sink(&sink.name, &moved.place.topic, &format!("{} resumes{at}", moved.place)));
        rows.push(MovedRow::from(&moved));
    }
    context.output.print(&json!({ "sink": sink.name, "resumed": rows }), &lines.join("\n"))?;
    Ok(Exit::Done)
}

/// The partitions that are meant, all of which can be resumed: those that are stopped or paused, of all topics where no place is named.
fn stopped(group: &str, places: &[Place], rows: &[StatusRow]) -> Result<Vec<TopicPartition>, VerbError> {
    let waits = |row: &&StatusRow| row.is_halted() || row.state.as_deref() == Some("paused");
    if places.is_empty() {
        let wanted: Vec<TopicPartition> = rows.iter().filter(waits).map(|row| row.place.clone()).collect();
        return if wanted.is_empty() {
            Err(VerbError::Refused("no partition is stopped".to_owned()))
        } else {
            Ok(wanted)
        };
    }
    let mut wanted = Vec::new();
    for place in places {
        let of_topic = rows.iter().filter(|row| *row.place.topic == *place.topic);
        let Some(partition) = place.partition else {
            let before = wanted.len();
            wanted.extend(of_topic.filter(waits).map(|row| row.place.clone()));
            if wanted.len() == before {
                return Err(VerbError::Refused(format!("no partition of {} is stopped", place.topic)));
            }
            continue;
        };
        let partition = TopicPartition::new(place.topic.as_str(), partition);
        let row = rows.iter().find(|row| row.place == partition);
        let row = row.map(|row| Standing { offset: row.offset, state: row.state.clone() });
        resumed(&partition, &standing(row, group, &partition)?)?;
        wanted.push(partition);
    }
    // A topic and one of its partitions may both be named.
    wanted.sort();
    wanted.dedup();
    Ok(wanted)
}
