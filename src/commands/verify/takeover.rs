//! Says what the result of `verify --before-takeover` means for a migration.

use oncesink::internal::command_hints::quoted;
use oncesink::internal::verify::{PredecessorReport, SinkReport, UncommittedPartition};

use crate::output::counted;

/// Returns the verdict for a sink that has no difference, but was not compared completely.
pub(super) fn incomplete_verdict(report: &SinkReport) -> String {
    let problems = Vec::from_iter(report.codes_for_attention().into_iter().map(|code| match code {
        "rejected_records" => "the mappings reject records",
        "unwritten_column" => "the mappings do not write a column that has values",
        "uncommitted_total" => "a takeover may add to totals again",
        "uncommitted_trigger" => "a takeover may fire triggers again",
        "not_started" => "the group lacks an offset",
        "expired_unread" => "Kafka has deleted unread records",
        "no_table" => "a table does not exist",
        "table_pattern" => "the tables that records name were not compared",
        "unusable_table" => "a table cannot be used",
        "unreadable_log" => "the group's offsets do not fit the topic",
        _ => "the sink cannot be compared",
    }));

    if problems.is_empty() {
        return "incomplete: no difference found, and nothing needs attention".to_owned();
    }
    format!("needs attention: {}", problems.join("; "))
}

/// Returns the last line for several sinks, in which a later sink must not hide an earlier one.
pub(super) fn summary(reports: &[SinkReport]) -> String {
    let unready = reports.iter().filter(|report| report.counts.differences() > 0 || report.needs_attention());
    let names = Vec::from_iter(unready.map(|report| report.sink.as_str()));

    if names.is_empty() {
        return "no sink has a difference or needs attention".to_owned();
    }
    format!("these sinks have differences or need attention: {}", names.join(", "))
}

/// Returns the steps to take before the sink starts.
pub(super) fn advice(report: &SinkReport, predecessor: &PredecessorReport, brokers: &str) -> Vec<String> {
    let group = &predecessor.group;
    let mut lines = Vec::new();
    let mut uncommitted_rows = 0;
    for table in &report.tables {
        for partition in &table.uncommitted {
            uncommitted_rows += partition.rows;
            lines.push(repeated_inserts(brokers, group, &table.table, partition));
        }
    }

    if report.counts.differences() > uncommitted_rows {
        lines.push(
            "the tables differ from what the mappings would write. If most rows differ, compare them with \
             --values and correct the mapping. Otherwise, the connector may have skipped or repeated records, \
             or another program has changed the rows"
                .to_owned(),
        );
    }
    if predecessor.active {
        lines.push(format!(
            "group {group} is still active. Run this command again after the connector has left it, to find \
             the rows that a takeover would duplicate"
        ));
    }
    lines
}

fn repeated_inserts(brokers: &str, group: &str, table: &str, uncommitted: &UncommittedPartition) -> String {
    let UncommittedPartition { topic, partition, committed, rows, written_until, .. } = uncommitted;
    let fix = match written_until {
        Some(offset) => format!(
            "To start after them, run: kafka-consumer-groups.sh --bootstrap-server {} --group {} --topic \
             {topic}:{partition} --reset-offsets --to-offset {offset} --execute",
            quoted(brokers),
            quoted(group)
        ),
        None => "Moving the offset could lose other changes, so delete these rows before you start the sink"
            .to_owned(),
    };
    let caution = if uncommitted.assumes_distinct_records {
        "The rows have no key, and the table may have older rows with the same content. If two records can be \
         identical, check the rows first, because the next step could lose one. "
    } else {
        ""
    };

    format!(
        "{table} has {} from {topic}/{partition} beyond the committed offset {committed}, which a takeover \
         would insert again. {caution}{fix}",
        counted(rows, "row")
    )
}
