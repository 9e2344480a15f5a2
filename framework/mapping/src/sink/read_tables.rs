//! Caches the table definitions that a sink has read from the catalog, so that opening it again reads only
//! the tables that are new or outdated.
//!
//! Invariant: a topic's table is read when its first records arrive. It is then also read again for every
//! other section that writes to it, because reading a table is what validates a section.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use oncesink_engine::SinkError;

use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::sink::Database;
use crate::sink::read_once::read_definition;
use crate::table::column::Table;

/// Table definitions, keyed by the name of a section and the table name that the section gives.
#[derive(Debug)]
pub(crate) struct TableCache<D: Database> {
    by_names: HashMap<(String, TableName), Arc<D::Table>>,
    /// The distinct tables that were read from the catalog this time, and not reused from the previous cache.
    fresh: Vec<Arc<D::Table>>,
}

impl<D: Database> TableCache<D> {
    pub(crate) fn new() -> Self {
        Self { by_names: HashMap::new(), fresh: Vec::new() }
    }

    /// Returns the table of a section. It reuses the definition in `before`, if that has one.
    pub(crate) async fn get(
        &mut self,
        tx: &mut D::Tx,
        names: (String, TableName),
        topic: &str,
        section: &TableMappingSection,
        before: Option<&Self>,
    ) -> Result<Arc<D::Table>, SinkError> {
        if let Some(table) = self.by_names.get(&names) {
            return Ok(Arc::clone(table));
        }
        let table = match before.and_then(|before| before.by_names.get(&names)) {
            Some(kept) => Arc::clone(kept),
            None => {
                let read = read_definition::<D>(tx, &names.1, &names.0, topic, section).await?;
                self.same(&read).unwrap_or_else(|| {
                    self.fresh.push(Arc::clone(&read));
                    read
                })
            }
        };
        self.by_names.insert(names, Arc::clone(&table));
        Ok(table)
    }

    /// Returns the definitions of all tables but these. The names have the form that messages use.
    pub(crate) fn without(&self, tables: &BTreeSet<String>) -> Self {
        let mut by_names = self.by_names.clone();
        by_names.retain(|_, table| !tables.contains(&table.display()));
        Self { by_names, fresh: Vec::new() }
    }

    /// Adds the definitions of an earlier cache, unless this one has its own.
    pub(crate) fn inherit(&mut self, earlier: Self) {
        for (names, table) in earlier.by_names {
            self.by_names.entry(names).or_insert(table);
        }
    }

    /// Returns the names of the tables that were read from the catalog this time.
    pub(crate) fn fresh_names(&self) -> impl Iterator<Item = String> {
        self.fresh.iter().map(|table| table.display())
    }

    /// Returns whether a definition was read from the catalog this time.
    pub(crate) fn is_fresh(&self, table: &Arc<dyn Table>) -> bool {
        self.fresh.iter().any(|fresh| std::ptr::addr_eq(Arc::as_ptr(fresh), Arc::as_ptr(table)))
    }

    /// Returns whether a definition is that of this table. The name has the form that messages use.
    pub(crate) fn has(&self, table: &str) -> bool {
        self.by_names.values().any(|known| known.display() == table)
    }

    fn same(&self, table: &D::Table) -> Option<Arc<D::Table>> {
        self.fresh.iter().find(|fresh| D::is_same(fresh, table)).cloned()
    }
}

impl<D: Database> Clone for TableCache<D> {
    fn clone(&self) -> Self {
        Self { by_names: self.by_names.clone(), fresh: self.fresh.clone() }
    }
}
