//! Opens the members of a sink's table patterns for the startup checks.
//!
//! A pattern can have thousands of members, and a writer checks each of them before its first row. A start
//! therefore opens them only if one of its own guards needs them.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{retry_own_table_error, retry_unless_config_error};
use crate::config::SinkConfig;
use crate::model::error::Failure;
use crate::model::members::TableRequest;
use crate::model::store::Store;
use crate::model::tables;
use crate::runtime::erased::{ErasedStore, OpenSink};
use crate::runtime::writer::open_named_erased;

/// When the members of a pattern are opened.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OpenMembers {
    Always,
    /// They stay closed in an ordinary restart.
    IfGuardsNeedThem,
}

/// Returns the sink with the members that the checks need. It is open for the topics in `names`.
pub(super) async fn with_members(
    settings: &SinkConfig,
    store: &ErasedStore,
    sink: Box<dyn OpenSink>,
    names: &BTreeSet<String>,
    when: OpenMembers,
) -> Result<Box<dyn OpenSink>, Failure> {
    if !names.iter().any(|topic| sink.facts().has_table_pattern(topic)) {
        return Ok(sink);
    }

    // The check of oncesink's own tables names the fix for a missing table or privilege.
    store.verify().await.map_err(retry_own_table_error)?;
    if when == OpenMembers::IfGuardsNeedThem && is_ordinary_restart(settings, store, &*sink, names).await? {
        return Ok(sink);
    }

    let request = TableRequest::of_members(tables::of(store)?.membership().await?);
    let opened = open_named_erased(store, store.connect().await?, &*sink, &request).await;
    opened.map(|(_, sink)| sink).map_err(retry_unless_config_error)
}

async fn is_ordinary_restart(
    settings: &SinkConfig,
    store: &ErasedStore,
    sink: &dyn OpenSink,
    names: &BTreeSet<String>,
) -> Result<bool, Failure> {
    // Only a start finds the hazards between the copies of two topics, of which one may appear later.
    let may_have_several_topics = names.len() > 1 || !settings.selection()?.patterns().is_empty();
    if may_have_several_topics && names.iter().any(|topic| sink.facts().has_copying_pattern(topic)) {
        return Ok(false);
    }

    // Whether another sink of the configuration may write the same rows depends on the triggers of the
    // members.
    if !settings.copies.is_empty() {
        return Ok(false);
    }

    // A topic without offsets may have its rows in the members already, and another group may write them too.
    let topics = Vec::from_iter(names.iter().map(|topic| Arc::from(topic.as_str())));
    let have_offsets = store.recorded(&topics).await?.into_iter().all(|partitions| partitions > Some(0));
    Ok(have_offsets && !tables::of(store)?.has_other_readers(names).await?)
}
