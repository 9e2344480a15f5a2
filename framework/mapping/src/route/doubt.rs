//! [`Doubt`], which makes a record bad although its rows can be built.
//!
//! Such a record may be valid, and needs a [`Decision`]. `on_bad_record = "skip"` therefore
//! does not drop it. A record that also has a definite fault must still be skipped, so a doubt is only noted
//! while the record is read, and is reported if the record has no other error. An error that
//! the doubt [has caused](causes) keeps its reason, and names the decision.

use std::cell::RefCell;
use std::collections::HashMap;

use oncesink_engine::BadRecord;
use oncesink_engine::internal::{Decision, names};

/// The number of different doubts that are kept for a record, which can have any number of rows.
const DOUBTS_MAX: usize = 100;

/// The doubts about the current record, in the order in which they were noted.
#[derive(Default)]
pub(crate) struct Doubt {
    noted: RefCell<Vec<BadRecord>>,
    /// The lists that the messages about earlier records had, if one answer is to cover all records.
    earlier: Option<RefCell<HashMap<ListName, Vec<String>>>>,
}

/// Identifies a list in a message by its subject and the index of its table mapping.
type ListName = (&'static str, usize);

impl Doubt {
    /// Returns doubts whose messages also cover the records that were read before.
    pub(crate) fn cumulative() -> Self {
        Self { earlier: Some(RefCell::default()), ..Self::default() }
    }

    /// Returns the members of a list for a message. If the doubts are cumulative, those that the list had for
    /// earlier records come first.
    pub(super) fn with_earlier(&self, name: ListName, members: Vec<String>) -> Vec<String> {
        let Some(earlier) = &self.earlier else { return members };
        let mut earlier = earlier.borrow_mut();
        let all = earlier.entry(name).or_default();

        for member in members {
            if all.len() < names::COLLECTED_MAX && !all.contains(&member) {
                all.push(member);
            }
        }
        all.clone()
    }

    /// Notes a doubt, unless an earlier row has caused the same one.
    #[cold]
    pub(crate) fn note(&self, describe: impl FnOnce() -> BadRecord) {
        if self.has_room() {
            self.add(describe());
        }
    }

    fn has_room(&self) -> bool {
        self.noted.borrow().len() < DOUBTS_MAX
    }

    fn add(&self, doubt: BadRecord) {
        let mut doubts = self.noted.borrow_mut();
        if doubts.iter().all(|known| (&known.table, &known.message) != (&doubt.table, &doubt.message)) {
            doubts.push(doubt);
        }
    }

    /// Returns the doubt that has [caused](causes) an error.
    pub(crate) fn cause_of(&self, error: &BadRecord) -> Option<BadRecord> {
        self.noted.borrow().iter().find(|doubt| causes(doubt, error)).cloned()
    }

    /// Removes all doubts, and returns the first one.
    #[inline]
    pub(crate) fn take(&mut self) -> Option<Box<BadRecord>> {
        if self.noted.get_mut().is_empty() { None } else { self.take_all().into_iter().next().map(Box::new) }
    }

    #[cold]
    pub(crate) fn take_all(&mut self) -> Vec<BadRecord> {
        self.noted.take()
    }
}

/// Returns whether an error may be a mere consequence of the decision that a doubt asks for.
pub(crate) fn causes(doubt: &BadRecord, error: &BadRecord) -> bool {
    match doubt.decision {
        Some(Decision::CsvHeader) => true,
        // These decide which field a column gets.
        Some(Decision::HiddenValue | Decision::FlattenedName) => {
            (&doubt.table, &doubt.column) == (&error.table, &error.column)
        }
        _ => false,
    }
}
