//! Writes a batch in record order, and finds the records that the server rejects.
//!
//! The records are sent in small groups, each behind a savepoint. A group that fails is rolled back and split
//! into its records, and the next script continues from there. That costs up to two round trips for each
//! rejection, because an error ends a script. Where rejections are frequent, a trial with IGNORE predicts
//! them. The next script then writes the other records normally. It runs each predicted one at its place as a
//! trial that is rolled back at once, which shows the violation as a warning and does not end the script.
//!
//! Invariants: a record is reported only if it fails alone, after exactly the good records before it. A
//! warning counts as a failure only if the server has raised the same violation as an error. Nothing that a
//! trial wrote is kept.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::ops::Range;

use oncesink_engine::{Batch, Failure, Reason, SinkError};
use oncesink_sql::plan::{self, RecordPosition};

use super::findings::{self, Problem};
use super::preflight::IndexedOperations;
use super::script::{Form, Script};
use super::steps;
use crate::sink::{BatchChanges, TableChanges};
use crate::store::{Checkpoint, Tx};

/// The number of records that are first tried together.
const GROUP_RECORDS: usize = 16;
/// The number of records in one script.
const WINDOW_RECORDS: usize = 512;
/// Rejections are frequent if this many lie within one window.
const FREQUENT: usize = 8;
/// The violations that IGNORE turns from errors into warnings, and that are never warnings otherwise.
const PREDICTABLE: [Reason; 6] = [
    Reason::Unique,
    Reason::ForeignKey,
    Reason::Check,
    Reason::NullInNotNull,
    Reason::MissingField,
    Reason::OutOfRange,
];

/// Writes all records, or returns those that the server rejects. The transaction must be at the checkpoint.
pub(super) async fn write(
    tx: &mut Tx,
    batch: &Batch,
    by_record: &BatchChanges,
    checkpoint: &Checkpoint,
) -> Result<(), SinkError> {
    let mut search = Search { records: by_record.records().collect(), ..Search::default() };
    let count = search.records.len();
    let starts = (0..count).step_by(GROUP_RECORDS);
    search.pending = starts.map(|start| Group::new(start..count.min(start + GROUP_RECORDS))).collect();
    while !search.pending.is_empty() {
        if search.should_predict() && search.predict(tx).await? {
            search.predict(tx).await?;
        }
        search.advance(tx).await?;
    }
    if !search.bad.is_empty() {
        return Err(search.into_error(batch));
    }
    if !search.has_rolled_back {
        return Ok(());
    }
    // A transaction with a failed statement cannot commit, so repeat only what has succeeded.
    tx.restore(checkpoint).await?;
    let mut script = Script::new(tx.server(), IndexedOperations::new());
    for group in &search.written {
        search.add(&mut script, group, group.form)?;
    }
    script.run(tx).await?.into_result(batch)
}

/// Consecutive records that succeed or fail together.
struct Group {
    records: Range<usize>,
    /// The form is a trial if the group is a single record that is predicted to fail.
    form: Form,
}

impl Group {
    fn new(records: Range<usize>) -> Self {
        Self { records, form: Form::default() }
    }

    fn split(&self) -> impl DoubleEndedIterator<Item = Self> + use<> {
        self.records.clone().map(|record| Self::new(record..record + 1))
    }
}

/// What a script has shown about a group that it reached.
struct Outcome<'p> {
    /// The first problem of the group's statements.
    problem: Option<Problem<'p>>,
    /// Whether the script ended within the group.
    is_interrupted: bool,
}

