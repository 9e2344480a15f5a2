//! Tests the state machine with random events from a simulated consumer and writers that follow the rules of
//! librdkafka.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

/// A simulated group, consumer, claimer and writers, which answer in any order.
#[derive(Default)]
struct SimulatedGroup {
    machine: PartitionMachine,
    assignment_epoch: u64,
    epoch: i64,
    /// The partitions that the group has assigned to us.
    assigned_partitions: BTreeSet<i32>,
    /// The partitions that the consumer fetches, each with the claim under which it was assigned.
    fetching: BTreeMap<i32, ClaimNumber>,
    /// The partitions for which a writer accepts records.
    accepting: BTreeMap<i32, ClaimNumber>,
    pending: Vec<PartitionEvent>,
    /// The revocation whose answer the group is waiting for.
    revoke: Option<Vec<TopicPartition>>,
}

impl SimulatedGroup {
    fn step(&mut self, event: PartitionEvent) {
        for effect in self.machine.step(event) {
            match effect {
                PartitionEffect::Claim { place, claim, .. } => {
                    self.epoch += 1;
                    let fence = fence(self.epoch);
                    let start = START;
                    self.pending.push(PartitionEvent::Claimed { place, claim, fence, start });
                }
                PartitionEffect::HandOver { place, claim, .. } => {
                    assert!(
                        !self.fetching.contains_key(&place.partition),
                        "a partition must be unassigned before it is handed over again"
                    );
                    self.accepting.insert(place.partition, claim);
                    self.pending.push(PartitionEvent::HandedOver { place, claim });
                }
                PartitionEffect::Assign { place, claim, .. } => {
                    assert_eq!(
                        self.accepting.get(&place.partition),
                        Some(&claim),
                        "the writer must hold the partition under the same claim"
                    );
                    // The consumer refuses a partition that the group has revoked.
                    if self.assigned_partitions.contains(&place.partition) && self.revoke.is_none() {
                        assert!(!self.fetching.contains_key(&place.partition));
                        self.fetching.insert(place.partition, claim);
                        self.pending.push(PartitionEvent::Positioned { place, claim });
                    } else {
                        self.pending.push(PartitionEvent::NotPositioned { place, claim });
                    }
                }
                PartitionEffect::Release { place, claim, .. } => {
                    if self.accepting.get(&place.partition) == Some(&claim) {
                        self.accepting.remove(&place.partition);
                    }
                    self.pending.push(PartitionEvent::Released { place, claim });
                }
                PartitionEffect::Unassign { place } => {
                    self.fetching.remove(&place.partition);
                    self.pending.push(PartitionEvent::Unassigned(vec![place]));
                }
                PartitionEffect::AnswerRevoke { places } => {
                    let revoke = self.revoke.take();
                    assert_eq!(
                        revoke.as_ref(),
                        Some(&places),
                        "a revocation must be answered once, for the partitions that it named"
                    );
                    for place in &places {
                        self.fetching.remove(&place.partition);
                    }
                    self.pending.push(PartitionEvent::Unassigned(places));
                }
                PartitionEffect::AwaitRevoke | PartitionEffect::Halted { .. } | PartitionEffect::Drained => {}
            }
        }
    }

    fn assign(&mut self, partition: i32) {
        if self.revoke.is_none() && self.assigned_partitions.insert(partition) {
            self.assignment_epoch += 1;
            self.step(PartitionEvent::Assigned {
                places: vec![topic_partition(partition)],
                assignment_epoch: AssignmentEpoch(self.assignment_epoch),
            });
        }
    }

    fn revoke(&mut self, partition: i32) {
        if self.revoke.is_none() && self.assigned_partitions.remove(&partition) {
            self.revoke = Some(vec![topic_partition(partition)]);
            self.step(PartitionEvent::Revoked(vec![topic_partition(partition)]));
        }
    }

    fn lose(&mut self, partition: i32) {
        if self.revoke.is_none() && self.assigned_partitions.remove(&partition) {
            self.fetching.remove(&partition);
            self.step(PartitionEvent::Lost(vec![topic_partition(partition)]));
        }
    }

    fn deliver_pending_event(&mut self, which: usize) {
        if !self.pending.is_empty() {
            let event = self.pending.remove(which % self.pending.len());
            self.step(event);
        }
    }

    fn writer_removes(&mut self, partition: i32, choice: u8) {
        let Some(claim) = self.accepting.remove(&partition) else { return };
        let reason = match choice % 4 {
            0 => GiveUpReason::NotMine,
            1 => GiveUpReason::TableFailed,
            2 => GiveUpReason::Contended,
            _ => GiveUpReason::Broken(ReadInterruption::Error(String::new())),
        };
        self.step(PartitionEvent::Gone { place: topic_partition(partition), claim, reason });
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: oncesink_test_support::cases(600), ..ProptestConfig::default() })]

    /// With replies in any order, and any revokes, losses and failures: a partition is assigned only while it
    /// is unassigned and after its hand-over was acknowledged, every revoke is answered once, and in the end
    /// exactly the assigned partitions run.
    #[test]
    fn exactly_the_assigned_partitions_run_after_random_events(ops in prop::collection::vec((0u8..10, 0i32..3, 0u8..8), 1..100)) {
        let mut group = SimulatedGroup { machine: PartitionMachine::new(2), ..SimulatedGroup::default() };
        for (op, partition, choice) in ops {
            match op {
                0 | 1 => group.assign(partition),
                2 => group.revoke(partition),
                3 if choice < 3 => group.lose(partition),
                4 => group.writer_removes(partition, choice),
                5 if choice < 2 => group.step(PartitionEvent::RowChangedExternally(topic_partition(partition))),
                6 if choice < 2 && group.revoke.is_some() => group.step(PartitionEvent::RevokeOverdue),
                _ => group.deliver_pending_event(usize::from(choice)),
            }
        }
        for _ in 0..500 {
            group.deliver_pending_event(0);
        }
        prop_assert!(group.pending.is_empty() && group.revoke.is_none());
        let fetched: BTreeSet<i32> = group.fetching.keys().copied().collect();
        prop_assert_eq!(&fetched, &group.assigned_partitions);
        prop_assert_eq!(&group.fetching, &group.accepting);
        prop_assert!(group.machine.iter().all(|(_, partition)| partition.metric_label() == "running"));
    }
}
