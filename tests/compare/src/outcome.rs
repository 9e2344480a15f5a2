//! The results and the costs of one run.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::database::Table;

/// Something that a run has used.
#[derive(Clone)]
pub(crate) struct Cost {
    pub(crate) amount: u64,
    /// An increase up to this amount is within the variation between runs.
    pub(crate) noise: u64,
}

/// Something that must hold in every run, such as an equal replica.
#[derive(Clone)]
pub(crate) struct Check {
    pub(crate) has_passed: bool,
    /// A few words for the table.
    pub(crate) summary: String,
    pub(crate) details: Vec<String>,
}

/// What a run did, and what it cost.
#[derive(Clone, Default)]
pub(crate) struct Outcome {
    /// The exit code of each command.
    pub(crate) exits: BTreeMap<String, String>,
    /// How the process failed to write all records.
    pub(crate) stall: Option<String>,
    pub(crate) tables: BTreeMap<String, Table>,
    pub(crate) costs: BTreeMap<String, Cost>,
    /// What must hold for the database's other users.
    pub(crate) checks: BTreeMap<String, Check>,
    /// The time from the first commit of the backlog to its last.
    pub(crate) writing_time: Duration,
}

impl Outcome {
    pub(crate) fn add_cost(&mut self, name: &str, amount: u64, noise: u64) {
        self.costs.insert(name.to_owned(), Cost { amount, noise });
    }

    /// Combines this with a repetition of the run. The lower costs count, and so does every failed check.
    pub(crate) fn combine(&mut self, other: &Self) {
        let failed = other.checks.iter().filter(|(_, check)| !check.has_passed);
        self.checks.extend(failed.map(|(name, check)| (name.clone(), check.clone())));

        self.writing_time = self.writing_time.min(other.writing_time);
        for (name, cost) in &mut self.costs {
            cost.amount = other.costs.get(name).map_or(cost.amount, |other| other.amount.min(cost.amount));
        }
    }
}
