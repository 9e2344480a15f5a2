//! Keeps a new sink out of a consumer group whose members write to another database. If it joined, each
//! database would get only some of the partitions.
//!
//! A process claims the offset rows of its partitions as soon as it gets them. So while this database has no
//! offsets, a member that has had partitions for a while writes elsewhere.
//!
//! Invariant: nothing is stored before or during the wait, so a restart waits again, and the sink can still get
//! another group.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::steps::StartupChecks;
use crate::clients::kafka::GroupMember;
use crate::model::error::Failure;
use crate::model::store::halts::group_in_use;
use crate::model::store::{Store, built_in};
use crate::runtime::supervisor::foreign_members::CLAIMS_WITHIN;
use crate::runtime::supervisor::handover::OwnGroup;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::startup_retry::AwaitedService;
use crate::util::secret::Secret;

/// A group must be empty for this long, so that a restart of the live sink does not end the wait.
const EMPTY_FOR: Duration = Duration::from_secs(60);
/// How often the group is examined while a member may still be claiming its partitions.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The same during the wait, which can last for days.
const WAITING_LOOK_EVERY: Duration = Duration::from_secs(2);
/// The timeout of one such look.
const LOOK_MAX: Duration = Duration::from_secs(20);

/// The consumer group of a sink that is starting.
pub(super) struct SharedGroup<'c> {
    pub(super) checks: &'c StartupChecks<'c>,
    pub(super) own_group: &'c OwnGroup,
    /// The sink's topics, with their partition counts.
    pub(super) partitions: &'c BTreeMap<Arc<str>, i32>,
}

impl SharedGroup<'_> {
    /// Returns a message about a member that writes elsewhere, unless this database has offsets.
    pub(super) async fn find_conflict(&self) -> Result<Option<String>, Failure> {
        let StartupChecks { settings, selection, retry, .. } = *self.checks;
        let mut first_seen = None;

        // A static member stays in the group after it has stopped, and the one with our id is our last run.
        let own_id = settings.kafka.get("group.instance.id").map(Secret::expose);
        let is_other = |member: &&GroupMember| own_id.is_none() || member.instance_id.as_deref() != own_id;

        while !retry.database(|| self.has_offsets()).await? {
            let group = retry.wait(AwaitedService::Group, || self.own_group.members()).await?;
            let mut members = group.members.iter().filter(is_other);
            let holder =
                members.find(|member| member.partitions.iter().any(|place| selection.select(&place.topic)));

            match holder {
                Some(member) if first_seen.get_or_insert_with(Instant::now).elapsed() >= CLAIMS_WITHIN => {
                    let member = format!("{} at {}", member.client_id, member.host);
                    return Ok(Some(group_in_use(&settings.name, &settings.group, &member)));
                }
                Some(_) => {}
                // The brokers report no assignments during a rebalance.
                None if group.is_rebalancing && !group.members.is_empty() => first_seen = None,
                None => break,
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Ok(None)
    }

    /// Waits until this database has offsets, or the group has been empty for [`EMPTY_FOR`].
    pub(super) async fn wait(&self, conflict: &str, live: &LiveSink) {
        let StartupChecks { settings, monitor, .. } = *self.checks;
        let reason = format!(
            "{conflict}. This process waits outside the group until this database has offsets, or the group \
             has been empty for a minute"
        );
        live.raise_stall(StallScope::Sink, StallCause::ForeignMember, "", &reason, "");

        // The other member may be the pod that this one replaces.
        live.rollout().waits_for_other_program = true;

        let mut empty_since = None;
        while empty_since.is_none_or(|since: Instant| since.elapsed() < EMPTY_FOR) {
            tokio::time::sleep(WAITING_LOOK_EVERY).await;
            if let Ok(Ok(true)) = tokio::time::timeout(LOOK_MAX, self.has_offsets()).await {
                break;
            }

            let is_empty =
                monitor.group_members(&settings.group).await.is_ok_and(|group| group.members.is_empty());
            if is_empty && empty_since.is_none() {
                tracing::info!(
                    "{}: joining group {} if it stays empty for a minute",
                    settings.name,
                    settings.group
                );
            }
            empty_since = is_empty.then(|| empty_since.unwrap_or_else(Instant::now));
        }

        live.clear_stall(&StallScope::Sink, StallCause::ForeignMember);
    }

    /// Returns whether the group has a stored offset, which may be that of a topic that the sink no longer
    /// reads.
    async fn has_offsets(&self) -> Result<bool, Failure> {
        let store = &**self.checks.store;
        Ok(!store.rows(&starts::places(self.partitions)).await?.is_empty()
            || !built_in::group_identities(store).await?.is_empty())
    }
}
