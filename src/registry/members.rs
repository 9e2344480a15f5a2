//! Opens the tables of a sink's patterns for a command. No table becomes a member by this.

use oncesink::internal::members::{Membership, TableRequest, open_named_on};
use oncesink::internal::tables::RecordedKeys;
use oncesink::{Failure, OperableStore, Sink};

/// Reads what the sink has recorded about its tables, which is nothing before `migrate` has run.
pub(super) async fn membership<S: OperableStore>(store: &S) -> Result<Membership, Failure> {
    let Some(tables) = store.tables() else { return Ok(Membership::default()) };
    match tables.membership().await {
        // The check of oncesink's own tables reports what is wrong with them.
        Err(_) if store.verify().await.is_err_and(|failure| failure.class == oncesink::Class::Fatal) => {
            Ok(Membership::default())
        }
        membership => membership,
    }
}

/// Returns a sink with the members of its patterns. Their keys are not checked, because a reset can accept
/// others.
pub(crate) async fn with_members<S: OperableStore, K: Sink<S>>(
    store: &S,
    sink: K,
    topics: &[String],
) -> Result<K, Failure> {
    if !topics.iter().any(|topic| sink.built_in().has_table_pattern(topic)) {
        return Ok(sink);
    }

    let membership = Membership { keys: RecordedKeys::default(), ..membership(store).await? };
    with_tables(store, &sink, &TableRequest::of_members(membership)).await
}

pub(super) async fn with_tables<S: OperableStore, K: Sink<S>>(
    store: &S,
    sink: &K,
    request: &TableRequest,
) -> Result<K, Failure> {
    Ok(open_named_on(store, store.connect().await?, sink, request).await?.1)
}
