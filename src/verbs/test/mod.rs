//! `test`: records in a file against the rows that another file expects of them.
//!
//! Invariant: every record has its expectation, and what only a database can say is named. Must not: contact anything, or need a secret.

mod records;
mod rows;
mod secrets;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use oncesink::config::{Config, Environment, Known, SinkSection};
use oncesink::plan::dry::{self, Declared};
use oncesink::{BadRecord, Part, Record, SinkError};
use serde_json::json;

use self::rows::Outcome;
use super::sample::counted;
use crate::exit::{Exit, Failed};
use crate::json_file::{self, Entry};
use crate::output::Output;
use crate::{logging, place};

const UNKNOWN: &str = "defaults, constraints, triggers, grants, and existing rows";

#[derive(Debug, clap::Args)]
pub(crate) struct Test {
    /// The sink to test. Required if there are several sinks
    #[arg(value_name = "SINK")]
    sink: Option<String>,

    /// A file of record values, with one JSON value per line
    #[arg(long, value_name = "FILE")]
    records: PathBuf,

    /// Read each line as a JSON object that describes a whole record. The member `value` is required. The
    /// members `key`, `headers`, `topic`, `partition`, `offset` and `timestamp` are optional
    #[arg(long)]
    whole: bool,

    /// A file of expected results, with one line per record
    #[arg(long, value_name = "FILE", required_unless_present = "print")]
    rows: Option<PathBuf>,

    /// Print the results instead of comparing them, in the format that --rows reads
    #[arg(long, conflicts_with = "rows")]
    print: bool,

    /// A file with a CREATE TABLE statement for each table. The default is the configuration file's name with
    /// the extension .sql
    #[arg(long, value_name = "FILE")]
    tables: Option<PathBuf>,

    /// The topic of the records. Required unless the sink reads exactly one named topic
    #[arg(long)]
    topic: Option<String>,
}

/// What the records come to.
#[derive(Default)]
struct Tried {
    /// In their order.
    outcomes: Vec<Outcome>,
    warnings: Vec<String>,
    unknown: BTreeSet<String>,
}

pub(crate) fn run(
    test: &Test,
    path: &Path,
    environment: &Environment,
    known: &Known<'_>,
    output: Output,
) -> Result<Exit, Failed> {
    let text = secrets::with_stand_ins(&Config::text(path)?, known);
    let config = Config::parse(&text, &path.display().to_string(), environment, known)?;
    // Exit code 1 is for rows that differ.
    let sink =
        place::sink(test.sink.as_deref(), &config).map_err(|failed| Failed::configuration(failed.message))?;
    let target = crate::dry::of(sink)?.target();
    let sql = test.tables.clone().unwrap_or_else(|| super::init::tables_beside(path));
    let tables = dry::tables(&json_file::text(&sql, "--tables")?, &sql.display().to_string(), target)
        .map_err(Failed::configuration)?;
    let entries = json_file::read(&test.records, "--records")?;
    let tried = try_all(sink, &tables, &records::of(&entries, test, sink)?)?;
    match &test.rows {
        Some(rows) => compare(&entries, &tried, rows, output),
        None => print(&entries, &tried, output),
    }
}

fn try_all(sink: &SinkSection, tables: &[Declared], parts: &[Part]) -> Result<Tried, Failed> {
    // Fetches nothing, and shows which records would need it.
    sink.schemas.serve(parts);
    let all: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();
    let (mut tried, mut outcomes) = (Tried::default(), Vec::new());
    for topic in all.iter().map(Record::topic).collect::<BTreeSet<_>>() {
        let (places, records): (Vec<usize>, Vec<Record<'_>>) =
            all.iter().cloned().enumerate().filter(|(_, record)| record.topic() == topic).unzip();
        let trial = crate::dry::trial(sink, tables, topic, &records)?;
        tried
            .warnings
            .extend(trial.account.remarks().into_iter().map(|(_, remark)| format!("{topic}: {remark}")));
        tried.unknown.extend(trial.unknown);
        for (nth, effects) in places.into_iter().zip(trial.effects) {
            if matches!(&effects, Err(SinkError::Bad(bad)) if bad.iter().any(|bad| bad.code() == BadRecord::UNKNOWN_SCHEMA))
            {
                return Err(Failed::configuration(format!(
                    "record {} of --records refers to a schema, but test does not contact the schema \
                     registry. Write the record as JSON, or use oncesink preview on the topic",
                    nth + 1
                )));
            }
            let without_id = sink.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(&all[nth]));
            outcomes.push((nth, Outcome::of(without_id.map_or(effects, |bad| Err(bad.into())))?));
        }
    }
    tried.unknown.extend(sink.dedupe.iter().map(|_| "which records dedupe drops".to_owned()));
    outcomes.sort_by_key(|(nth, _)| *nth);
    tried.outcomes = outcomes.into_iter().map(|(_, outcome)| outcome).collect();
    Ok(tried)
}

fn print(records: &[Entry], tried: &Tried, output: Output) -> Result<Exit, Failed> {
    let bad = records
        .iter()
        .zip(&tried.outcomes)
        .filter_map(|(record, outcome)| Some(format!("{} is bad: {}", record.place, outcome.why.as_ref()?)));
    bad.chain(tried.warnings.iter().cloned())
        .for_each(|warning| logging::say(&format!("warning: {warning}")));
    let rows: Vec<_> = tried.outcomes.iter().map(|outcome| &outcome.json).collect();
    let lines: Vec<&str> = rows.iter().map(|json| json.get()).collect();
    output.print(&std::collections::BTreeMap::from([("rows", &rows)]), &lines.join("\n"))?;
    Ok(Exit::Done)
}

fn compare(records: &[Entry], tried: &Tried, rows: &Path, output: Output) -> Result<Exit, Failed> {
    let expected = json_file::read(rows, "--rows")?;
    let all = counted(records.len());
    if expected.len() != records.len() {
        return Err(Failed::refused(format!(
            "{} has results for {}, but --records has {all}. It needs one line per record; write [] \
             for a record that is skipped",
            rows.display(),
            counted(expected.len())
        )));
    }
    let each = records.iter().zip(&expected).zip(&tried.outcomes);
    let mut lines: Vec<String> =
        each.filter_map(|((record, expected), outcome)| outcome.difference(record, expected)).collect();
    let unknown: Vec<&str> = [UNKNOWN].into_iter().chain(tried.unknown.iter().map(String::as_str)).collect();
    let result = json!({ "ok": lines.is_empty(), "records": records.len(), "differences": lines, "warnings": tried.warnings, "not_checked": unknown });
    let (exit, verdict) =
        match (lines.len(), tried.outcomes.iter().filter(|outcome| outcome.why.is_some()).count()) {
            (0, 0) => (Exit::Done, format!("ok: {all} as expected")),
            (0, bad) => (Exit::Done, format!("ok: {all} as expected, {bad} of them bad")),
            (wrong, _) => (Exit::Refused, format!("FAILED: {wrong} of {all} not as expected")),
        };
    lines.extend(tried.warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.extend([verdict, format!("not checked without the database: {}", unknown.join("; "))]);
    output.print(&result, &lines.join("\n"))?;
    Ok(exit)
}
