//! Tracks this process's membership in the consumer group, and counts and times its rebalances.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka::GroupProtocol;
use crate::config::SinkConfig;
use crate::model::record::TopicPartition;
use crate::runtime::metrics::emit;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::{AssignedPartition, PartitionMachine};
use crate::runtime::supervisor::watchers::rebalance_stalls::RebalanceStallTimer;
use crate::util::plural::counted;

/// How long a revoke waits for a COMMIT that was sent.
const REVOKE_MAX: Duration = Duration::from_secs(1);

pub(super) struct Membership {
    group: Arc<str>,
    protocol: GroupProtocol,
    live: Arc<LiveSink>,
    /// Whether this process has joined the group, or has no reason to join it.
    is_joined: bool,
    /// Whether the group has evicted this member and it has not rejoined yet.
    was_evicted: bool,
    /// Whether the sink has no topic yet, and so has no reason to join the group.
    has_no_topic: bool,
    /// Whether the session began without some topics, because their offsets were refused.
    has_withheld_topics: bool,
    /// The deadline for answering the pending revoke.
    revoke_deadline: Option<Instant>,
    rebalance_stalls: RebalanceStallTimer,
}

impl Membership {
    /// Starts outside the group. The client subscribes to `subscribed` of the sink's `selected` topics.
    pub(super) fn new(
        settings: &SinkConfig,
        live: &Arc<LiveSink>,
        subscribed: usize,
        selected: usize,
    ) -> Self {
        Self {
            group: Arc::clone(&settings.group),
            protocol: settings.protocol,
            live: Arc::clone(live),
            is_joined: subscribed == 0,
            was_evicted: false,
            has_no_topic: subscribed == 0,
            has_withheld_topics: subscribed < selected,
            revoke_deadline: None,
            rebalance_stalls: RebalanceStallTimer::default(),
        }
    }

    pub(super) fn is_joined(&self) -> bool {
        self.is_joined
    }

    /// Returns whether this member was evicted and has not rejoined, and forgets the eviction.
    pub(super) fn take_eviction(&mut self) -> bool {
        std::mem::take(&mut self.was_evicted)
    }

    /// Returns whether a join is known to be in progress. Only the classic protocol reports a join that
    /// yields no partitions.
    pub(super) fn is_joining(&self) -> bool {
        (!self.is_joined || self.was_evicted) && self.protocol == GroupProtocol::Cooperative
    }

    /// Records that this member has joined the group, and clears the group and login stalls.
    pub(super) fn on_joined(&mut self) {
        self.is_joined = true;
        self.was_evicted = false;

        for cause in [StallCause::Group, StallCause::Login] {
            self.live.clear_stall(&StallScope::Sink, cause);
        }
    }

    pub(super) fn on_client_lost(&mut self) {
        self.is_joined = false;
    }

    /// Records that the subscription has grown. If these are its first topics, the sink still has to join.
    pub(super) fn on_new_topics(&mut self) {
        if self.has_no_topic {
            self.has_no_topic = false;
            self.is_joined = false;
        }
    }

    pub(super) fn on_assigned(&mut self, places: &[TopicPartition]) {
        emit::rebalance(&self.group, "assign");
        self.rebalance_stalls.assigned(places, Instant::now());
        self.on_joined();
    }

    pub(super) fn on_revoked(&mut self) {
        emit::rebalance(&self.group, "revoke");
        self.rebalance_stalls.revoked(Instant::now());
    }

    pub(super) fn on_evicted(&mut self, lost_partitions: usize) {
        emit::rebalance(&self.group, "lost");
        tracing::warn!(
            group = &*self.group,
            "lost {} in a consumer group rebalance",
            counted(lost_partitions, "partition")
        );

        self.revoke_deadline = None;
        self.was_evicted = true;
        self.rebalance_stalls.lost(Instant::now());
        self.raise_rejoin_stall();
    }

    /// Raises a delayed stall, because an unanswered join request reports nothing for minutes.
    fn raise_rejoin_stall(&self) {
        // With this protocol, a member that has rejoined without partitions cannot be distinguished from one
        // that has not rejoined.
        if self.protocol == GroupProtocol::Consumer {
            return;
        }

        let reason = format!(
            "group {}: the sink has not rejoined it yet. The group may be waiting for another member, or \
             its coordinator does not answer; the join is retried after max.poll.interval.ms",
            self.group
        );
        let now = Instant::now();
        self.live.stall_table().raise_delayed_stall(StallScope::Sink, StallCause::Group, &reason, now);
    }

    pub(super) fn revoke_deadline(&self) -> Option<Instant> {
        self.revoke_deadline
    }

    pub(super) fn set_revoke_deadline(&mut self) {
        self.revoke_deadline = Some(Instant::now() + REVOKE_MAX);
    }

    pub(super) fn clear_revoke_deadline(&mut self) {
        self.revoke_deadline = None;
    }

    pub(super) fn on_revoke_answered(&mut self) {
        self.revoke_deadline = None;
        if let Some(lasted) = self.rebalance_stalls.answered(Instant::now()) {
            emit::stall(&self.group, "revoke", lasted);
        }
    }

    /// Tells the health checks whether this process is in the group. `was_member` is the client's own view.
    pub(super) fn publish(&self, was_member: bool) {
        self.live.set_joined(self.is_joined);

        // A process whose only topics are withheld has not asked the group yet.
        let has_joined = self.is_joined && !(self.has_no_topic && self.has_withheld_topics);
        self.live.rollout().is_admitted |= has_joined || was_member;
    }

    /// Publishes the duration of each rebalance whose partitions have settled.
    pub(super) fn publish_ended_rebalances(&mut self, partitions: &PartitionMachine) {
        let has_settled =
            |place: &TopicPartition| partitions.get(place).is_none_or(AssignedPartition::is_settled);

        for (kind, lasted) in self.rebalance_stalls.settled(has_settled, Instant::now()) {
            emit::stall(&self.group, kind, lasted);
        }
    }
}
