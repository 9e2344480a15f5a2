//! Opens a table sink again after a failure, and reads only the tables that may have changed.
//!
//! The database compares all open tables with their descriptions at once. That comparison does not cover
//! everything, such as the labels of an enum or the privileges on a column. The engine therefore also names
//! the tables that the failure was about, and those are read in any case.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use oncesink_engine::SinkError;

use super::{Database, TableSink};
use crate::batch::encode::SinkMappings;
use crate::config::TableSinkConfig;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

impl<D: Database, C: TableSinkConfig> TableSink<D, C> {
    /// See [`Sink::reopen`](oncesink_engine::Sink::reopen).
    pub(super) async fn reopen(
        &self,
        config: &C,
        topics: &[String],
        doubted: &BTreeSet<String>,
        tx: &mut D::Tx,
    ) -> Result<Self, SinkError> {
        let tables = Vec::from_iter(open_tables(&self.mappings).map(|table| table.downcast::<D::Table>()));
        let Some(are_altered) = D::altered_tables(tx, &tables).await? else {
            return Self::open(config, topics, tx).await;
        };

        let mut outdated = doubted.clone();
        for (table, _) in tables.into_iter().zip(are_altered).filter(|(_, is_altered)| *is_altered) {
            outdated.insert(table.display());
        }

        // A table of another topic is read when that topic has records again, so that it cannot block these.
        let mut all_topics = BTreeSet::from_iter(topics);
        let unchanged = self.mappings.by_topic.iter().filter(|(_, routes)| routes.is_current(&outdated));
        all_topics.extend(unchanged.map(|(topic, _)| topic));

        let all_topics = Vec::from_iter(all_topics.into_iter().cloned());
        Self::open_after(Some(self), outdated, config, &all_topics, tx).await
    }
}

/// Returns each description of a table once. Custom statements have none.
fn open_tables(mappings: &SinkMappings) -> impl Iterator<Item = &Arc<dyn Table>> {
    let mut seen = HashSet::new();
    let all = mappings.by_topic.values().flat_map(TopicRoutes::mappings);
    let tables = all.filter(|mapping| mapping.is_open() && !mapping.is_statement());
    tables.map(|mapping| mapping.real_table()).filter(move |table| seen.insert(Arc::as_ptr(table).addr()))
}

impl TopicRoutes {
    /// Returns whether all tables that the configuration names for the topic are open, and none is outdated.
    pub(super) fn is_current(&self, outdated: &BTreeSet<String>) -> bool {
        self.configured_mappings().all(|mapping| {
            (mapping.is_open() || mapping.is_stand_in()) && !outdated.contains(&mapping.table.display())
        })
    }
}
