//! The events of one look, and how many the next one asks for.
//!
//! Pure. Invariant: a page is a beginning of what the database answered, never empty where that had a row.

use super::Event;
use super::ledger::Entry;

/// What the names of a page may take in the ledger: below Kafka's default limit for a record.
pub(super) const NAMES_MAX: usize = 900_000;

/// Events in the order of their positions.
#[derive(Debug)]
pub struct Page {
    pub(super) events: Vec<Event>,
    rows: usize,
    bytes: usize,
    /// Rows, their bytes and those of their names, with the rows that had no room.
    seen: (usize, usize, usize),
}

impl Page {
    pub(super) fn new(rows: usize, bytes: u64) -> Self {
        Self {
            events: Vec::new(),
            rows,
            bytes: usize::try_from(bytes).unwrap_or(usize::MAX),
            seen: (0, 0, 0),
        }
    }

    /// How many rows to ask for.
    pub fn limit(&self) -> usize {
        self.rows
    }

    /// Takes the next row, if there is room.
    pub fn push(&mut self, event: Event) {
        let (rows, bytes, names) = &mut self.seen;
        *rows += 1;
        *bytes += event.size();
        *names += Entry::of(&event, None).size();
        if *rows == 1 || (*bytes <= self.bytes && *names <= NAMES_MAX) {
            self.events.push(event);
        }
    }

    /// The rows are far larger than those before. The rest of the answer is not worth reading, and its connection will be closed.
    pub fn overflows(&self) -> bool {
        self.seen.1 / 2 > self.bytes && self.seen.0 < self.rows
    }

    /// Whether more may be waiting.
    pub(super) fn is_full(&self) -> bool {
        self.seen.0 == self.rows || self.seen.0 > self.events.len()
    }

    /// The limit behind this page: twice its own, as far as rows of this size have room.
    pub(super) fn next_limit(&self, most: usize) -> usize {
        let (rows, bytes, names) = self.seen;
        let room = |room: usize, taken| room.saturating_mul(rows).checked_div(taken).unwrap_or(most);
        (self.rows * 2).min(room(self.bytes, bytes)).min(room(NAMES_MAX, names)).clamp(1, most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(sizes: &[usize]) -> Page {
        let mut page = Page::new(10, 100);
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
    fn an_event_larger_than_a_page_goes_alone() {
        let page = page(&[500]);
        assert_eq!((page.events.len(), page.overflows(), page.next_limit(50)), (1, true, 1));
    }
}