#[derive(Default)]
struct Search<'p> {
    records: Vec<(RecordPosition, &'p [TableChanges])>,
    pending: VecDeque<Group>,
    written: Vec<Group>,
    /// The indexes of the rejected records in ascending order, with the reasons.
    bad: Vec<(usize, Problem<'p>)>,
    /// The SQLSTATE for the message of each predictable error that the server has raised.
    violations: HashMap<String, Option<String>>,
    /// The index of the first record that no prediction has covered.
    predicted_until: usize,
    /// The savepoint to which the next script must return first.
    undo: Option<usize>,
    has_rolled_back: bool,
}

impl<'p> Search<'p> {
    /// Runs the next groups, and settles them up to the first one with an unexpected outcome.
    async fn advance(&mut self, tx: &mut Tx) -> Result<(), Failure> {
        let (mut script, mut ends) = (self.new_script(tx), Vec::new());
        for (nth, group) in self.window().enumerate() {
            script.add_control(format!("SAVEPOINT oncesink_{nth}"));
            self.add(&mut script, group, group.form)?;
            if group.form.is_trial {
                script.add_control(format!("ROLLBACK TO oncesink_{nth}"));
            }
            ends.push(script.len());
        }
        for (nth, outcome) in run(tx, script, &ends).await?.into_iter().enumerate() {
            let Some(group) = self.pending.pop_front() else { break };
            if !self.settle(group, outcome.problem) || outcome.is_interrupted {
                (self.undo, self.has_rolled_back) = (Some(nth), true);
                break;
            }
        }
        Ok(())
    }

    /// Accepts a group, rejects it, or puts it back in another form. Returns whether the outcome was the
    /// expected one, so that the later groups have run in the right state.
    fn settle(&mut self, mut group: Group, problem: Option<Problem<'p>>) -> bool {
        let record = group.records.start;
        if group.form.is_trial {
            let Some(problem) = problem.and_then(|problem| self.proven(problem)) else {
                self.pending.push_front(Group::new(group.records));
                return false;
            };
            self.bad.push((record, problem));
            return true;
        }
        match problem {
            None => {
                self.written.push(group);
                return true;
            }
            Some(_) if group.records.len() > 1 => {
                group.split().rev().for_each(|one| self.pending.push_front(one))
            }
            Some(Problem::OtherRow(_)) => {
                group.form.looks_up_keys = true;
                self.pending.push_front(group);
            }
            Some(problem) => {
                if let Problem::Rejected(failure) = &problem
                    && failure.data.as_ref().is_some_and(|data| PREDICTABLE.contains(&data.reason))
                {
                    self.violations.insert(failure.message.clone(), failure.sql_state.clone());
                }
                self.bad.push((record, problem));
            }
        }
        false
    }

    /// Returns the problem of a trial if the record would also fail with it without IGNORE.
    fn proven(&self, problem: Problem<'p>) -> Option<Problem<'p>> {
        match problem {
            Problem::Warning(failure) => {
                let sql_state = self.violations.get(&failure.message)?.clone();
                Some(Problem::Rejected(Failure { sql_state, ..failure }))
            }
            Problem::MissingRow(..) => Some(problem),
            Problem::Rejected(_) | Problem::OtherRow(_) => None,
        }
    }

    fn should_predict(&self) -> bool {
        let next = self.next_record();
        let recent = self.bad.iter().rev().take_while(|(record, _)| record + WINDOW_RECORDS > next);
        let predictable = recent.filter(|(_, problem)| match problem {
            Problem::Rejected(failure) => self.violations.contains_key(&failure.message),
            _ => true,
        });
        next >= self.predicted_until && predictable.take(FREQUENT).count() == FREQUENT
    }

    /// Runs the next groups as a trial. It marks the single records that have a problem, and splits the other
    /// groups that have one. Returns whether it has split any.
    async fn predict(&mut self, tx: &mut Tx) -> Result<bool, Failure> {
        let (mut script, mut ends) = (self.new_script(tx), Vec::new());
        script.add_control("SAVEPOINT oncesink_0".to_owned());
        let mut until = 0;
        for group in self.window() {
            // A record that is predicted to fail has no effect on later ones.
            if !group.form.is_trial {
                self.add(&mut script, group, Form { is_trial: true, ..group.form })?;
            }
            ends.push(script.len());
            until = group.records.end;
        }
        (self.undo, self.predicted_until) = (Some(0), until);
        let outcomes = run(tx, script, &ends).await?;
        let tried: Vec<Group> = self.pending.drain(..outcomes.len()).collect();
        let mut has_split = false;
        for (mut group, outcome) in tried.into_iter().zip(outcomes).rev() {
            match outcome.problem {
                Some(_) if group.records.len() > 1 => {
                    group.split().rev().for_each(|one| self.pending.push_front(one));
                    has_split = true;
                    continue;
                }
                // An error has ended the trial. Predict the rest afterwards, unless IGNORE does not help.
                Some(Problem::Rejected(failure)) if !self.violations.contains_key(&failure.message) => {
                    self.predicted_until = group.records.end;
                }
                None | Some(Problem::Rejected(_)) => {}
                Some(Problem::OtherRow(_)) => group.form = Form { is_trial: true, looks_up_keys: true },
                Some(Problem::Warning(_) | Problem::MissingRow(..)) => group.form.is_trial = true,
            }
            self.pending.push_front(group);
        }
        Ok(has_split)
    }

    fn next_record(&self) -> usize {
        self.pending.front().map_or(self.records.len(), |group| group.records.start)
    }

    /// Returns the groups for the next script.
    fn window(&self) -> impl Iterator<Item = &Group> {
        let end = self.next_record() + WINDOW_RECORDS;
        self.pending.iter().take_while(move |group| group.records.start < end)
    }

    fn new_script(&mut self, tx: &Tx) -> Script<'p> {
        let mut script = Script::new(tx.server(), IndexedOperations::new());
        if let Some(nth) = self.undo.take() {
            script.add_control(format!("ROLLBACK TO oncesink_{nth}"));
        }
        script
    }

    fn add(&self, script: &mut Script<'p>, group: &Group, form: Form) -> Result<(), Failure> {
        let changes = self.records[group.records.clone()].iter().flat_map(|(_, changes)| *changes);
        script.add_steps(&steps::from_changes(changes), form)
    }

    fn into_error(self, batch: &Batch) -> SinkError {
        let (mut rejected, mut missing) = (Vec::new(), BTreeMap::new());
        for (record, problem) in self.bad {
            let position = self.records[record].0;
            match problem {
                Problem::MissingRow(work, _) => {
                    missing.entry(work.target).or_insert((work, Vec::new())).1.push(position);
                }
                Problem::Rejected(failure) | Problem::OtherRow(failure) | Problem::Warning(failure) => {
                    rejected.push((position, failure));
                }
            }
        }
        let mut bad = plan::rejected_records(batch, rejected);
        bad.extend(missing.values().flat_map(|(work, records)| findings::missing_rows(batch, work, records)));
        bad.sort_by_key(|bad| bad.offset);
        SinkError::Bad(bad)
    }
}

/// Runs a script in which the statements of each group end at the positions in `ends`.
async fn run<'p>(tx: &mut Tx, script: Script<'p>, ends: &[usize]) -> Result<Vec<Outcome<'p>>, Failure> {
    let findings = script.run(tx).await?;
    let group_of = |statement: usize| ends.partition_point(|end| *end <= statement);
    let interrupted = group_of(findings.succeeded);
    let reached = 0..ends.len().min(interrupted + 1);
    let mut outcomes: Vec<_> =
        reached.map(|nth| Outcome { problem: None, is_interrupted: nth == interrupted }).collect();
    for (statement, problem) in findings.problems {
        outcomes[group_of(statement)].problem.get_or_insert(problem);
    }
    Ok(outcomes)
}
