//! Records what later starts, `verify` and `reset --delete-rows` need to know about a table, before a sink
//! writes to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::config::SinkConfig;
use crate::model::error::{Class, Failure};
use crate::model::members::AcceptedRows;
use crate::model::recorded_keys::check_and_record_keys;
use crate::model::store::Store;
use crate::model::store::events::TableAccess;
use crate::model::tables::{Tables, TargetTable, target_tables};
use crate::runtime::erased::{ErasedStore, OpenSink};

/// Records the keys of the sink's tables, declares how it writes them, and counts their rows. `targets` has
/// the target of each topic.
pub(super) async fn record_table_facts(
    settings: &SinkConfig,
    store: &ErasedStore,
    sink: Option<&dyn OpenSink>,
    targets: &[(Arc<str>, String)],
) -> Result<(), Failure> {
    let Some((sink, recorder)) = sink.zip(store.tables()) else { return Ok(()) };
    check_and_record_keys(store, sink.facts(), &targets.iter().map(|(topic, _)| topic.to_string()).collect())
        .await?;

    let accepts_rows = settings.accepted_rows() != AcceptedRows::None;

    let mut declarations = BTreeSet::new();
    let mut unchecked = BTreeMap::new();
    for (topic, _) in targets {
        let tables = sink.facts().target_tables(topic);
        // The rows of a member were counted when it joined its pattern.
        let members = BTreeSet::from_iter(sink.facts().members(topic));
        // Inserts matter only in a table that is shared on purpose, or whose rows can be deleted by offset.
        // `origin` shows the latter only for a topic's first table.
        let declares_inserts = settings.into_rows
            || sink.origin(topic).is_some()
            || tables.len() > 1
            || sink.facts().has_table_pattern(topic);
        for table in tables {
            let only_inserts = matches!(table.access, TableAccess::Inserts(_));
            if !only_inserts || declares_inserts {
                declarations.insert((Arc::clone(topic), table.access.clone()));
            }

            let is_table = only_inserts || matches!(table.access, TableAccess::Changes(_));
            if is_table && !members.contains(&table.name) && (accepts_rows || !table.must_start_empty) {
                unchecked.insert(table.name.clone(), (topic, table));
            }
        }
    }

    if !declarations.is_empty() {
        recorder.declare_access(declarations).await?;
    }
    record_initial_rows(settings, store, &*recorder, targets, unchecked).await
}

/// Counts the rows of those `tables` that no topic has started to write. Each table comes with one of its topics.
async fn record_initial_rows<S: Store>(
    settings: &SinkConfig,
    store: &S,
    recorder: &dyn Tables,
    targets: &[(Arc<str>, String)],
    mut tables: BTreeMap<String, (&Arc<str>, TargetTable)>,
) -> Result<(), Failure> {
    if tables.is_empty() {
        return Ok(());
    }

    let counts = store.recorded(&Vec::from_iter(targets.iter().map(|(topic, _)| Arc::clone(topic)))).await?;
    for ((_, target), _) in targets.iter().zip(counts).filter(|(_, partitions)| *partitions > Some(0)) {
        target_tables(target).for_each(|name| drop(tables.remove(name)));
    }

    for (name, (topic, table)) in tables {
        crate::util::progress::note_progress();
        match recorder.record_initial_rows(topic, &table).await {
            Ok(()) => {}
            Err(failure) if matches!(failure.class, Class::Transient | Class::WrongServer) => {
                return Err(failure);
            }
            // A role that may only insert must still be able to run the sink.
            Err(failure) => tracing::info!(
                "{}: the rows of {name} were not counted, so verify will assume that it may have earlier rows: {failure}",
                settings.name
            ),
        }
    }
    Ok(())
}
