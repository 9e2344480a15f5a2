//! Opens the tables of a sink's patterns for a command. No table becomes a member by this.

use std::collections::BTreeSet;

use oncesink::internal::members::{Membership, TableRequest, open_named_on};
use oncesink::internal::store::StoredSinkName;
use oncesink::internal::tables::{RecordedKeys, target_tables};
use oncesink::store::Store;
use oncesink::{Failure, OperableStore, Sink};

use super::inspection::ErasedSink;

/// Reads what the sink has recorded about its tables, which is nothing before `migrate` has run.
pub(super) async fn membership(store: &impl Store) -> Result<Membership, Failure> {
    let Some(tables) = store.tables() else { return Ok(Membership::default()) };
    match tables.membership().await {
        // The check of oncesink's own tables reports what is wrong with them.
        Err(_) if store.verify().await.is_err_and(|failure| failure.class == oncesink::Class::Fatal) => {
            Ok(Membership::default())
        }
        membership => membership,
    }
}

/// Returns the tables that the sink has recorded, and those to which a partition has written since its last
/// reset.
pub(super) async fn used_tables(erased: &ErasedSink, group: &str) -> Result<BTreeSet<String>, Failure> {
    let store = erased.store();

    // The check of oncesink's own tables reports what is wrong with them.
    if store.verify().await.is_err_and(|failure| failure.class == oncesink::Class::Fatal) {
        return Ok(BTreeSet::new());
    }
    let rows = erased.operable.status(group).await.map_err(|error| Failure::fatal(error.to_string()))?;

    let written = rows.iter().filter(|row| row.record_timestamp.is_some());
    let targets = written.filter_map(|row| StoredSinkName::parse(row.sink.as_deref()?));
    let fixed = targets.flat_map(|stored| target_tables(stored.target)).map(str::to_owned);
    Ok(membership(store).await?.in_use.into_keys().chain(fixed).collect())
}

/// Returns the request that opens all members. Their keys are not checked, because a reset can accept others.
pub(super) async fn request_for_members(store: &impl Store) -> Result<TableRequest, Failure> {
    let membership = Membership { keys: RecordedKeys::default(), ..membership(store).await? };
    Ok(TableRequest::of_members(membership))
}

/// Returns a sink with the members of its patterns.
pub(crate) async fn with_members<S: OperableStore, K: Sink<S>>(
    store: &S,
    sink: K,
    topics: &[String],
) -> Result<K, Failure> {
    if !topics.iter().any(|topic| sink.built_in().has_table_pattern(topic)) {
        return Ok(sink);
    }

    let request = request_for_members(store).await?;
    Ok(open_named_on(store, store.connect().await?, &sink, &request).await?.1)
}
