//! Reports the policies, types and triggers of a table that do not fit the commands of a mapping.
//!
//! Invariant: only a missing policy prevents a start, because the sink would lose changes without an error.
//! With any other obstacle, it may still be able to write other records.

use oncesink_engine::{Diagnostic, Failure};

use super::mapping::Mapping;
use crate::dialect::command::SqlCommand;
use crate::dialect::mode::Mode;
use crate::table::object::{TableObject, require_policies};

impl Mapping {
    /// Fails if row-level security allows no row for a command that the mapping can run.
    pub(crate) fn require_policies(&self) -> Result<(), Failure> {
        let is_needed = |command| !self.section.is_read_only() && self.runs(command);
        require_policies(&self.table.display(), self.table.objects(), is_needed)
    }

    pub(crate) fn obstacles(&self) -> impl Iterator<Item = Diagnostic> {
        let warning = |message| self.table_warning("obstacle", message);
        let objects = self.table.objects().iter().filter_map(move |object| match object {
            TableObject::UnusableType { column, fix } => Some(warning(format!(
                "the type of column {column} is in a schema that the role may not use, so a record with a value \
                 for it blocks its partition. Run: {fix}"
            ))),
            TableObject::CommittingProcedure { name, statement } => Some(warning(format!(
                "procedure {name} contains {statement}, which ends the sink's transaction. If that statement runs, \
                 the partition stops, and its rows may need a repair. Remove it, or call a copy of the procedure \
                 without it"
            ))),
            TableObject::WastedSequence { column, fix }
                if self.has_natural_key(column) =>
            {
                Some(warning(format!(
                    "a record whose row exists uses up a number of the sequence of column {column}, which can run \
                     out. Run: {fix}"
                )))
            }
            TableObject::UnusableSequence { column, fix } if self.mode == Mode::Upsert && self.has_natural_key(column) => {
                Some(warning(format!(
                    "the role may not use the sequence of column {column}, so each row needs a statement of its \
                     own. That is slower, and fires statement triggers for every row. Run: {fix}"
                )))
            }
            // A key column that has such a collation itself is refused.
            TableObject::NondeterministicIndex { name, columns } if self.conflicts_on(columns) => {
                Some(warning(format!(
                    "index {name} has a nondeterministic collation that its column lacks, so records with two \
                     spellings of one key can be reordered. Let the producer spell each key in only one way"
                )))
            }
            _ => None,
        });

        let triggers = self.insert_only_warnings().into_iter();
        objects.chain(triggers.map(|message| self.table_warning("insert_only_trigger", message)))
    }

    /// Returns whether the mapping looks for existing rows by a key that does not include this generated
    /// column.
    fn has_natural_key(&self, generated: &str) -> bool {
        matches!(self.mode, Mode::Upsert | Mode::InsertIgnore)
            && !self.key.is_empty()
            && self.key.iter().all(|column| self.table.columns()[*column].name != generated)
    }

    /// Returns whether the mapping leaves it to a unique index on these columns to find an existing row.
    fn conflicts_on(&self, index: &[String]) -> bool {
        matches!(self.mode, Mode::Upsert | Mode::InsertIgnore)
            && self.key.len() == index.len()
            && self.key.iter().all(|column| index.contains(&self.table.columns()[*column].name))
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
