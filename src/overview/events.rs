//! Prepares events for the status page. One command can write an event for each of many partitions.

use oncesink::internal::store::controls;

use super::snapshot::OperatorEvent;

/// Similar events that follow each other within this time are taken to come from one command.
const ONE_COMMAND_MS: i64 = 3000;

/// Combines the events of each command into one. The input and the output have the newest first.
pub(super) fn combined(events: &[controls::StoredEvent]) -> Vec<OperatorEvent> {
    let mut commands: Vec<Vec<&controls::StoredEvent>> = Vec::new();
    for event in events {
        match commands.iter_mut().rfind(|command| belongs_to(event, command)) {
            Some(command) => command.push(event),
            None => commands.push(vec![event]),
        }
    }
    commands.iter().filter_map(|command| summary(command)).collect()
}

fn belongs_to(event: &controls::StoredEvent, command: &[&controls::StoredEvent]) -> bool {
    let is_similar = command.last().is_some_and(|next| {
        (&next.group, &next.kind, &next.who, &next.reason)
            == (&event.group, &event.kind, &event.who, &event.reason)
            && next.at_ms.saturating_sub(event.at_ms) <= ONE_COMMAND_MS
    });
    is_similar
        && command.iter().all(|other| (&other.topic, other.partition) != (&event.topic, event.partition))
}

fn summary(command: &[&controls::StoredEvent]) -> Option<OperatorEvent> {
    let (newest, is_combined) = (command.first()?, command.len() > 1);
    let topic = newest.topic.as_ref().filter(|_| command.iter().all(|event| event.topic == newest.topic));
    let place = match (topic, newest.partition) {
        (Some(topic), Some(partition)) if !is_combined => format!("{topic}/{partition}"),
        (Some(topic), _) => topic.clone(),
        (None, _) => newest.group.clone(),
    };
    Some(OperatorEvent {
        at_ms: newest.at_ms,
        group: newest.group.clone(),
        place,
        is_combined: is_combined && command.iter().all(|event| event.partition.is_some()),
        kind: newest.kind.clone(),
        old_offset: newest.old_offset.filter(|_| !is_combined),
        new_offset: newest.new_offset.filter(|_| !is_combined),
        who: newest.who.clone(),
        reason: newest.reason.clone(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_events_of_one_command_are_shown_as_one() {
        let event = |(at_ms, kind, partition): (i64, &str, Option<i32>)| {
            let mut event = controls::StoredEvent::default();
            (event.at_ms, event.kind, event.partition) = (at_ms, kind.to_owned(), partition);
            (event.topic, event.old_offset) = (Some("t".to_owned()), partition.map(i64::from));
            event
        };
        let events = [
            (9000, "skipped", Some(1)),
            (8000, "skipped", Some(1)),
            (7000, "resumed", Some(1)),
            (7000, "resumed", Some(0)),
            (1000, "paused", Some(1)),
            (1000, "paused", Some(0)),
            (1000, "paused", None),
            (0, "skipped", Some(0)),
        ];
        let shown = combined(&events.map(event));
        let shown =
            shown.iter().map(|event| (&*event.kind, &*event.place, event.is_combined, event.old_offset));
        let expected = [
            ("skipped", "t/1", false, Some(1)),
            ("skipped", "t/1", false, Some(1)),
            ("resumed", "t", true, None),
            ("paused", "t", false, None),
            ("skipped", "t/0", false, Some(0)),
        ];
        assert_eq!(Vec::from_iter(shown), expected);
    }
}
