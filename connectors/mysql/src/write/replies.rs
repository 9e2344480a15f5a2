//! Checks the replies to a script, and describes the error that has ended it.

use oncesink_engine::Failure;
use oncesink_engine::internal::FailureCause;
use oncesink_sql::internal::sink::{MissingRow, Operation, blame_taken_id};
use oncesink_sql::plan::{RecordPosition, Table as _};
use sqlx::Row;

use super::{insert, spelling};
use crate::changes::Step;
use crate::error_numbers::{ER_DATA_OUT_OF_RANGE, ER_DUP_ENTRY};
use crate::store::script::Replies;
use crate::store::{Tx, classify, ignored};

/// The check for one statement of a script, and the step that the statement belongs to.
pub(super) struct ExpectedReply<'p> {
    pub(super) step: &'p Step<'p>,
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
    NoIgnoredErrors,
    /// The statement matched this many rows, unless the forecast was wrong.
    ForecastMatches(usize),
    /// The query returned this many rows, unless the forecast was wrong.
    ForecastRows(usize),
}

/// Returns whether a reply shows that the script has relied on a wrong forecast.
pub(super) fn refute_forecast(expected: &[ExpectedReply<'_>], replies: &Replies) -> bool {
    expected.iter().zip(&replies.succeeded).any(|(expected, reply)| match &expected.check {
        Check::ForecastMatches(rows) => reply.matched != *rows as u64,
        Check::ForecastRows(rows) => reply.rows.len() != *rows,
        _ => false,
    })
}

/// Collects the missing rows up to the first error, and returns that error.
pub(super) fn check(
    tx: &mut Tx,
    expected: &[ExpectedReply<'_>],
    replies: Replies,
    missing: &mut Vec<MissingRow>,
) -> Result<(), Failure> {
    let Replies { succeeded, error } = replies;
    for (at, (ExpectedReply { step, check }, reply)) in expected.iter().zip(&succeeded).enumerate() {
        let mut report = |records: &[RecordPosition]| {
            missing.extend(records.iter().map(|record| (step.changes_index, *record)))
        };
        match check {
            Check::Matched(records) if reply.matched == 0 => report(records),
            Check::Nothing | Check::Matched(_) | Check::ForecastMatches(_) | Check::ForecastRows(_) => {}
            Check::Found(needed) => {
                let found = reply.rows.iter().map(|row| row.try_get_unchecked::<u64, _>(0));
                let found = found.collect::<Result<Vec<_>, _>>()?;
                let absent = needed.iter().zip(0..).filter(|(_, nth)| !found.contains(nth));
                absent.for_each(|(records, _)| report(records));
            }
            Check::NoIgnoredErrors => {
                if let Err(error) = ignored::find_hidden(&succeeded[at - 1].rows, &reply.rows) {
                    // A row that IGNORE has skipped may look as if it were missing.
                    missing.clear();
                    tx.sql().note_error(&error);
                    return Err(failed(step, error));
                }
            }
        }
    }

    match (error, expected.get(succeeded.len())) {
        (None, _) => Ok(()),
        (Some(error), Some(expected)) => Err(failed(expected.step, error)),
        (Some(error), None) => Err(error.into()),
    }
}

/// Converts a database error, and adds the operation and the table.
fn failed(step: &Step<'_>, error: sqlx::Error) -> Failure {
    let table = &step.table_changes.table;
    let message = error.as_database_error().map_or("", |error| error.message());
    let is_taken_id = message.contains(insert::TAKEN_ID_MARK);
    let has_other_spelling = message.contains(spelling::MARK);
    let conflict =
        is_taken_id.then(String::new).or_else(|| insert::describe_conflict(step.table_changes, message));

    let mut failure = Failure::from(error);
    if let Some(conflict) =
        conflict.filter(|_| failure.has_cause(FailureCause::ErrorNumber(ER_DATA_OUT_OF_RANGE)))
    {
        failure = classify::classify_error(ER_DUP_ENTRY, "23000", &conflict);
        if is_taken_id {
            blame_taken_id(&mut failure);
        }
    } else if has_other_spelling && failure.has_cause(FailureCause::ErrorNumber(ER_DATA_OUT_OF_RANGE)) {
        failure = spelling::failure(step.table_changes);
    }
    if let Some(data) = &mut failure.data
        && step.operation != Operation::Custom
    {
        // The server names the table of a duplicate key without its database.
        data.table.take_if(|named| *named == table.name);
        data.table.get_or_insert_with(|| table.display());
    }
    failure
        .context(&format!("{} {}", step.operation.keywords(), table.display()))
        .of_tables([table.display()])
}
