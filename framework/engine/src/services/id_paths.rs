//! Changes the paths from which a sink's event ids are read, for `oncesink dedupe`.

use crate::clients::kafka::Monitor;
use crate::model::error::{Class, Failure};
use crate::model::inbox::{self, DedupeOptions};
use crate::model::store::Store;
use crate::model::store::operator_rules::CommandError;

/// What happens to the stored ids when `dedupe` changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredIdsAction {
    /// The new paths hold the same ids.
    Keep,
    /// The new paths hold other ids.
    Forget,
}

/// Records the configured paths on an operator's order, and returns how many ids it deleted. It is safe to
/// run again after an interruption.
///
/// # Errors
///
/// It is refused while the sink runs, because a running process would keep storing ids from the old paths.
pub async fn change_paths<S: Store>(
    store: &S,
    monitor: &Monitor,
    group: &str,
    dedupe: &DedupeOptions,
    stored: StoredIdsAction,
    reason: &str,
) -> Result<u64, CommandError> {
    let (ids, new) = (inbox::of(store)?, dedupe.paths());
    let Some(paths) = ids.paths() else {
        return Err(CommandError::Unsupported(
            "its store does not record where event ids come from".to_owned(),
        ));
    };

    if has_members(monitor, group).await? {
        return Err(CommandError::Refused(format!(
            "group {group} has members; nothing was changed. Stop every process of the sink first. A killed \
             process stays a member until its session times out"
        )));
    }

    let old = paths.recorded().await?;
    let deleted = match (stored, old) {
        (StoredIdsAction::Forget, _) => paths.delete_ids().await?,
        (StoredIdsAction::Keep, Some(old)) if old.len() != new.len() => {
            return Err(CommandError::Refused(format!(
                "the stored ids of {} can never match those of {}; nothing was changed. To accept that a \
                 duplicate of an earlier event is written, use forget-ids",
                old.join(" + "),
                new.join(" + ")
            )));
        }
        (StoredIdsAction::Keep, _) => 0,
    };

    // No lock keeps a process from starting during a long deletion.
    if stored == StoredIdsAction::Forget && has_members(monitor, group).await? {
        return Err(CommandError::Refused(format!(
            "a process joined group {group} while the event ids were being deleted, and may have stored new \
             ones. Stop every process of the sink, and run the command again to finish the deletion"
        )));
    }

    let action = if stored == StoredIdsAction::Keep { "keep-ids" } else { "forget-ids" };
    paths.record(&new, Some(&format!("{action}: {reason}"))).await?;
    Ok(deleted)
}

async fn has_members(monitor: &Monitor, group: &str) -> Result<bool, Failure> {
    let members = monitor.members(group).await;
    Ok(members.map_err(|error| Failure::new(Class::Transient, format!("Kafka: {error}")))? > 0)
}
