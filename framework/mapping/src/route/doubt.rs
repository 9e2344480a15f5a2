//! [`Doubt`], which makes a record bad although its rows can be built.
//!
//! Such a record may be valid, and needs a [`Decision`]. `on_bad_record = "skip"` therefore
//! does not drop it. A record that also has a definite fault must still be skipped, so a doubt is only noted
//! while the record is read, and is reported if the record has no other error.

use std::cell::OnceCell;

use oncesink_engine::BadRecord;
use oncesink_engine::internal::Decision;

use super::step::RowStep;
use crate::table::column::Table;

/// The first doubt about the current record.
#[derive(Default)]
pub(crate) struct Doubt(OnceCell<Box<BadRecord>>);

impl Doubt {
    /// Notes a doubt, unless there is one already.
    #[cold]
    pub(crate) fn note(&self, describe: impl FnOnce() -> BadRecord) {
        self.0.get_or_init(|| Box::new(describe()));
    }

    #[inline]
    pub(crate) fn take(&mut self) -> Option<Box<BadRecord>> {
        self.0.take()
    }
}

impl<T: Table> RowStep<'_, '_, T> {
    /// Notes a doubt about the record. `why` gives the cause and the answers.
    #[cold]
    pub(super) fn doubt(&self, decision: Decision, why: &str) {
        let mapping = self.mapping;
        self.input.doubt.note(|| {
            mapping.undecided(
                self.input.record,
                decision,
                format!("{}: {why}", mapping.table.display()),
                None,
            )
        });
    }

    /// Notes that the value for a column is ambiguous. `why` gives the cause and the answers.
    #[cold]
    pub(crate) fn doubt_column(&self, decision: Decision, column: usize, why: impl FnOnce() -> String) {
        let mapping = self.mapping;
        self.input.doubt.note(|| {
            let name = &mapping.table.columns()[column].name;
            let message = match mapping.is_statement() {
                true => format!("parameter :{name}: {}", why()),
                false if mapping.is_selection() => format!("{}: {name}: {}", mapping.table.display(), why()),
                false => format!("column {}.{name}: {}", mapping.table.display(), why()),
            };
            mapping.undecided(self.input.record, decision, message, Some(column))
        });
    }
}
