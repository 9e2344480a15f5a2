//! Finds the tables of a [pattern](super::patterns) that a value names, and that are not open.

use super::step::{RecordResult, RoutedValue};
use crate::config::template::TableName;
use crate::map::mapping::Mapping;
use crate::map::table_state::{TableObstacle, TableState};

impl<'i> RoutedValue<'i, '_> {
    /// Returns the mappings of patterns that this value concerns, and that have no open table.
    fn without_open_table(&self) -> impl Iterator<Item = &'i Mapping> {
        let (topic, missed) = (self.topic, self.misses.iter().map(|miss| miss.section));
        let mappings =
            self.matched.iter().copied().chain(missed).filter_map(|at| topic.sections[at].mapping());
        mappings.filter(|mapping| !mapping.is_open() && mapping.section.table_pattern().is_some())
    }

    /// Returns the tables that this value names and that are not open, each with the index of its pattern.
    pub(crate) fn unopened_tables(&self) -> impl Iterator<Item = (usize, TableName)> {
        self.without_open_table().filter_map(|mapping| {
            Some((mapping.section.table_pattern()?.index, mapping.named_table(self.tested)?.ok()?))
        })
    }

    /// Fails unless each table that this value names is open or known to be missing. The steps would not
    /// notice that, because they leave out whatever cannot change an empty table.
    #[inline]
    pub(crate) fn require_tables(&self) -> RecordResult {
        if self.topic.patterns.is_empty() {
            return Ok(());
        }

        let is_unknown = |mapping: &&Mapping| match &mapping.state {
            TableState::Open | TableState::ToBeCreated(_) | TableState::ToBeCopied(..) => false,
            TableState::StandIn(_) => matches!(mapping.named_table(self.tested), Some(Ok(_))),
            TableState::Blocked(_, obstacle) => !matches!(obstacle, TableObstacle::Missing(_)),
        };
        let unknown = self.without_open_table().find(is_unknown);
        unknown.and_then(|mapping| mapping.without_named_table(self.tested)).map_or(Ok(()), Err)
    }
}
