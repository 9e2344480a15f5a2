//! Reports the policies, types and triggers of a table that do not fit the commands of a mapping.
//!
//! Invariant: none of them prevents a start, because the sink may still be able to write other records.

use oncesink_engine::internal::tables::TableWarning;

use super::mapping::Mapping;
use crate::table::column::Table;
use crate::table::mode::Mode;
use crate::table::object::{SqlCommand, TableObject};

impl<T: Table> Mapping<T> {
    pub(crate) fn obstacles(&self) -> impl Iterator<Item = TableWarning> {
        let warning = |message| TableWarning::new(&self.table.display(), message, false);
        self.table.objects().iter().filter_map(move |object| match object {
            TableObject::MissingPolicy { command, role, fix } if self.runs(*command) => {
                let effect = match command {
                    SqlCommand::Select => "cannot find any row",
                    SqlCommand::Insert => "cannot insert any row",
                    SqlCommand::Update => "cannot update any row",
                    SqlCommand::Delete => "would delete nothing, and get no error",
                };
                let message = format!(
                    "row-level security is enabled, and role {role} has no {} policy, so the sink {effect}. This \
                     policy allows all rows. Run: {fix}",
                    command.keyword()
                );
                Some(warning(message).failing_check())
            }
            TableObject::UnusableType { column, fix } => Some(warning(format!(
                "the type of column {column} is in a schema that the role may not use, so a record with a value \
                 for it blocks its partition. Run: {fix}"
            ))),
            // A copy has its own warning for every trigger.
            TableObject::InsertOnlyTrigger { name } if self.mode == Mode::Upsert && !self.section.is_copy() => {
                Some(warning(format!(
                    "the BEFORE INSERT trigger {name} does not run when an upsert updates an existing row. If it \
                     validates or changes the values of records, add a BEFORE UPDATE trigger that does the same"
                )))
            }
            _ => None,
        })
    }

    /// Returns whether the policies for a command apply to the statements of this mapping.
    fn runs(&self, command: SqlCommand) -> bool {
        match command {
            SqlCommand::Select => {
                !self.key.is_empty() && (self.mode != Mode::Insert || self.section.deletes())
            }
            SqlCommand::Insert => self.mode != Mode::Update,
            SqlCommand::Update => self.mode.folds(),
            SqlCommand::Delete => self.section.deletes(),
        }
    }
}
