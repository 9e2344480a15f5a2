//! `test`: maps the records in one file, and compares the result with the expected rows in another. Without
//! records, it validates the configuration.
//!
//! Invariant: every record needs an expected result, and the output lists what cannot be checked without a
//! database. This command must not contact any server or need a secret.

mod records;
mod rows;
mod secrets;
mod validate;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use oncesink::config::{Config, Environment, SinkSection, SupportedKindsAndProperties};
use oncesink::internal::config::ConfigFiles;
use oncesink::internal::offline::{self, DeclaredTable};
use oncesink::{Part, Reason, Record, SinkError};
use serde_json::json;

use self::rows::MappedRecord;
use crate::exit::{CliError, Exit};
use crate::json_file::{self, JsonFileEntry};
use crate::output::{ResultPrinter, counted};
use crate::registry::ConnectorRegistry;
use crate::{logging, partition_selector};

const UNKNOWN: &str = "defaults, constraints, triggers, grants, and existing rows";

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("results").args(["rows", "print"]).requires("records"))]
pub(crate) struct TestArgs {
    /// The sink to test. With --records, it is required if there are several sinks
    #[arg(value_name = "SINK")]
    sink: Option<String>,

    /// A file of record values, with one JSON value per line
    #[arg(long, value_name = "FILE", requires = "results")]
    records: Option<PathBuf>,

    /// Read each line as a JSON object that describes a whole record. The object can have the members
    /// `value`, `key`, `headers`, `topic`, `partition`, `offset` and `timestamp`. For binary data, use
    /// `value_hex` and `key_hex`
    #[arg(long, requires = "records")]
    whole: bool,

    /// A file of expected results, with one line per record
    #[arg(long, value_name = "FILE")]
    rows: Option<PathBuf>,

    /// Print the results instead of comparing them, in the format that --rows reads
    #[arg(long)]
    print: bool,

    /// A file with a CREATE TABLE statement for each table. The default is the configuration file's name with
    /// the extension .sql
    #[arg(long, value_name = "FILE", requires = "records")]
    tables: Option<PathBuf>,

    /// The topic of the records. Required unless the sink reads exactly one named topic
    #[arg(long, requires = "records")]
    topic: Option<String>,
}

/// The results of mapping the records of `--records`.
#[derive(Default)]
struct MappingTestResults {
    /// The result of each record, in the order of the file.
    outcomes: Vec<MappedRecord>,
    warnings: Vec<String>,
    unknown: BTreeSet<String>,
}

pub(crate) fn run(
    test: &TestArgs,
    path: &Path,
    environment: &Environment,
    known: &SupportedKindsAndProperties<'_>,
    registry: &ConnectorRegistry,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let files = ConfigFiles::read(path)?.map_texts(|text| secrets::with_placeholders(text, known));
    let config = Config::parse_files(&files, environment, known, false)?;
    let Some(records) = &test.records else {
        return validate::run(&config, test.sink.as_deref(), registry, output);
    };

    // A wrong sink name is a usage error, because exit code 1 means that rows differ.
    let sink = partition_selector::sink(test.sink.as_deref(), &config)
        .map_err(|failed| CliError::configuration(failed.message))?;
    let dialect = registry.offline(sink)?.dialect();
    oncesink::plan::check_schema_files(&sink.schemas).map_err(CliError::configuration)?;

    let beside_sink =
        || super::shared::new_file::tables_beside(files.file_of_sink(&sink.name).unwrap_or(path));
    let sql = test.tables.clone().unwrap_or_else(beside_sink);
    let tables = offline::tables(&json_file::text(&sql, "--tables")?, &sql.display().to_string(), dialect)
        .map_err(CliError::configuration)?;

    let entries = json_file::read(records, "--records")?;
    let results = map_records(registry, sink, &tables, &records::parse(&entries, test, sink)?)?;
    match &test.rows {
        Some(rows) => compare(&entries, &results, rows, output),
        None => print(&entries, &results, output),
    }
}

