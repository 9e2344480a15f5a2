//! Reports the partitions that foreign members of the consumer group hold.

use std::collections::HashSet;
use std::time::Instant;

use crate::model::record::TopicPartition;
use crate::model::store::halts::{ASSIGNED_TO, group_conflict};
use crate::runtime::supervisor::foreign_members::ForeignPartition;
use crate::runtime::supervisor::live::{ASSIGNED_ELSEWHERE, LiveSink, PartitionView};
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::PartitionMachine;

/// Publishes the partitions, including their lag, so that lag alerts keep working.
pub(super) fn publish(
    mut foreign: Vec<ForeignPartition>,
    group: &str,
    ours: &PartitionMachine,
    live: &LiveSink,
) {
    // Whatever keeps this process from claiming its partitions does the same to its peers.
    let can_claim = live.stall_table().since(StallCause::Claim, Instant::now()).is_none();
    // A partition that has since been assigned to this process is reported like any other.
    foreign.retain(|one| ours.get(&one.place).is_none() && (can_claim || !one.is_sink));

    let mut shown = live.partitions();
    shown.retain(|_, shown| shown.state != ASSIGNED_ELSEWHERE);
    for ForeignPartition { place, stored, ends, .. } in &foreign {
        let ends = ends.map(|ends| (*stored, ends));
        shown.insert(place.clone(), PartitionView { state: ASSIGNED_ELSEWHERE, stored: *stored, ends });
    }
    drop(shown);

    let places: HashSet<&TopicPartition> = foreign.iter().map(|one| &one.place).collect();
    let raised = live.stall_table().partitions_with(StallCause::ForeignMember);
    for place in raised.iter().filter(|place| !places.contains(place)) {
        live.clear_stall(&place.into(), StallCause::ForeignMember);
    }
    foreign.iter().for_each(|partition| raise_stall(partition, live));

    match foreign.iter().find(|one| one.is_sink) {
        Some(ForeignPartition { holder, .. }) => {
            let reason = group_conflict(group, holder);
            live.raise_stall(StallScope::Sink, StallCause::ForeignMember, holder, &reason, "");
        }
        None => live.clear_stall(&StallScope::Sink, StallCause::ForeignMember),
    }
}

fn raise_stall(ForeignPartition { place, holder, is_sink, .. }: &ForeignPartition, live: &LiveSink) {
    let reason = format!(
        "{ASSIGNED_TO}{holder}, which writes to another database, is not a sink, or hangs. Stop that \
         program, or give it another group"
    );
    if !is_sink {
        return live.raise_stall(place.into(), StallCause::ForeignMember, holder, &reason, "");
    }

    // The reason is stored, and would hide that of a peer whose claim was refused. A process that has
    // never made a claim cannot rule that out. The log gets one line for the whole sink.
    if !live.own_fences().is_empty() {
        let now = Instant::now();
        live.stall_table().raise_stall(place.into(), StallCause::ForeignMember, holder, &reason, now);
    }
}
