//! Formats the report of `verify` as text.

use std::collections::BTreeMap;

use oncesink::verify::{
    MismatchCounts, MismatchExample, MismatchKind, RecordCounts, SinkReport, TableReport, VerificationGap,
    VerifyOutcome,
};

use crate::output::counted;

/// Returns the lines for one sink. The last line has its verdict.
pub(super) fn render(report: &SinkReport) -> String {
    let mut lines: Vec<String> = report.tables.iter().flat_map(table).collect();
    lines.extend(report.not_verified.iter().map(|one| format!("sink {}: {}", report.sink, limit(one))));
    let (verdict, records) = (verdict(report.result, report.counts), records(report.records));
    lines.push(format!("sink {}: {verdict} ({records})", report.sink));
    lines.join("\n")
}

fn verdict(verdict: VerifyOutcome, counts: MismatchCounts) -> String {
    let MismatchCounts { missing, extra, different, unverified, .. } = counts;
    let text = match verdict {
        VerifyOutcome::Equal => "equal".to_owned(),
        VerifyOutcome::Incomplete => {
            "incomplete: no difference found, but not everything was compared".to_owned()
        }
        VerifyOutcome::Different => format!("{missing} missing, {extra} extra, {different} different"),
    };
    if unverified == 0 { text } else { format!("{text}, {unverified} unverified") }
}

fn records(records: RecordCounts) -> String {
    let left_out = [
        (records.dead_letters, "dead letter"),
        (records.bad, "bad record"),
        (records.duplicates, "duplicate"),
        (records.skipped_offsets, "skipped offset"),
    ];
    let left_out: Vec<String> =
        left_out.iter().filter(|(count, _)| *count > 0).map(|(count, noun)| counted(count, noun)).collect();
    let replayed = format!("{} replayed", counted(records.replayed, "record"));
    if left_out.is_empty() { replayed } else { format!("{replayed}; left out: {}", left_out.join(", ")) }
}

fn table(table: &TableReport) -> Vec<String> {
    let mut lines = vec![format!(
        "table {}: {} ({}, {})",
        table.table,
        verdict(table.result, table.counts),
        counted(table.rows, "row"),
        counted(table.columns.len(), "column"),
    )];
    lines.extend(table.examples.iter().flat_map(example));
    let shown: u64 = table.examples.iter().map(|example| example.rows).sum();
    let more = table.counts.missing + table.counts.extra + table.counts.different - shown;
    if more > 0 {
        lines.push(format!("  and {more} more; raise --examples to see them"));
    }
    lines.extend(table.not_verified.iter().map(|one| format!("  {}", limit(one))));
    if !table.unwritten_columns.is_empty() && !table.columns.is_empty() {
        lines.push(format!(
            "  not compared, because no record writes them: {}",
            table.unwritten_columns.join(", ")
        ));
    }
    lines
}

fn limit(limit: &VerificationGap) -> String {
    let rows = if limit.rows == 0 { String::new() } else { format!(" ({})", counted(limit.rows, "row")) };
    format!("not verified{rows}: {}", limit.message)
}

fn example(example: &MismatchExample) -> Vec<String> {
    let mut parts = Vec::new();
    if !example.key.is_empty() {
        parts.push(values(&example.key));
    }
    match &example.record {
        Some(record) if example.duplicate => parts.push(format!("duplicate of the row from {record}")),
        Some(record) => parts.push(format!("from {record}")),
        None if example.key.is_empty() && example.found.is_none() => {
            parts.push("no record produces this row, and it has no key; use --values to see it".to_owned());
        }
        None => parts.push("no record produces this row".to_owned()),
    }
    if !example.columns.is_empty() {
        parts.push(format!("differs in {}", example.columns.join(", ")));
    }
    if example.rows > 1 {
        parts.push(format!("{} times", example.rows));
    }
    let kind = match example.kind {
        MismatchKind::Missing => "missing",
        MismatchKind::Extra => "extra",
        MismatchKind::Different => "different",
    };
    let mut lines = vec![format!("  {kind:<10} {}", parts.join("; "))];
    for (label, row) in [("expected:", &example.expected), ("found:", &example.found)] {
        lines.extend(row.as_ref().map(|row| format!("{:13}{label:<9} {}", "", values(row))));
    }
    lines
}

/// Quotes everything but numbers, which also escapes the characters that could control a terminal.
fn values(values: &BTreeMap<String, Option<String>>) -> String {
    let value = |(name, value): (&String, &Option<String>)| match value {
        None => format!("{name} = NULL"),
        Some(number) if number.parse::<f64>().is_ok_and(f64::is_finite) => format!("{name} = {number}"),
        Some(text) => format!("{name} = {text:?}"),
    };
    values.iter().map(value).collect::<Vec<_>>().join(", ")
}