fn map_records(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    tables: &[DeclaredTable],
    parts: &[Part],
) -> Result<MappingTestResults, CliError> {
    // This does not contact the schema registry. It only reveals which records would need a schema from it.
    sink.schemas.serve(parts);
    let all: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();

    let (mut results, mut outcomes) = (MappingTestResults::default(), Vec::new());
    for topic in all.iter().map(Record::topic).collect::<BTreeSet<_>>() {
        let (places, records): (Vec<usize>, Vec<Record<'_>>) =
            all.iter().cloned().enumerate().filter(|(_, record)| record.topic() == topic).unzip();
        let trial = registry.trial(sink, tables, topic, &records)?;
        results
            .warnings
            .extend(trial.account.remarks().into_iter().map(|(_, remark)| format!("{topic}: {remark}")));
        results.warnings.extend(trial.warnings.iter().map(|warning| format!("{topic}: {warning}")));
        results.unknown.extend(trial.unknown);

        for (nth, effects) in places.into_iter().zip(trial.effects) {
            if matches!(&effects, Err(SinkError::Bad(bad)) if bad.iter().any(|bad| bad.reason == Reason::UnknownSchema))
            {
                return Err(CliError::configuration(format!(
                    "record {} of --records refers to a schema, but test does not contact the schema \
                     registry. Write the record as JSON, or use oncesink preview on the topic",
                    nth + 1
                )));
            }
            let without_id = sink.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(&all[nth]));
            outcomes.push((nth, MappedRecord::new(without_id.map_or(effects, |bad| Err(bad.into())))?));
        }
    }

    results.unknown.extend(sink.dedupe.iter().map(|_| "which records dedupe drops".to_owned()));
    outcomes.sort_by_key(|(nth, _)| *nth);
    results.outcomes = outcomes.into_iter().map(|(_, outcome)| outcome).collect();
    Ok(results)
}

fn print(
    records: &[JsonFileEntry],
    results: &MappingTestResults,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let bad = records.iter().zip(&results.outcomes).filter_map(|(record, outcome)| {
        Some(format!("{} is bad: {}", record.location, outcome.why.as_ref()?))
    });
    bad.chain(results.warnings.iter().cloned())
        .for_each(|warning| logging::print_line(&format!("warning: {warning}")));
    let rows: Vec<_> = results.outcomes.iter().map(|outcome| &outcome.json).collect();
    let lines: Vec<&str> = rows.iter().map(|json| json.get()).collect();
    output.print(&std::collections::BTreeMap::from([("rows", &rows)]), &lines.join("\n"))?;
    Ok(Exit::Done)
}

fn compare(
    records: &[JsonFileEntry],
    results: &MappingTestResults,
    rows: &Path,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let expected = json_file::read(rows, "--rows")?;
    let all = counted(records.len(), "record");
    if expected.len() != records.len() {
        return Err(CliError::refused(format!(
            "{} has results for {}, but --records has {all}. It needs one line per record; write [] \
             for a record that is skipped",
            rows.display(),
            counted(expected.len(), "record")
        )));
    }

    let each = records.iter().zip(&expected).zip(&results.outcomes);
    let mut lines: Vec<String> =
        each.filter_map(|((record, expected), outcome)| outcome.difference(record, expected)).collect();
    let unknown: Vec<&str> =
        [UNKNOWN].into_iter().chain(results.unknown.iter().map(String::as_str)).collect();
    let result = json!({ "ok": lines.is_empty(), "records": records.len(), "differences": lines, "warnings": results.warnings, "not_checked": unknown });

    let (exit, verdict) =
        match (lines.len(), results.outcomes.iter().filter(|outcome| outcome.why.is_some()).count()) {
            (0, 0) => (Exit::Done, format!("ok: {all} as expected")),
            (0, bad) => (Exit::Done, format!("ok: {all} as expected, {bad} of them bad")),
            (wrong, _) => (Exit::Refused, format!("FAILED: {wrong} of {all} not as expected")),
        };

    lines.extend(results.warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.extend([verdict, format!("not checked without the database: {}", unknown.join("; "))]);
    output.print(&result, &lines.join("\n"))?;
    Ok(exit)
}
