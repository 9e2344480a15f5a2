//! Tracks the floor: the position up to which the outbox is empty and will stay empty.
//!
//! While any session holds an old snapshot, the database keeps deleted rows, and a scan from the beginning
//! has to skip all of them. The last published position cannot serve as the floor, because positions are not
//! assigned in commit order. A position that was seen becomes *settled* once every transaction that was
//! writing after it was seen has ended. The floor rises to it when a later scan finds no row below it.
//!
//! This module does no I/O.

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ScanFloor {
    pub(super) at: i64,
    settled: i64,
    highest: i64,
    /// A position that is not settled yet, and the transactions that may still commit a row below it.
    note: Option<(i64, Vec<String>)>,
}

impl Default for ScanFloor {
    fn default() -> Self {
        Self { at: i64::MIN, settled: i64::MIN, highest: i64::MIN, note: None }
    }
}

impl ScanFloor {
    /// Returns whether a list of the open transactions could raise the floor.
    pub(super) fn lags(&self) -> bool {
        self.settled < self.highest
    }

    /// Records the transactions that are writing now. The next scan must begin after this list was read.
    pub(super) fn writers(&mut self, now: Vec<String>) {
        if let Some((position, _)) = self.note.take_if(|(_, then)| !then.iter().any(|one| now.contains(one)))
        {
            self.settled = position;
        }
        self.note.get_or_insert((self.highest, now));
    }

    /// Records the first and last position that a scan found, if it found any rows.
    pub(super) fn record_scan(&mut self, found: Option<(i64, i64)>) {
        self.at = self.settled;
        if let Some((first, last)) = found {
            self.at = self.at.min(first.saturating_sub(1));
            self.highest = self.highest.max(last);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scan_floor_never_passes_an_open_transaction_or_an_unpublished_row() {
        let mut floor = ScanFloor::default();
        let mut step = |writers: &[&str], found| {
            floor.writers(writers.iter().map(ToString::to_string).collect());
            floor.record_scan(found);
            floor.at
        };
        assert_eq!(step(&[], Some((6, 9))), i64::MIN);
        assert_eq!(step(&["late"], None), i64::MIN);
        assert_eq!(step(&["late", "new"], Some((11, 12))), i64::MIN);
        assert_eq!(step(&["new"], Some((5, 5))), 4);
        assert_eq!(step(&["new"], None), 9);
        assert_eq!(step(&[], None), 12);
    }
}
