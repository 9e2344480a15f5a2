//! Reads the replies to a script, and lists the problems that its records have caused.

use oncesink_engine::{BadRecord, Batch, Class, DataError, Failure, FailureCause, Reason, SinkError};
use oncesink_sql::plan::{self, RecordPosition, Table as _};
use sqlx::Row;

use super::insert;
use super::script::Context;
use super::steps::Operation;
use crate::sink::TableChanges;
use crate::store::script::{Replies, Reply};
use crate::store::{Tx, classify, ignored};

const DUPLICATE_KEY: u16 = 1062;
const DIVISION_BY_ZERO: u16 = 1365;
const OVERFLOW: u16 = 1690;

/// What a statement does for the batch.
pub(super) struct Purpose<'p> {
    pub(super) context: Context<'p>,
    pub(super) check: Check<'p>,
}

/// What the reply to a statement must show.
pub(super) enum Check<'p> {
    Nothing,
    /// The statement matched a row, which these records need.
    Matched(&'p [RecordPosition]),
    /// The rows contain every position in this list, which has the records that need each row.
    Found(Vec<&'p [RecordPosition]>),
    /// The rows are the warnings of a custom statement with IGNORE. The previous reply has their number.
    NothingHidden,
    /// The rows are the warnings of a trial.
    NoWarning,
}

pub(super) enum Problem<'p> {
    /// The row that these records update does not exist.
    MissingRow(&'p TableChanges, &'p [RecordPosition]),
    /// The server rejected the data of a statement.
    Rejected(Failure),
    /// An upsert met another key's row on a unique index. The server stops at the first conflict, so the
    /// record's own row may exist as well.
    OtherRow(Failure),
    /// A statement in a trial raised a warning about its data. The failure has no SQLSTATE.
    Warning(Failure),
}

/// The outcome of a script.
pub(super) struct Findings<'p> {
    /// The problems in order, each with the position of its statement.
    pub(super) problems: Vec<(usize, Problem<'p>)>,
    /// The number of statements that succeeded.
    pub(super) succeeded: usize,
}

impl<'p> Findings<'p> {
    /// Checks each reply. It fails if the script ended with anything other than a data error.
    pub(super) fn read(
        tx: &mut Tx,
        purposes: &[Option<Purpose<'p>>],
        replies: Replies,
    ) -> Result<Self, Failure> {
        let Replies { succeeded: replies, error } = replies;
        let mut findings = Self { problems: Vec::new(), succeeded: replies.len() };
        for (at, (purpose, reply)) in purposes.iter().zip(&replies).enumerate() {
            let Some(Purpose { context, check }) = purpose else { continue };
            let missing = |sources| (at, Problem::MissingRow(context.work, sources));
            match check {
                Check::Matched(sources) if reply.matched == 0 && !sources.is_empty() => {
                    findings.problems.push(missing(*sources));
                }
                Check::Nothing | Check::Matched(_) => {}
                Check::Found(needed) => {
                    let found = reply.rows.iter().map(|row| row.try_get_unchecked::<u64, _>(0));
                    let found = found.collect::<Result<Vec<_>, _>>()?;
                    let absent = needed.iter().zip(0..).filter(|(_, nth)| !found.contains(nth));
                    findings.problems.extend(absent.map(|(sources, _)| missing(*sources)));
                }
                Check::NothingHidden => {
                    if let Err(error) = ignored::find_hidden(&replies[at - 1].rows, &reply.rows) {
                        tx.sql().note_error(&error);
                        findings.replace(at - 2, rejection(*context, error)?);
                    }
                }
                Check::NoWarning => {
                    if let Some(problem) = warning(*context, &replies[at - 1], reply)? {
                        findings.replace(at - 1, problem);
                    }
                }
            }
        }
        if let Some(error) = error {
            let Some(Some(purpose)) = purposes.get(replies.len()) else { return Err(error.into()) };
            findings.problems.push((replies.len(), rejection(purpose.context, error)?));
        }
        Ok(findings)
    }

    /// Sets the problem of the latest statement. A row that IGNORE has skipped may look as if it were
    /// missing.
    fn replace(&mut self, at: usize, problem: Problem<'p>) {
        self.problems.pop_if(|(last, _)| *last == at);
        self.problems.push((at, problem));
    }

    /// Returns whether the problems name their records, and none of them can be the consequence of another.
    pub(super) fn is_conclusive(&self) -> bool {
        let mut first = None;
        self.problems.iter().all(|(_, problem)| match problem {
            Problem::MissingRow(work, _) => {
                std::ptr::eq(*first.get_or_insert(*work), *work) && !work.changes.has_multi_step_record()
            }
            _ => false,
        })
    }

    /// Returns the error for the first problem, if there is one.
    pub(super) fn into_result(self, batch: &Batch) -> Result<(), SinkError> {
        let is_conclusive = self.is_conclusive();
        let mut problems = self.problems.into_iter().map(|(_, problem)| problem);
        let (first, mut records) = match problems.next() {
            None => return Ok(()),
            Some(Problem::MissingRow(work, sources)) => (work, sources.to_vec()),
            Some(Problem::Rejected(failure) | Problem::OtherRow(failure) | Problem::Warning(failure)) => {
                return Err(failure.into());
            }
        };
        if !is_conclusive && batch.parts().len() > 1 {
            // Naming no record makes the framework send each partition as a suspected batch.
            let table = first.table.display();
            let failure = Failure::new(Class::BadRecord, format!("an update of {table} matches no row"));
            let data = DataError { reason: Reason::MissingRow, table: Some(table), column: None };
            return Err(Failure { session_alive: true, data: Some(Box::new(data)), ..failure }.into());
        }
        for problem in problems {
            match problem {
                Problem::MissingRow(work, sources) if std::ptr::eq(work, first) => records.extend(sources),
                _ => break,
            }
        }
        Err(SinkError::Bad(missing_rows(batch, first, &records)))
    }
}

/// Returns the bad records for updates of a target that found no row.
pub(super) fn missing_rows(batch: &Batch, work: &TableChanges, records: &[RecordPosition]) -> Vec<BadRecord> {
    if work.table.statement.is_some()
        && let Err(SinkError::Bad(bad)) = plan::none_unmatched(batch, records.iter())
    {
        return bad;
    }
    plan::missing_rows(batch, &work.table.display(), records.iter())
}

/// Returns the problem for a data error. Any other error is returned as a failure.
fn rejection<'p>(context: Context<'_>, error: sqlx::Error) -> Result<Problem<'p>, Failure> {
    let is_marked =
        error.as_database_error().is_some_and(|error| error.message().contains(insert::OTHER_ROW_MARK));
    let failure = located(context, error.into());
    if is_guarded(context) && is_marked && failure.has_cause(FailureCause::ErrorNumber(OVERFLOW)) {
        Ok(other_row(context))
    } else if failure.class == Class::BadRecord && failure.session_alive {
        Ok(Problem::Rejected(failure))
    } else {
        Err(failure)
    }
}

