//! Finds all problems of a record, so that `check` can report them together. A sink stops at the first one.

use oncesink_engine::internal::sink::RecordJudgement;
use oncesink_engine::{BadRecord, Reason, Record};

use super::RowBuilder;
use super::records::RecordReader;
use crate::route::doubt::causes;
use crate::route::step::{RowAction, RowStep};

impl<'b> RecordReader<'_, 'b> {
    /// Judges some records. The answer for the unread fields of one record covers those of all others.
    pub(crate) fn judge_all(mut self, records: &[Record<'b>]) -> Vec<RecordJudgement> {
        self.router.accumulate_doubts();
        let mut judgements = Vec::from_iter(records.iter().map(|record| self.judge(record)));

        // Only now are all of those fields known.
        for (record, judgement) in records.iter().zip(&mut judgements) {
            if let RecordJudgement::Bad { problems, .. } = judgement
                && problems.iter().any(|problem| problem.reason == Reason::UnreadField)
            {
                *problems = self.problems(record);
            }
        }
        judgements
    }

    /// Reads a record as a sink does. If it is bad, reads it again without stopping at an error.
    fn judge(&mut self, record: &Record<'b>) -> RecordJudgement {
        let mut writes = false;
        let outcome = self.read(record, |step, row| {
            writes |= step.action != RowAction::ExpectNoRow;
            (0..row.cells.len()).try_for_each(|column| row.encoded(step, column).map(drop))
        });
        let Err(bad) = outcome else { return RecordJudgement::good(writes) };

        // The limit on the size of all rows is not a problem of any one step.
        let problems = self.problems(record);
        if problems.is_empty() {
            (*bad).into()
        } else {
            RecordJudgement::Bad { reason: bad.reason, problems }
        }
    }

    fn problems(&mut self, record: &Record<'b>) -> Vec<BadRecord> {
        let mut errors = Vec::new();
        let routed = self.router.route_to_open_tables(record, &mut |step| {
            let found = match step.action {
                RowAction::Nothing => Vec::from_iter(step.check_unread_fields(&[]).err().map(|bad| *bad)),
                _ if !step.mapping.is_open() => Vec::from_iter(step.without_table().err().map(|bad| *bad)),
                _ => self.builders[step.section]
                    .get_or_insert_with(|| RowBuilder::new(step.mapping, self.arena))
                    .errors(step),
            };

            for bad in found {
                // The router splits concatenated objects after this error.
                if bad.reason == Reason::InvalidJson {
                    return Err(Box::new(bad));
                }
                add_new(&mut errors, bad);
            }
            Ok(())
        });
        let doubts = self.router.take_doubts();

        if let Err(bad) = routed {
            let is_undecided = bad.decision.is_some();
            add_new(&mut errors, *bad);

            // Each of the later mappings may need the same decision.
            if is_undecided {
                let _ = self.router.route_values(record, &mut |value| {
                    value.undecided_mappings().into_iter().for_each(|bad| add_new(&mut errors, bad));
                    Ok(())
                });
            }
        }

        errors.retain(|error| doubts.iter().all(|doubt| !causes(doubt, error)));
        errors.extend(doubts);
        errors
    }
}

/// Adds an error, unless an earlier row has had one of the same kind. Only the first field without a column
/// counts, because a record can have any number of them.
fn add_new(errors: &mut Vec<BadRecord>, bad: BadRecord) {
    let is_same = |known: &BadRecord| {
        (known.reason, &known.table) == (bad.reason, &bad.table)
            && (known.column == bad.column || bad.reason == Reason::UnknownField)
    };
    if !errors.iter().any(is_same) {
        errors.push(bad);
    }
}

impl<'b> RowBuilder<'b> {
    /// Builds the row of a step, notes all doubts about it, and returns at most one error for each column.
    fn errors(&mut self, step: &RowStep<'_, 'b>) -> Vec<BadRecord> {
        let mut errors = Vec::from_iter(self.build(step).err().map(|bad| *bad));

        // After an error in this phase, the cells belong to an earlier row.
        let has_cells = errors.is_empty() || self.fill(step).is_ok();
        if has_cells && step.action != RowAction::Truncate {
            for bad in self.field_errors(step, |_, _| ()) {
                if errors.iter().all(|known| known.column != bad.column) {
                    errors.push(bad);
                }
            }
            self.note_narrowed_cells(step);
            errors.extend(step.check_unread_fields(self.partly_read()).err().map(|bad| *bad));
        }

        if let Some(first) = errors.first_mut() {
            step.complete_cause(first);
        }
        errors.iter_mut().for_each(|bad| step.suggest_own_mapping(bad));
        errors
    }
}
