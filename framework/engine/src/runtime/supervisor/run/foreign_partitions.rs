//! Reports the partitions that foreign members of the consumer group hold.

use super::*;
use crate::model::store::halts::{ASSIGNED_TO, group_conflict};
use crate::runtime::supervisor::foreign_members::ForeignPartition;

impl<S: Store> Supervisor<S> {
    /// Publishes the partitions, including their lag, so that lag alerts keep working.
    pub(super) fn show_foreign_partitions(&mut self, mut foreign: Vec<ForeignPartition>) {
        // Whatever keeps this process from claiming its partitions does the same to its peers.
        let can_claim = self.live.stall_table().since(StallCause::Claim, Instant::now()).is_none();
        // A partition that has since been assigned to this process is reported like any other.
        foreign.retain(|one| self.partitions.get(&one.place).is_none() && (can_claim || !one.is_sink));
        let places: HashSet<&TopicPartition> = foreign.iter().map(|one| &one.place).collect();
        let mut shown = self.live.partitions();
        shown.retain(|_, shown| shown.state != ASSIGNED_ELSEWHERE);
        for ForeignPartition { place, stored, ends, .. } in &foreign {
            let ends = ends.map(|ends| (*stored, ends));
            shown.insert(place.clone(), PartitionView { state: ASSIGNED_ELSEWHERE, stored: *stored, ends });
        }
        drop(shown);

        let raised = self.live.stall_table().partitions_with(StallCause::ForeignMember);
        for place in raised.iter().filter(|place| !places.contains(place)) {
            self.live.clear_stall(&place.into(), StallCause::ForeignMember);
        }
        foreign.iter().for_each(|partition| self.raise_foreign_stall(partition));
        match foreign.iter().find(|one| one.is_sink) {
            Some(ForeignPartition { holder, .. }) => {
                let why = group_conflict(&self.settings.group, holder);
                self.live.raise_stall(StallScope::Sink, StallCause::ForeignMember, holder, &why, "");
            }
            None => self.live.clear_stall(&StallScope::Sink, StallCause::ForeignMember),
        }
    }

    fn raise_foreign_stall(&self, ForeignPartition { place, holder, is_sink, .. }: &ForeignPartition) {
        let why = format!(
            "{ASSIGNED_TO}{holder}, which writes to another database, is not a sink, or hangs. Stop that \
             program, or give it another group"
        );
        if !is_sink {
            return self.live.raise_stall(place.into(), StallCause::ForeignMember, holder, &why, "");
        }
        // The reason is stored, and would hide that of a peer whose claim was refused. A process that has
        // never made a claim cannot rule that out. The log gets one line for the whole sink.
        if !self.live.own_fences().is_empty() {
            let now = Instant::now();
            self.live.stall_table().raise_stall(place.into(), StallCause::ForeignMember, holder, &why, now);
        }
    }
}