/// Returns the problem for the first data warning of a statement in a trial.
fn warning<'p>(
    context: Context<'_>,
    reply: &Reply,
    warnings: &Reply,
) -> Result<Option<Problem<'p>>, Failure> {
    let all = ignored::parse_warnings(&warnings.rows)?;
    let Some((number, text)) = all.into_iter().find(|(number, _)| classify::is_data(*number)) else {
        return Ok(None);
    };
    // Unlike a trigger, a stored function passes on the warnings of its own INSERT IGNORE.
    let may_call = context.operation == Operation::Custom || context.work.changes.merge().has_expressions();
    let may_be_passed_on = may_call && reply.matched > 0;
    Ok(Some(match number {
        DIVISION_BY_ZERO if is_guarded(context) => other_row(context),
        // Without the name of the index, the warning is equal to no error, and so proves nothing.
        DUPLICATE_KEY if may_be_passed_on => Problem::Warning(classify::classify_error(number, "", "")),
        _ => Problem::Warning(located(context, classify::classify_error(number, "", text))),
    }))
}

fn is_guarded(Context { work, operation, form }: Context<'_>) -> bool {
    operation == Operation::Insert && !form.looks_up_keys && insert::may_meet_other_row(work)
}

fn other_row<'p>(context: Context<'_>) -> Problem<'p> {
    Problem::OtherRow(located(context, classify::classify_error(DUPLICATE_KEY, "23000", "")))
}

/// Adds the operation and the table to a failure.
fn located(context: Context<'_>, mut failure: Failure) -> Failure {
    let operation = match context.operation {
        Operation::Custom => return failure.context("the statement in sql"),
        Operation::Truncate | Operation::Delete => "DELETE FROM",
        Operation::Find => "SELECT FROM",
        Operation::Update => "UPDATE",
        Operation::Insert => "INSERT INTO",
    };
    let table = context.work.table.display();
    if let Some(data) = &mut failure.data {
        // The server names the table of a duplicate key without its database.
        data.table.take_if(|named| *named == context.work.table.name);
        data.table.get_or_insert_with(|| table.clone());
    }
    failure.context(&format!("{operation} {table}"))
}
