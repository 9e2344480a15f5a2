//! The triggers that compute a column for text search, such as `tsvector_update_trigger` of Postgres.
//!
//! Such a trigger changes no other column. A copy can therefore keep it, as long as no event has a value for
//! that column.

use super::mapping::Mapping;
use crate::config::quoting::extended_list;
use crate::table::object::TableObject;

impl Mapping {
    /// Returns the column that a trigger computes, if it is a search trigger.
    pub(crate) fn search_column_of(&self, trigger: &str) -> Option<&str> {
        self.table.objects().iter().find_map(|object| match object {
            TableObject::SearchTrigger { name, column } if name == trigger => Some(column.as_str()),
            _ => None,
        })
    }

    /// Returns each search trigger that the user has not accepted, with its column and the SQL that drops it.
    fn undecided_search_triggers(&self) -> impl Iterator<Item = (usize, &str, Option<&str>)> {
        self.table.objects().iter().filter(|object| !self.accepts(object)).filter_map(|object| {
            let TableObject::Trigger { name, fix } = object else { return None };
            let computed = self.search_column_of(name)?;
            let column = self.table.columns().iter().position(|column| column.name == computed)?;
            Some((column, name.as_str(), fix.as_deref()))
        })
    }

    /// Sets `search_columns`. A comparison writes nothing, so it needs no decision.
    pub(super) fn choose_search_columns(&mut self) {
        if self.section.is_copy() && !self.section.is_read_only {
            self.search_columns = self.undecided_search_triggers().map(|(column, ..)| column).collect();
        }
    }

    /// Returns the cause and the answers for an event that fills one of `search_columns`.
    #[cold]
    pub(crate) fn describe_search_trigger(&self, column: usize) -> String {
        let triggers =
            Vec::from_iter(self.undecided_search_triggers().filter(|(other, ..)| *other == column));
        let entries = triggers.iter().map(|(_, name, _)| format!("{}.{name}", self.table.display()));
        let statements = triggers.iter().filter_map(|(.., drop_sql)| *drop_sql);

        format!(
            "the event has a value for this column, which a trigger would replace. To keep the trigger's value, \
             set {}. To store the event's value, run: {}",
            extended_list("accept_in_copy", &self.section.accepted_in_copy, &Vec::from_iter(entries)),
            Vec::from_iter(statements).join(" ")
        )
    }
}
