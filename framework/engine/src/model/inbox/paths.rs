//! Guards the stored ids against a change of `dedupe`.
//!
//! Only a hash of each id is stored. If new events were compared with ids that came from another field, those
//! that happen to be equal would be dropped. So the store records the paths, and only an operator can change
//! them while ids exist.

use async_trait::async_trait;

use super::DedupeOptions;
use crate::model::error::Failure;
use crate::model::store::{Store, TopicIdentity};
use crate::util::command_hints::command;

/// The record of the paths from which the stored ids of a group were read.
///
/// # Errors
///
/// The methods return the failures of the store.
#[async_trait]
pub trait EventIdPathStore: Send + Sync {
    /// Returns the paths that were recorded last.
    async fn recorded(&self) -> Result<Option<Vec<String>>, Failure>;

    /// Records the paths, with the reason if an operator has changed them.
    async fn record(&self, paths: &[String], reason: Option<&str>) -> Result<(), Failure>;

    /// Returns whether the group has any stored id.
    async fn has_ids(&self) -> Result<bool, Failure>;

    /// Returns whether some id of the group may have been stored for a record of this topic. That can require
    /// reading all ids. A store that cannot find it out returns true.
    #[doc(hidden)]
    async fn may_have_ids_from(&self, topic: &TopicIdentity) -> Result<bool, Failure> {
        let _ = topic;
        Ok(true)
    }

    /// Deletes all ids of the group, and returns how many there were.
    async fn delete_ids(&self) -> Result<u64, Failure>;
}

/// Fails if the stored ids came from other paths. With `records`, it otherwise records these paths. Ids
/// without a record, which an older release has stored, are assumed to match.
pub(crate) async fn require_same_paths<S: Store>(
    store: &S,
    sink: &str,
    dedupe: &DedupeOptions,
    records: bool,
) -> Result<(), Failure> {
    let (ids, new) = (super::of(store)?, dedupe.paths());
    let Some(paths) = ids.paths() else { return Ok(()) };
    match paths.recorded().await? {
        Some(old) if old == new => Ok(()),
        Some(old) if paths.has_ids().await? => Err(Failure::fatal(refusal(sink, &old, &new))),
        _ if records => paths.record(&new, None).await,
        _ => Ok(()),
    }
}

fn refusal(sink: &str, old: &[String], new: &[String]) -> String {
    let [keep, forget] = ["keep-ids", "forget-ids"]
        .map(|action| command(format_args!("dedupe {action} {sink} --reason \"...\"")));
    let fix = if old.len() == new.len() {
        format!(
            "If the same ids have only moved (with other ids, new events could be dropped as duplicates), \
             run: {keep}. To delete the stored ids, after which a duplicate of an earlier event is written, \
             run: {forget}"
        )
    } else {
        format!(
            "Ids with a different number of parts never match. To accept that a duplicate of an earlier \
             event is written, run: {forget}"
        )
    };
    format!(
        "sinks.{sink}.dedupe: the stored event ids were read from {}, but dedupe now names {}. If that is a \
         mistake, restore the option. {fix}",
        old.join(" + "),
        new.join(" + ")
    )
}
