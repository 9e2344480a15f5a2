//! The tables that a sink has read from the catalog, so that its successor reads those of new topics only.
//!
//! Invariant: a topic's table is read when its first records come, and then also for each other section that writes it: what a section refuses is
//! checked while it reads. Must not: hand a table on to another session.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::SinkError;

use crate::Database;
use crate::plan::{Section, TableName};

/// By the name of a section, and that which it gives for a table.
#[derive(Debug)]
pub(crate) struct ReadTables<D: Database> {
    by_names: HashMap<(String, TableName), Arc<D::Table>>,
    /// Those that were not handed on, each once.
    fresh: Vec<Arc<D::Table>>,
}

impl<D: Database> ReadTables<D> {
    pub(crate) fn new() -> Self {
        Self { by_names: HashMap::new(), fresh: Vec::new() }
    }

    /// A section's table: the one that was read `before`, unless a topic that was asked for earlier has had it read anew.
    pub(crate) async fn get(
        &mut self,
        tx: &mut D::Tx,
        names: (String, TableName),
        section: &Section,
        before: Option<&Self>,
    ) -> Result<Arc<D::Table>, SinkError> {
        if let Some(table) = self.by_names.get(&names) {
            return Ok(Arc::clone(table));
        }
        let table = match before.and_then(|before| before.by_names.get(&names)) {
            Some(kept) if self.same(kept).is_none() => Arc::clone(kept),
            _ => {
                let read = D::read(tx, &names.1, &names.0, section).await?;
                self.same(&read).unwrap_or_else(|| {
                    let read = Arc::new(read);
                    self.fresh.push(Arc::clone(&read));
                    read
                })
            }
        };
        self.by_names.insert(names, Arc::clone(&table));
        Ok(table)
    }

    fn same(&self, table: &D::Table) -> Option<Arc<D::Table>> {
        self.fresh.iter().find(|fresh| D::is_same(fresh, table)).cloned()
    }
}
