//! Generates changes to random rows of a large table.
//!
//! Invariant: a run changes a row at most once, so the command cannot save work by merging records.

use std::collections::HashSet;

use oncesink_test_support::SeededRandom;

use super::Workload;

/// The table has the rows of each day of 2026, with IDs that begin at 1 and ascend with the days.
pub(super) const DAYS: u64 = 365;

/// The command's default for `batch.rows`.
const BATCH_ROWS: usize = 10_000;

/// These are as long as the original status, so that a change does not split the page of its row.
const STATUSES: [&str; 4] = ["due", "out", "ret", "end"];

/// The fields that the records have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fields {
    All,
    AllButUpdatedAt,
    KeyAndTwo,
}

impl Fields {
    pub(super) fn names(self) -> &'static [&'static str] {
        const NAMES: &[&str] = &["id", "created_at", "status", "amount", "note", "updated_at"];
        match self {
            Self::All => NAMES,
            Self::AllButUpdatedAt => &NAMES[..5],
            Self::KeyAndTwo => &NAMES[..4],
        }
    }
}

/// The new values of one row. Both of its times are the start of its day.
pub(super) struct Change {
    pub(super) id: i64,
    /// The number of days since 1 January.
    pub(super) day: i32,
    pub(super) status: &'static str,
    pub(super) amount: i32,
    pub(super) note: String,
    /// Whether the row is deleted instead.
    pub(super) is_delete: bool,
}

impl Change {
    /// Returns the day as `YYYY-MM-DD`.
    pub(super) fn date(&self) -> String {
        const MONTH_STARTS: [i32; 12] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];
        let month = MONTH_STARTS.partition_point(|start| *start <= self.day);
        format!("2026-{month:02}-{:02}", self.day - MONTH_STARTS[month - 1] + 1)
    }

    fn to_json(&self, fields: Fields) -> String {
        if self.is_delete {
            return "null".to_owned();
        }

        let time = format!("\"{}T00:00:00Z\"", self.date());
        let values = [
            self.id.to_string(),
            time.clone(),
            format!("{:?}", self.status),
            self.amount.to_string(),
            format!("{:?}", self.note),
            time,
        ];

        let members = fields.names().iter().zip(values).map(|(name, value)| format!("{name:?}:{value}"));
        format!("{{{}}}", Vec::from_iter(members).join(","))
    }
}

/// The changes of one run, in random order.
pub(super) struct Changes {
    pub(super) fields: Fields,
    changes: Vec<Change>,
}

impl Changes {
    pub(super) fn random(
        random: &mut SeededRandom,
        rows_per_day: u64,
        count: u64,
        workload: &Workload,
    ) -> Self {
        let mut seen = HashSet::new();
        let mut changes = Vec::new();

        while (changes.len() as u64) < count {
            let row = random.within(0..DAYS * rows_per_day);
            if seen.insert(row) {
                changes.push(Change {
                    id: row as i64 + 1,
                    day: (row / rows_per_day) as i32,
                    status: random.choose(&STATUSES),
                    amount: random.within(0..1000) as i32,
                    note: format!("{:016x}{:016x}", random.number(), random.number()),
                    is_delete: random.within(0..100) < workload.deleted_percent,
                });
            }
        }
        Self { fields: workload.fields, changes }
    }

    /// Returns the ID and the value of each record.
    pub(super) fn to_records(&self) -> Vec<(i64, String)> {
        self.changes.iter().map(|change| (change.id, change.to_json(self.fields))).collect()
    }

    /// Updates the IDs of the rows that are missing from the table.
    pub(super) fn track_deleted(&self, deleted: &mut HashSet<i64>) {
        for change in &self.changes {
            if change.is_delete {
                deleted.insert(change.id);
            } else {
                deleted.remove(&change.id);
            }
        }
    }

    /// Divides the changes into batches, and sorts each by key so that it visits each page only once.
    pub(super) fn sorted_batches(&self) -> impl Iterator<Item = Vec<&Change>> {
        self.changes.chunks(BATCH_ROWS).map(|batch| {
            let mut batch = Vec::from_iter(batch);
            batch.sort_by_key(|change| change.id);
            batch
        })
    }

    /// Returns the IDs of the changed rows, separated by commas.
    pub(super) fn id_list(&self) -> String {
        Vec::from_iter(self.changes.iter().map(|change| change.id.to_string())).join(",")
    }

    pub(super) fn total_amount(&self) -> u64 {
        self.changes.iter().filter(|change| !change.is_delete).map(|change| change.amount as u64).sum()
    }
}
