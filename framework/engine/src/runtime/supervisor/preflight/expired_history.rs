//! Warns before a first start if Kafka has deleted records that another consumer group has written.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::clients::kafka::Monitor;
use crate::config::SinkConfig;
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::store::Store;
use crate::runtime::supervisor::starts::from_kafka;
use crate::util::manual::REBUILDING;

/// Returns a warning for each topic that the sink is about to read from its beginning, and of which it will
/// get less than another group did. `topics` are the existing topics.
pub(super) async fn expired_history<S: Store>(
    settings: &SinkConfig,
    store: &S,
    monitor: &Monitor,
    topics: &BTreeMap<Arc<str>, i32>,
) -> Result<BTreeMap<Arc<str>, String>, Failure> {
    let reads_everything = settings.start == StartPolicy::Earliest && settings.start_group.is_none();
    let Some(tables) = store.tables().filter(|_| reads_everything) else { return Ok(BTreeMap::new()) };

    let mut others = tables.earlier_readers().await?;
    others.retain(|(_, place, _)| topics.get(&place.topic).is_some_and(|count| place.partition < *count));
    // Of several groups in a partition, the one that started first has lost the most.
    others.sort_by(|one, other| (&one.1, one.2).cmp(&(&other.1, other.2)));
    others.dedup_by(|next, kept| next.1 == kept.1);

    let places = Vec::from_iter(others.iter().map(|(_, place, _)| place.clone()));
    let mut lost = BTreeMap::new();
    for ((group, place, read), ends) in
        others.into_iter().zip(monitor.ends(&places).await.map_err(from_kafka)?)
    {
        // A partition without a leader must not delay the others, and `verify` repeats this check.
        let offsets = ends.map_or(0, |ends| ends.log_start.min(read.to) - read.from);
        if offsets > 0 {
            lost.entry(place.topic).or_insert((group, 0)).1 += offsets;
        }
    }

    let warning = |(topic, (group, offsets)): (Arc<str>, (String, i64))| {
        let message = format!(
            "Kafka has deleted {offsets} of the offsets that consumer group {group:?} has read. If this sink \
             rebuilds that group's table, the new table will lack their rows. See {REBUILDING}"
        );
        (topic, message)
    };
    Ok(lost.into_iter().map(warning).collect())
}
