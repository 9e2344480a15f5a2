//! A batch that is larger than the client takes. Its partition is looked for, and stops with the offset, the limit and its key; the others flow on. Left alone
//! it would close the connection again and again, under all partitions of its broker.

use super::*;
use crate::clients::kafka::Oversized;

/// A refusal is told every 30 s for as long as it lasts; one that is older than this is over.
const LASTS: Duration = Duration::from_secs(40);
/// Between two looks; what was read before the batch is stored meanwhile.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// A partition is being looked for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Search {
    limit: u64,
    until: Instant,
    /// A look is under way.
    looking: bool,
}

impl<S: Store> Supervisor<S> {
    pub(super) fn refused_for_size(&mut self, refused: Oversized) {
        let looking = self.search.is_some_and(|search| search.looking);
        self.search = Some(Search { limit: refused.limit, until: Instant::now() + LASTS, looking });
    }

    /// Asks for each partition that has records behind its stored offset and has stored none lately.
    pub(super) fn look_for_oversized(&mut self) {
        let Some(search) = self.search.as_mut().filter(|search| !search.looking) else { return };
        if search.until < Instant::now() {
            self.search = None;
            return;
        }
        let shown = self.live.partitions();
        let stuck = self.partitions.iter().filter_map(|(place, partition)| {
            let (_, ends) = shown.get(place)?.ends?;
            let stored = partition.stored.filter(|stored| *stored < ends.last_stable)?;
            let stands = partition.state() == "running" && !self.active.contains(place);
            stands.then(|| (place.clone(), stored))
        });
        let stuck: Vec<(TopicPartition, i64)> = stuck.collect();
        drop(shown);
        search.looking = true;
        let (monitor, seen) = (self.claimer.monitor.clone(), self.observations.clone());
        let (group, limit) = (Arc::clone(&self.settings.group), search.limit);
        tokio::spawn(async move {
            tokio::time::sleep(LOOK_EVERY).await;
            let _ = seen.send(Observation::Oversized(monitor.oversized(&group, limit, stuck).await));
        });
    }

    pub(super) fn found_oversized(&mut self, found: Vec<(TopicPartition, i64, Oversized)>) {
        if let Some(search) = &mut self.search {
            search.looking = false;
        }
        for (place, offset, Oversized { size, limit }) in found {
            let stands =
                |partition: &Partition| partition.state() == "running" && partition.stored == Some(offset);
            if self.partitions.get(&place).is_some_and(stands) {
                let reason = format!(
                    "the record batch at offset {offset} takes {size} bytes, but receive.message.max.bytes \
                     in [kafka] allows only {limit}; raise it to continue"
                );
                // It was written under this epoch or an earlier one.
                let ends = self.live.partitions().get(&place).and_then(|shown| shown.ends);
                let halt = Halt::at_bad_record(reason, ends.and_then(|(_, ends)| ends.leader_epoch));
                self.step(Event::Halt { place, halt });
            }
        }
    }
}
