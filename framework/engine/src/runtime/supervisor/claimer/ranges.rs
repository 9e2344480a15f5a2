//! The offset ranges in which an operator asked for bad records to be saved as dead letters.
//!
//! They are read after every claim. The command that stores a range also raises the fence, so a claim always
//! follows it, and a range outlasts restarts and rebalances.

use super::*;
use crate::model::store::controls::DeadLetterRangeSource;
use crate::util::partition_log::log_partition;

/// Where the ranges come from, and the end of the range that each partition's latest claim found.
#[derive(Default)]
pub(crate) struct DeadLetterRangeCache {
    source: Option<Arc<dyn DeadLetterRangeSource>>,
    ends: Mutex<HashMap<TopicPartition, i64>>,
}

impl DeadLetterRangeCache {
    pub(crate) fn new(source: Option<Arc<dyn DeadLetterRangeSource>>) -> Self {
        Self { source, ..Self::default() }
    }

    pub(crate) fn is_supported(&self) -> bool {
        self.source.is_some()
    }

    /// Bad records before this offset become dead letters. It is 0 if the partition has no range.
    pub(crate) fn end(&self, place: &TopicPartition) -> i64 {
        self.ends.lock().unwrap_or_else(PoisonError::into_inner).get(place).copied().unwrap_or(0)
    }
}

impl<S: Store> Claimer<S> {
    /// Reads the ranges of these claims. It retries for as long as one of the claims is current.
    pub(super) async fn read_ranges(&self, claimed: &[ClaimedRow]) {
        let Some(source) = &self.ranges.source else { return };
        let mut attempts = 0;
        loop {
            // A row that was never claimed cannot have been resumed.
            let rows = Vec::from_iter(claimed.iter().filter(|ClaimedRow { want, claim, row }| {
                row.previous.epoch > 0 && !row.paused && self.current.is(&want.place, *claim)
            }));
            if rows.is_empty() {
                return;
            }

            match self.serialized_query("reading the events", source.dead_letter_ranges()).await {
                Ok(found) => return self.remember_ranges(&rows, &found),
                Err(failure) => {
                    let reason = format!("claim: {failure}");
                    if self.report_stall(
                        rows.iter().map(|ClaimedRow { want, .. }| &want.place),
                        "events",
                        &reason,
                    ) {
                        tracing::warn!("{reason}; trying again");
                    }
                }
            }

            attempts += 1;
            tokio::time::sleep(back_off(RETRY_DELAY, attempts)).await;
        }
    }

    fn remember_ranges(&self, rows: &[&ClaimedRow], found: &HashMap<TopicPartition, i64>) {
        let mut ends = self.ranges.ends.lock().unwrap_or_else(PoisonError::into_inner);
        // A later claim may have read newer ranges in the meantime.
        for ClaimedRow { want: Wanted { place, .. }, row, .. } in
            rows.iter().filter(|row| self.current.is(&row.want.place, row.claim))
        {
            let Some(&end) = found.get(place).filter(|end| **end > row.offset) else {
                ends.remove(place);
                continue;
            };
            if ends.insert(place.clone(), end) != Some(end) {
                log_partition!(
                    info,
                    place,
                    "{place}: bad records before offset {end} are saved as dead letters"
                );
            }
        }
    }
}
