//! Guards the stored ids against a change of `dedupe`.
//!
//! Only a hash of each id is stored. If new events were compared with ids that came from another field, those
//! that happen to be equal would be dropped. So the store records the paths, and only an operator can change
//! them while ids exist.

use async_trait::async_trait;

use super::Dedupe;
use crate::command_hints::command;
use crate::error::{Class, Failure};
use crate::kafka::Monitor;
use crate::store::Store;
use crate::store::operator_rules::VerbError;

/// The record of the paths from which the stored ids of a group were read.
///
/// # Errors
///
/// The methods return the failures of the store.
#[async_trait]
pub trait IdPaths: Send + Sync {
    /// Returns the paths that were recorded last.
    async fn recorded(&self) -> Result<Option<Vec<String>>, Failure>;

    /// Records the paths, with the reason if an operator has changed them.
    async fn record(&self, paths: &[String], reason: Option<&str>) -> Result<(), Failure>;

    /// Returns whether the group has any stored id.
    async fn has_ids(&self) -> Result<bool, Failure>;

    /// Deletes all ids of the group, and returns how many there were.
    async fn delete_ids(&self) -> Result<u64, Failure>;
}

/// What happens to the stored ids when `dedupe` changes.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredIds {
    /// The new paths hold the same ids.
    Keep,
    /// The new paths hold other ids.
    Forget,
}

/// Fails if the stored ids came from other paths. With `records`, it otherwise records these paths. Ids
/// without a record, which an older release has stored, are assumed to match.
pub(crate) async fn require_same_paths<S: Store>(
    store: &S,
    sink: &str,
    dedupe: &Dedupe,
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
            "If the same ids have only moved, run: {keep}. If they are other ids, a new event could be dropped as a \
             duplicate of an old one, so run: {forget}"
        )
    } else {
        format!(
            "Ids with a different number of parts never match, so a duplicate of an earlier event would be written. \
             To accept that, run: {forget}"
        )
    };
    format!(
        "sinks.{sink}.dedupe: the stored event ids were read from {}, but dedupe now names {}. {fix}",
        old.join(" + "),
        new.join(" + ")
    )
}

/// Records the configured paths on an operator's order, and returns how many ids it deleted. It is safe to
/// run again after an interruption.
///
/// # Errors
///
/// It is refused while the sink runs, because a running process would keep storing ids from the old paths.
#[doc(hidden)]
pub async fn change_paths<S: Store>(
    store: &S,
    monitor: &Monitor,
    group: &str,
    dedupe: &Dedupe,
    stored: StoredIds,
    reason: &str,
) -> Result<u64, VerbError> {
    let (ids, new) = (super::of(store)?, dedupe.paths());
    let Some(paths) = ids.paths() else {
        return Err(VerbError::Unsupported("its store does not record where event ids come from".to_owned()));
    };
    let members = monitor.members(group).await;
    if members.map_err(|error| Failure::new(Class::Transient, format!("Kafka: {error}")))? > 0 {
        return Err(VerbError::Refused(format!(
            "group {group} has members; nothing was changed. Stop every process of the sink first. A killed \
             process stays a member until its session times out"
        )));
    }
    let old = paths.recorded().await?;
    let deleted = match (stored, old) {
        (StoredIds::Forget, _) => paths.delete_ids().await?,
        (StoredIds::Keep, Some(old)) if old.len() != new.len() => {
            return Err(VerbError::Refused(format!(
                "the stored ids of {} can never match those of {}; nothing was changed. Use forget-ids",
                old.join(" + "),
                new.join(" + ")
            )));
        }
        (StoredIds::Keep, _) => 0,
    };
    let action = if stored == StoredIds::Keep { "keep-ids" } else { "forget-ids" };
    paths.record(&new, Some(&format!("{action}: {reason}"))).await?;
    Ok(deleted)
}
