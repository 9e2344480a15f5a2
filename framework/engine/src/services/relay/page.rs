//! The events that one scan of the outbox returns, and the size of the next scan.
//!
//! Invariant: a page is a prefix of the query's result, and is never empty if the result had a row. This
//! module does no I/O.

use super::Event;
use super::ledger::LedgerEntry;

/// The maximum size of a page's entries in the ledger. It is below Kafka's default limit for a record.
pub(super) const ENTRIES_BYTES_MAX: usize = 900_000;

/// The events from one scan of an outbox, in order of position and limited in rows and bytes.
#[derive(Debug)]
pub struct EventPage {
    pub(super) events: Vec<Event>,
    rows: usize,
    bytes: usize,
    /// The number of rows offered, their bytes, and the bytes of their ledger entries. Rows that did not fit
    /// count too.
    seen: (usize, usize, usize),
}

impl EventPage {
    pub(super) fn new(rows: usize, bytes: u64) -> Self {
        Self {
            events: Vec::new(),
            rows,
            bytes: usize::try_from(bytes).unwrap_or(usize::MAX),
            seen: (0, 0, 0),
        }
    }

    /// Returns how many rows the query should request.
    pub fn limit(&self) -> usize {
        self.rows
    }

    /// Adds the next row if it fits.
    pub fn push(&mut self, event: Event) {
        let (rows, bytes, names) = &mut self.seen;
        *rows += 1;
        *bytes += event.size();
        *names += LedgerEntry::of(&event, None).size();
        if *rows == 1 || (*bytes <= self.bytes && *names <= ENTRIES_BYTES_MAX) {
            self.events.push(event);
        }
    }

    /// Returns whether the rows are far larger than expected. The caller should stop reading the result, and
    /// its connection will be closed.
    pub fn overflows(&self) -> bool {
        self.seen.1 / 2 > self.bytes && self.seen.0 < self.rows
    }

    /// Returns whether more rows may be waiting.
    pub(super) fn is_full(&self) -> bool {
        self.seen.0 == self.rows || self.seen.0 > self.events.len()
    }

    /// Returns the row limit for the next page. It doubles, as far as rows of this size fit.
    pub(super) fn next_limit(&self, most: usize) -> usize {
        let (rows, bytes, names) = self.seen;
        let room = |room: usize, taken| room.saturating_mul(rows).checked_div(taken).unwrap_or(most);
        (self.rows * 2).min(room(self.bytes, bytes)).min(room(ENTRIES_BYTES_MAX, names)).clamp(1, most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(sizes: &[usize]) -> EventPage {
        let mut page = EventPage::new(10, 100);
        sizes.iter().for_each(|size| page.push(Event { payload: Some(vec![0; *size]), ..Event::default() }));
        page
    }

    #[test]
    fn a_small_event_does_not_overtake_one_that_had_no_room() {
        let page = page(&[60, 60, 1]);
        assert_eq!(
            (page.events.len(), page.is_full(), page.overflows(), page.next_limit(50)),
            (1, true, false, 2)
        );
    }

    #[test]
    fn oversized_event_gets_its_own_page() {
        let page = page(&[500]);
        assert_eq!((page.events.len(), page.overflows(), page.next_limit(50)), (1, true, 1));
    }
}
