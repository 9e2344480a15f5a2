//! Has the rows of each table counted before a sink first writes to it.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::config::SinkConfig;
use crate::model::error::{Class, Failure};
use crate::model::position::StartPolicy;
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::model::tables::target_tables;

/// Counts the rows of the tables that no topic has started to write, unless they were required to be empty.
/// `targets` has the target of each topic.
pub(super) async fn record_initial_rows<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &S,
    sink: Option<&K>,
    targets: &[(Arc<str>, String)],
) -> Result<(), Failure> {
    let Some((sink, recorder)) = sink.zip(store.tables()) else { return Ok(()) };
    let accepts_rows =
        settings.into_rows || settings.start_group.is_some() || settings.start == StartPolicy::Latest;
    let mut tables = BTreeMap::new();
    for (topic, _) in targets {
        let unchecked =
            sink.target_tables(topic).into_iter().filter(|table| accepts_rows || !table.must_start_empty);
        tables.extend(unchecked.map(|table| (table.name.clone(), (topic, table))));
    }
    if tables.is_empty() {
        return Ok(());
    }
    let counts = store.recorded(&Vec::from_iter(targets.iter().map(|(topic, _)| Arc::clone(topic)))).await?;
    for ((_, target), _) in targets.iter().zip(counts).filter(|(_, partitions)| *partitions > Some(0)) {
        target_tables(target).for_each(|name| drop(tables.remove(name)));
    }
    for (name, (topic, table)) in tables {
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
