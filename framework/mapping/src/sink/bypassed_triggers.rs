//! Warns about updates that bypass BEFORE INSERT triggers, where the start of a sink could not foresee them.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use super::changes::TableChanges;
use super::steps::{Operation, Step};
use crate::dialect::mode::Mode;
use crate::table::column::Table;

impl<T: Table> Step<'_, T> {
    /// Warns if this step has partial records for a table whose triggers our account cannot see.
    pub fn warn_about_hidden_triggers(&self) {
        if !self.table_changes.table.behaviour().has_hidden_triggers {
            return;
        }

        // A soft delete is an update that does not need its row.
        let has_partial_record = match self.operation {
            Operation::Update => self.rows.iter().any(|row| !row.sources.is_empty()),
            operation => operation == Operation::UpdateOrInsert,
        };
        if has_partial_record {
            self.table_changes.warn_about_bypassed_triggers();
        }
    }
}

impl<T: Table> TableChanges<T> {
    /// Warns about the triggers that an update in place of an upsert does not fire.
    pub(super) fn warn_about_bypassed_triggers(&self) {
        let (Mode::Upsert, Some(triggers)) = (self.mode, &self.table.behaviour().insert_triggers) else {
            return;
        };

        let table = self.table.display();
        for trigger in &triggers.insert_only {
            warn_once(format!(
                "table {table}: the BEFORE INSERT trigger {trigger} does not run for some records, which are valid \
                 only as updates of their rows. If the trigger changes values, make it run before UPDATE too"
            ));
        }
        if self.table.behaviour().has_hidden_triggers {
            warn_once(format!(
                "table {table}: some records omit required columns, so they update their rows without firing \
                 BEFORE INSERT triggers. The account cannot see whether the table has any. To have that checked, \
                 grant it the TRIGGER privilege"
            ));
        }
    }
}

/// The description of a table cannot remember a warning, because it is read again after every rejection.
fn warn_once(message: String) {
    static WARNED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let is_new = WARNED.lock().unwrap_or_else(PoisonError::into_inner).insert(message.clone());
    if is_new {
        tracing::warn!("{message}");
    }
}
