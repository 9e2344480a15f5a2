//! Counts the rows at the end of the demo, formats the result table and decides whether the demo succeeded.

use serde::Serialize;

use super::orders;
use super::schedule::{INSIDE_MIN, KILLS_MIN, KillCounts, KillSchedule};
use crate::output::grouped;

/// The rows of one database, compared with the orders in the topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct RowTally {
    pub(super) rows: i64,
    /// The number of orders that have no row.
    pub(super) missing: i64,
    /// The number of surplus rows: repeated rows of an order, and rows that belong to no order.
    pub(super) duplicates: i64,
}

impl RowTally {
    /// Counts the ids in the rows themselves, so that the result does not depend on what a consumer reports.
    pub(super) fn from_ids(ids: &[String], orders: i64) -> Self {
        let mut seen = vec![false; usize::try_from(orders).unwrap_or(0)];
        let mut first = 0;
        for id in ids {
            let number = orders::number(id).and_then(|number| usize::try_from(number).ok());
            if let Some(seen) = number.and_then(|number| seen.get_mut(number))
                && !std::mem::replace(seen, true)
            {
                first += 1;
            }
        }
        let rows = i64::try_from(ids.len()).unwrap_or(i64::MAX);
        Self { rows, missing: orders - first, duplicates: rows - first }
    }
}

/// The row counts and kill counts of both consumers at the end of the demo.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct DemoResult {
    pub(super) orders: i64,
    #[serde(rename = "oncesink")]
    pub(super) once_rows: RowTally,
    #[serde(rename = "naive")]
    pub(super) naive_rows: RowTally,
    #[serde(rename = "oncesink_kills")]
    pub(super) once: KillCounts,
    #[serde(rename = "naive_kills")]
    pub(super) naive: KillCounts,
}

impl DemoResult {
    /// Formats the row counts as a text table.
    pub(super) fn table(&self) -> String {
        let line = |name: &str, count: &RowTally| {
            let [rows, missing, duplicates] = [count.rows, count.missing, count.duplicates].map(grouped);
            format!("{name:<8}{rows:>10}{missing:>10}{duplicates:>12}")
        };
        let note = match self.naive_rows.duplicates {
            0 => "",
            _ => "  <- an ordinary consumer",
        };
        format!(
            "{:<8}{:>10}{:>10}{:>12}\n{}\n{}{note}\n",
            "",
            "rows",
            "missing",
            "duplicates",
            line("oncesink", &self.once_rows),
            line("naive", &self.naive_rows),
        )
    }

    /// Checks that the run demonstrates the exactly-once guarantee.
    ///
    /// # Errors
    /// Returns a message if oncesink lost or duplicated a row, or if the run was too gentle to prove
    /// anything.
    pub(super) fn validate(&self, schedule: &KillSchedule) -> Result<(), String> {
        let RowTally { missing, duplicates, .. } = self.once_rows;
        if missing != 0 || duplicates != 0 {
            return Err(format!(
                "oncesink lost {missing} rows and duplicated {duplicates}. Please report this bug and \
                 attach demo.log"
            ));
        }
        if self.naive_rows.duplicates == 0 {
            return Err(
                "the naive consumer wrote no duplicates, so this run proves nothing. Run the demo again"
                    .into(),
            );
        }
        let KillCounts { kills, inside } = self.once;
        let planned = schedule.kills.max(KILLS_MIN);
        if kills < planned || inside < INSIDE_MIN {
            return Err(format!(
                "only {kills} kills, {inside} of them inside a transaction, so this run proves little. \
                 Run the demo again"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(numbers: impl IntoIterator<Item = i64>) -> Vec<String> {
        numbers.into_iter().map(orders::id).collect()
    }

    fn outcome() -> DemoResult {
        let count = |rows, missing, duplicates| RowTally { rows, missing, duplicates };
        DemoResult {
            orders: 60_000,
            once_rows: count(60_000, 0, 0),
            naive_rows: count(63_118, 0, 3_118),
            once: KillCounts { kills: 9, inside: 7 },
            naive: KillCounts { kills: 9, inside: 3 },
        }
    }

    #[test]
    fn missing_and_duplicate_rows_do_not_cancel_out() {
        assert_eq!(RowTally::from_ids(&ids(0..10), 10), RowTally { rows: 10, missing: 0, duplicates: 0 });
        assert_eq!(
            RowTally::from_ids(&ids((0..9).chain([4])), 10),
            RowTally { rows: 10, missing: 1, duplicates: 1 }
        );
        assert_eq!(RowTally::from_ids(&ids([3, 3, 3]), 10), RowTally { rows: 3, missing: 9, duplicates: 2 });
        assert_eq!(
            RowTally::from_ids(&ids(0..11), 10),
            RowTally { rows: 11, missing: 0, duplicates: 1 },
            "a row that belongs to no order is surplus"
        );
        assert_eq!(RowTally::from_ids(&["x".into()], 1), RowTally { rows: 1, missing: 1, duplicates: 1 });
    }

    #[test]
    fn result_table_is_formatted() {
        assert_eq!(
            outcome().table(),
            "              rows   missing  duplicates\n\
             oncesink    60,000         0           0\n\
             naive       63,118         0       3,118  <- an ordinary consumer\n"
        );
    }

    #[test]
    fn demo_fails_if_rows_are_wrong_or_the_kills_prove_nothing() {
        let schedule = KillSchedule::new(60_000, 9);
        let verdict = |change: fn(&mut DemoResult)| {
            let mut outcome = outcome();
            change(&mut outcome);
            outcome.validate(&schedule)
        };
        assert_eq!(verdict(|_| ()), Ok(()));
        for (change, expected) in [
            ((|o| o.once_rows.missing = 1) as fn(&mut DemoResult), "lost 1"),
            (|o| o.once_rows.duplicates = 1, "duplicated 1"),
            (|o| o.naive_rows.duplicates = 0, "no duplicate"),
            (|o| o.once.kills = 8, "only 8 kills"),
            (|o| o.once.inside = 1, "1 of them inside"),
        ] {
            assert!(verdict(change).unwrap_err().contains(expected), "{expected}");
        }
    }
}
