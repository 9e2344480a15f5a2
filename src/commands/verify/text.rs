//! Formats the report of `verify` as text.

use std::collections::BTreeMap;

use oncesink::command_hints::command;
use oncesink::internal::verify::{
    MismatchCounts, MismatchExample, MismatchKind, RepairCounts, SinkReport, TableReport, VerificationGap,
    VerifyOutcome,
};

use super::takeover;
use crate::output::counted;

/// The number of characters that are shown of a value. The JSON has whole values.
const SHOWN_MAX: usize = 200;

/// What the user must know before a repair.
const REPAIR_WARNING: &str = "a deliberate change looks the same as damage. A repair brings back rows that were \
    purged or erased on request, and reverts values that were anonymized, converted to another unit or written \
    with another mapping. Use --table and --offsets to limit it, and --sql to review it";

/// Returns the lines for one sink. The last line has its verdict.
pub(super) fn render(report: &SinkReport, next_steps: impl IntoIterator<Item = String>) -> String {
    let mut lines: Vec<String> = report.tables.iter().flat_map(table).collect();
    lines.extend(report.not_verified.iter().map(|one| format!("sink {}: {}", report.sink, limit(one))));
    let notes = [
        (report.is_repairable() && report.repaired.is_none()).then(|| format!("warning: {REPAIR_WARNING}")),
        report.repaired.map(|rows| format!("repaired {}", counted(rows, "row"))),
        report
            .repair_script
            .as_ref()
            .map(|path| format!("nothing was changed. The SQL of the repair is in {path}")),
        report.reverse_script.as_ref().map(|path| format!("the SQL that reverses the repair is in {path}")),
    ];
    lines.extend(
        notes.into_iter().flatten().chain(next_steps).map(|line| format!("sink {}: {line}", report.sink)),
    );

    let verdict = if report.predecessor.is_some() && report.result == VerifyOutcome::Incomplete {
        with_unverified(takeover::incomplete_verdict(report), report.counts.unverified)
    } else {
        verdict(report.result, report.counts)
    };
    let records = records(report);
    lines.push(format!("sink {}: {verdict} ({records})", report.sink));
    lines.join("\n")
}

/// Says what to do about the differences, if there are any.
pub(super) fn next_step(report: &SinkReport, is_repair: bool) -> Option<String> {
    if report.result != VerifyOutcome::Different || report.repair_script.is_some() {
        return None;
    }
    if !is_repair {
        let repair = command(format_args!("verify {} --repair", report.sink));
        return Some(format!(
            "the differences may be deliberate. To see what a repair would change, run: {repair}"
        ));
    }

    let left = Vec::from_iter(report.tables.iter().flat_map(|table| &table.not_repaired));
    let is_only_excluded = !left.is_empty() && left.iter().all(|gap| gap.code == "not_selected");
    let step = match (report.is_repairable(), report.repaired) {
        (true, None) => "nothing was changed. To repair the rows, add --yes",
        (true, Some(_)) => {
            "some rows still differ. A constraint may have rejected them, or a trigger or another writer may \
             have changed them again. Find the cause before you repeat the repair"
        }
        (false, _) if is_only_excluded => "the rows that differ are excluded by --table or --offsets",
        (false, _) => "a repair leaves these rows. If they are wrong, correct them with SQL or from a backup",
    };
    Some(step.to_owned())
}

fn verdict(verdict: VerifyOutcome, counts: MismatchCounts) -> String {
    let MismatchCounts { missing, extra, different, unverified, .. } = counts;
    let text = match verdict {
        VerifyOutcome::Equal => "equal".to_owned(),
        VerifyOutcome::Incomplete if unverified > 0 => {
            "incomplete: no difference is proven, but not every row could be verified".to_owned()
        }
        VerifyOutcome::Incomplete => {
            "incomplete: no difference found, but not everything was compared".to_owned()
        }
        VerifyOutcome::Different => format!("{missing} missing, {extra} extra, {different} different"),
    };
    with_unverified(text, unverified)
}

fn with_unverified(text: String, unverified: u64) -> String {
    if unverified == 0 { text } else { format!("{text}, {unverified} unverified") }
}

