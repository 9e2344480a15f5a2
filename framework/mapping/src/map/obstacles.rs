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
        let objects = self.table.objects().iter().filter_map(move |object| match object {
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
            TableObject::WastedSequence { column, fix }
                if matches!(self.mode, Mode::Upsert | Mode::InsertIgnore) && !self.key.is_empty() =>
            {
                Some(warning(format!(
                    "a record whose row exists uses up a number of the sequence of column {column}, which can run \
                     out. Run: {fix}"
                )))
            }
            _ => None,
        });
        objects.chain(self.bypassed_triggers().into_iter().map(warning))
    }

    /// Returns a message for each trigger that some upserts do not fire.
    fn bypassed_triggers(&self) -> Vec<String> {
        let behaviour = self.table.behaviour();
        let Some(triggers) = &behaviour.insert_triggers else { return Vec::new() };
        // A copy has its own warning for every trigger.
        if self.mode != Mode::Upsert || self.section.is_copy() {
            return Vec::new();
        }

        let name = |column: &usize| self.table.columns()[*column].name.as_str();
        let omitted = triggers.needed_columns.iter().filter(|column| !self.key.contains(column));
        let added =
            self.merge.accumulated_columns().filter(|column| behaviour.checked_columns.contains(column));
        let cases =
            [("omits", Vec::from_iter(omitted.map(name))), ("adds to", Vec::from_iter(added.map(name)))];
        let cases = cases.iter().filter(|(_, columns)| !columns.is_empty());
        let cases =
            Vec::from_iter(cases.map(|(action, columns)| format!("{action} {}", columns.join(" or "))));
        if cases.is_empty() {
            return Vec::new();
        }

        let message = |trigger| {
            format!(
                "the BEFORE INSERT trigger {trigger} does not run if the row exists and the record {}. If the \
                 trigger validates or changes values, make it run before UPDATE too",
                cases.join(", or ")
            )
        };
        triggers.insert_only.iter().map(message).collect()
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
