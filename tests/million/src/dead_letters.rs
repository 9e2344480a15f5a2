//! Checks the table of dead letters: which orders it contains, how often, and with which reasons.

use std::fmt;

use crate::contender::Contender;
use crate::orders::Fault;

/// A summary of the command's dead letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeadLetters {
    count: i64,
    missing: i64,
    duplicates: i64,
    /// Descriptions of any other problems.
    broken: Vec<String>,
}

impl DeadLetters {
    /// Reads the table.
    pub(crate) async fn read(contender: &Contender) -> Self {
        let orders = contender.orders;
        // An order is identified by its content, and not by the offset of its record.
        let sql = contender.dialect().dead_letters.replace("@bad", &orders.is_bad());
        let found = contender.database.table(&sql).await;
        let [count, attempts, distinct, good, seen_invalid, seen_violations] =
            found.first().copied().expect("a row of counts");
        let [invalid, violations] =
            [Fault::InvalidAmount, Fault::ViolatesCheck].map(|fault| orders.total_of(fault));

        let mut broken = Vec::new();
        let mut check_count = |what: &str, seen: i64, expected: i64| {
            if seen != expected {
                broken.push(format!("{seen} dead letters {what}, instead of {expected}"));
            }
        };
        check_count("of good orders", good, 0);
        check_count("with an invalid amount", seen_invalid, invalid);
        check_count("with a check violation", seen_violations, violations);

        let missing = invalid + violations - distinct;
        let duplicates = attempts - distinct - good;
        Self { count, missing, duplicates, broken }
    }

    /// Returns the failures, given that each bad order must be a dead letter exactly once.
    pub(crate) fn faults(&self) -> Vec<String> {
        let mut faults = self.broken.clone();
        if (self.missing, self.duplicates) != (0, 0) {
            faults.push(self.to_string());
        }
        faults
    }
}

impl fmt::Display for DeadLetters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, missing {}, doubled {}", self.count, self.missing, self.duplicates)
    }
}
