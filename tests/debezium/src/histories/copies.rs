//! Copies the histories of some topics with one variant, and compares the copies with their source.

use std::time::Duration;

use oncesink_test_support::Servers;
use oncesink_test_support::process::{Launch, program};

use super::Shape;
use super::capture::{Recording, Rows};
use super::topics::{Feed, Topics};
use super::variants::{CopiedTable, Variant};
use crate::place::{Kind, Place};

const TIMEOUT: Duration = Duration::from_secs(600);

pub(super) struct TestedCopy<'t> {
    pub(super) variant: &'static Variant,
    pub(super) topics: &'t Topics,
    pub(super) target: Kind,
}

impl TestedCopy<'_> {
    /// Prints the result, and returns it if it is a failure.
    pub(super) async fn judge(self, servers: &'static Servers, recording: &Recording) -> Result<(), String> {
        let place = match self.target {
            Kind::Postgres => Place::in_postgres(servers.postgres(), "copy").await,
            Kind::Mysql => Place::in_mysql(servers.mysql().await, "copy").await,
        };
        let tables = Vec::from_iter(self.tables().map(|(table, history)| table.create(history, self.target)));
        place.execute(&tables).await;

        let queries = self.tables().map(|(table, history)| {
            let name = format!("{}_{history}", table.name);
            (name, table.source_query(history), table.copy_query(history, self.target))
        });
        let result = async {
            let how = self.write(servers, &place).await?;
            Ok(format!("{} rows are equal {how}", compare(&place, recording, queries).await?))
        };
        report(self.variant.name, self.topics, self.target, result.await)
    }

    fn tables(&self) -> impl Iterator<Item = (&CopiedTable, &str)> {
        let histories = self.topics.histories.iter();
        histories.flat_map(|history| self.variant.tables.iter().map(move |table| (table, history.as_str())))
    }

    /// Runs the sink to the end of its topics, and says whether that needed the answer.
    async fn write(&self, servers: &Servers, place: &Place) -> Result<String, String> {
        let answer = self.variant.answer;
        let run = async |answer: Option<&str>| {
            run_to_end(&configuration(servers, place, self.topics, self.variant.feed, &self.mappings(answer)))
                .await
        };

        // An update that does not say so looks like an insert, so the manual asks for the option in advance.
        if self.topics.shape == Shape::Unmarked && self.variant.tables.iter().any(|table| table.key != "id") {
            return run(Some(answer)).await.map(|()| format!("with {answer}")).map_err(|log| errors(&log));
        }

        match run(None).await {
            Ok(()) => Ok("without a stop".to_owned()),
            // The log escapes quotes.
            Err(log) if log.replace('\\', "").contains(answer) => {
                run(Some(answer)).await.map_err(|log| format!("after {answer}: {}", errors(&log)))?;
                Ok(format!("after the answer {answer}"))
            }
            Err(log) => Err(format!("it has stopped without the answer {answer}: {}", errors(&log))),
        }
    }

    fn mappings(&self, answer: Option<&str>) -> String {
        let Self { variant, topics, target } = self;

        let skip = variant.skip.map(|when| format!(r#"{{ mode = "skip", when = {{ {when} }} }}"#));
        let copies = variant.tables.iter().map(|table| {
            let name = format!(r#"table = "{}_${{topic[1]}}""#, table.name);
            let when = table.filter.map(|(when, _)| format!("when = {{ {when} }}"));

            let mut options = vec![r#"format = "debezium""#, &name, table.unknown_fields(*target)];
            options.extend(when.as_deref());
            options.extend((table.key != "id").then_some(r#"key_from = "value""#));
            options.extend(answer);
            format!("{{ {} }}", options.join(", "))
        });
        let is_filtered =
            variant.tables.iter().any(|table| table.filter.is_some_and(|(when, _)| !when.is_empty()));
        let rest = is_filtered.then(|| r#"{ mode = "skip" }"#.to_owned());

        let (row, table) = match topics.shape {
            Shape::Whole => ("value.after", "value.source.table"),
            Shape::Flattened | Shape::Unmarked => ("value", "value.__table"),
        };
        let mappings = Vec::from_iter(skip.into_iter().chain(copies).chain(rest));
        mappings.join(", ").replace("ROW", row).replace("TABLE", table)
    }
}

/// Prints the result of a variant, and returns it if it is a failure.
pub(super) fn report(
    variant: &str,
    topics: &Topics,
    target: Kind,
    result: Result<String, String>,
) -> Result<(), String> {
    let name = format!("{variant} from {:?}, {:?}, into {}", topics.origin, topics.shape, target.name());
    println!("{name}: {}", result.as_deref().unwrap_or("FAILED"));
    result.map(drop).map_err(|error| format!("{name}: {error}"))
}

pub(super) fn configuration(
    servers: &Servers,
    place: &Place,
    topics: &Topics,
    feed: Feed,
    mappings: &str,
) -> String {
    // Small batches put their boundaries between the events of a row.
    format!(
        "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.{}]\ntopics = {:?}\n\
         batch.rows = 50\ntarget = {{ kind = {:?}, url = {:?} }}\ntable = [{mappings}]\n",
        servers.kafka().bootstrap(),
        place.name,
        Vec::from_iter(topics.histories.iter().map(|history| topics.name(feed, history))),
        place.kind.name(),
        place.url,
    )
}

/// Runs the sink of a configuration to the end of its topics, and returns its log if it stops.
pub(super) async fn run_to_end(file: &str) -> Result<(), String> {
    for arguments in [&["migrate"][..], &["run", "--until-end"]] {
        let command = Launch::new(program()).file("oncesink.toml", file);
        let process = command.args(arguments.iter().copied()).start();
        if process.wait_exit(TIMEOUT).await != 0 {
            return Err(process.text());
        }
    }
    Ok(())
}

/// Returns the number of rows if all tables are equal, and otherwise describes those that are not. Each table
/// is given by its name, the recorded query on the source, and the query on the copy.
pub(super) async fn compare(
    place: &Place,
    recording: &Recording,
    tables: impl Iterator<Item = (String, String, String)>,
) -> Result<usize, String> {
    let mut session = place.session().await;
    let (mut count, mut differences) = (0, Vec::new());
    for (name, source_query, copy_query) in tables {
        let expected =
            recording.rows.get(&source_query).ok_or(format!("the recording lacks {source_query}"))?;
        let mut actual = session.texts(&copy_query).await;
        actual.sort();

        count += expected.len();
        if actual != *expected {
            let (missing, extra) = (only_in(expected, &actual), only_in(&actual, expected));
            differences.push(format!("\n  {name} lacks {missing}, and has {extra}"));
        }
    }

    assert!(count > 0, "the source is empty, so comparing it proves nothing");
    if differences.is_empty() { Ok(count) } else { Err(differences.concat()) }
}

/// Counts the rows that `others` does not have, and shows the first of them.
fn only_in(rows: &Rows, others: &Rows) -> String {
    let rows = Vec::from_iter(rows.iter().filter(|row| !others.contains(row)));
    let Some(first) = rows.first() else { return "no other rows".to_owned() };
    let values = Vec::from_iter(first.iter().map(|value| value.as_deref().unwrap_or("NULL")));
    format!("{} rows such as ({})", rows.len(), values.join(", "))
}

/// Returns the last lines of a log that report no ordinary progress.
pub(super) fn errors(log: &str) -> String {
    let lines = Vec::from_iter(log.lines().filter(|line| !line.contains("INFO")));
    lines[lines.len().saturating_sub(4)..].iter().flat_map(|line| ["\n  ", line]).collect()
}
