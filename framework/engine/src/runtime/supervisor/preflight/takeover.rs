//! Keeps a sink that continues another program's work from creating that program's tables.
//!
//! A table that is missing at a takeover is almost always a table with another name. Creating it would leave
//! the real table without new rows, and the new one without old rows. A topic that the other program has not
//! read is not affected, because the sink reads all of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::Store;
use crate::model::tables::{self, Managed};
use crate::runtime::erased::{ErasedStore, OpenSink};
use crate::util::command_hints;

/// The tables that a sink is allowed to create, for topics that another program has read a part of.
pub(super) struct InheritedTables(Vec<Managed>);

impl InheritedTables {
    /// Finds the tables of the topics in `resumed`, and of those whose offsets `migrate` has adopted.
    pub(super) async fn find(
        store: &ErasedStore,
        sink: Option<&dyn OpenSink>,
        partitions: &BTreeMap<Arc<str>, i32>,
        resumed: &BTreeSet<Arc<str>>,
    ) -> Result<Self, Failure> {
        let managed = partitions.keys().flat_map(|topic| sink.map(|sink| sink.managed(topic))).flatten();
        let mut tables: Vec<Managed> = managed.filter(|table| table.creates).collect();
        if tables.is_empty() {
            return Ok(Self(tables));
        }

        // Adopted offsets have no record of their topic until the sink first claims it.
        let topics: Vec<Arc<str>> = partitions.keys().cloned().collect();
        let unrecorded = partitions.iter().zip(store.recorded(&topics).await?);
        let places: Vec<TopicPartition> = unrecorded
            .filter(|(_, recorded)| recorded.is_none())
            .flat_map(|((topic, count), _)| {
                (0..*count).map(|nth| TopicPartition::new(Arc::clone(topic), nth))
            })
            .collect();

        let rows = if places.is_empty() { Vec::new() } else { store.rows(&places).await? };
        let adopted: BTreeSet<&str> =
            rows.iter().filter(|row| row.offset > 0).map(|row| &*row.place.topic).collect();
        tables.retain(|table| resumed.contains(&*table.topic) || adopted.contains(&*table.topic));
        Ok(Self(tables))
    }

    /// Refuses the start if one of the tables is missing.
    pub(super) fn require(&self, sink: &str) -> Result<(), Failure> {
        let Some(Managed { topic, table, .. }) = self.0.iter().find(|table| !table.exists) else {
            return Ok(());
        };
        Err(Failure::fatal(format!(
            "sinks.{sink}: table {table} does not exist, and is not created: the sink takes over topic {topic} \
             in the middle, so a new table would lack all earlier rows. Set table to the table that the \
             previous consumer wrote. If it wrote none, create the table yourself; {} prints the statement",
            command_hints::command("preview --ddl")
        )))
    }

    /// Records that the tables are in use, so that none is created if it is dropped before the first batch.
    pub(super) async fn note(&self, store: &ErasedStore) -> Result<(), Failure> {
        if self.0.is_empty() {
            return Ok(());
        }
        let tables = tables::of(store)?;
        let (in_use, mut new) = (tables.in_use().await?, self.0.clone());
        new.retain(|one| !in_use.iter().any(|(topic, table)| (topic, table) == (&one.topic, &one.table)));
        if new.is_empty() { Ok(()) } else { tables.note(&new).await }
    }
}