fn records(report: &SinkReport) -> String {
    let records = report.records;
    let unread = match &report.predecessor {
        Some(predecessor) => format!("not yet committed by group {}", predecessor.group),
        None => "not yet read by the sink".to_owned(),
    };

    let left_out = [
        (records.dead_letters, "dead letter"),
        (records.bad, "bad record"),
        (records.duplicates, "duplicate"),
        (records.skipped_offsets, "skipped offset"),
    ];
    let left_out: Vec<String> =
        left_out.iter().filter(|(count, _)| *count > 0).map(|(count, noun)| counted(count, noun)).collect();
    let mut parts = vec![format!("{} replayed", counted(records.replayed, "record"))];
    parts.extend((!left_out.is_empty()).then(|| format!("left out: {}", left_out.join(", "))));
    parts.extend((records.unread > 0).then(|| format!("{} {unread}", records.unread)));
    parts.join("; ")
}

fn table(table: &TableReport) -> Vec<String> {
    let mut lines = vec![format!(
        "table {}: {} ({}, {})",
        table.table,
        verdict(table.result, table.counts),
        counted(table.rows, "row"),
        counted(table.columns.len(), "column"),
    )];
    lines.extend(table.examples.iter().flat_map(|one| example(one, false)));
    let shown: u64 = table.examples.iter().map(|example| example.rows).sum();
    let more = table.counts.differences().saturating_sub(shown);
    if more > 0 {
        lines.push(format!("  and {more} more; raise --examples to see them"));
    }
    lines.extend(table.unverified_examples.iter().flat_map(|one| example(one, true)));
    lines.extend(table.not_verified.iter().map(|one| format!("  {}", limit(one))));

    let mut unwritten = table.unwritten_columns.clone();
    unwritten.retain(|column| !table.empty_columns.contains(column));
    if !unwritten.is_empty() && !table.columns.is_empty() {
        lines.push(format!(
            "  not compared, because no replayed record writes them: {}",
            unwritten.join(", ")
        ));
    }
    for left in &table.not_repaired {
        lines.push(format!("  not repaired ({}): {}", counted(left.rows, "row"), left.message));
    }
    if let Some(RepairCounts { insert, update, delete, .. }) =
        table.repairable.filter(|_| table.counts.differences() > 0)
    {
        lines.push(format!(
            "  a repair would insert {}, update {update} and delete {delete}",
            counted(insert, "row")
        ));
    }
    lines
}

fn limit(limit: &VerificationGap) -> String {
    let rows = if limit.rows == 0 { String::new() } else { format!(" ({})", counted(limit.rows, "row")) };
    format!("not verified{rows}: {}", limit.message)
}

fn example(example: &MismatchExample, is_unverified: bool) -> Vec<String> {
    let mut parts = Vec::new();
    if !example.key.is_empty() {
        parts.push(values(&example.key));
    }
    match example.deleted_by.as_ref().or(example.record.as_ref()) {
        Some(record) if example.deleted_by.is_some() => parts.push(format!("{record} deletes this row")),
        Some(record) if example.duplicate => parts.push(format!("duplicate of the row from {record}")),
        Some(record) if example.uncommitted => parts.push(format!("a takeover would insert {record} again")),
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
    match example.kind {
        MismatchKind::Missing if is_unverified => parts.push("not in the table".to_owned()),
        MismatchKind::Matching => parts.push("agrees with the known records".to_owned()),
        _ => {}
    }
    parts.extend(example.cause.map(|cause| match is_unverified {
        true => format!("cause: {cause}"),
        false => format!("{cause} can explain some rows like this one, but not all of them"),
    }));

    let kind = match example.kind {
        _ if is_unverified => "unverified",
        MismatchKind::Matching => "unverified",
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
        Some(text) => match text.char_indices().nth(SHOWN_MAX) {
            Some((end, _)) => format!("{name} = {:?}...", &text[..end]),
            None => format!("{name} = {text:?}"),
        },
    };
    values.iter().map(value).collect::<Vec<_>>().join(", ")
}
