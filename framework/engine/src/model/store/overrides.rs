//! Records the offsets of other programs that a `reset` has overridden.
//!
//! While a consumer group has members, only they can change its offsets, so a reset leaves a note in the
//! store instead. A note covers one offset of one partition, and so does not hide the other program's further
//! progress. It is stored like a pattern, as a topic without partitions, which every store can hold.
//!
//! Invariant: the name of a note is a stored format, and must never change.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Identity, Starts, Store, TopicIdentity};
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;

type OffsetMap = BTreeMap<TopicPartition, i64>;

/// Returns a name that no topic can have. The topic's own name may already fill the column, so it is hashed.
fn note_name(place: &TopicPartition, offset: i64) -> Arc<str> {
    let topic = hex::encode(&openssl::sha::sha256(place.topic.as_bytes())[..8]);
    format!("(overridden {topic}/{}@{offset})", place.partition).into()
}

/// Records that these offsets in the sink's consumer group are to be ignored.
///
/// # Errors
/// Returns the classified database error.
pub async fn record(store: &impl Store, identity: &Identity, offsets: &OffsetMap) -> Result<(), Failure> {
    for (place, offset) in offsets {
        let name = note_name(place, *offset);
        let topic = TopicIdentity { name: Arc::clone(&name), id: "".into(), target: name };
        let note = Starts { topic, policy: StartPolicy::Earliest, first: Vec::new(), beginning: Vec::new() };
        store.register(identity, &note).await?;
    }
    Ok(())
}

/// Returns those of the offsets that no reset has overridden.
pub(crate) async fn remaining(store: &impl Store, offsets: &OffsetMap) -> Result<OffsetMap, Failure> {
    if offsets.is_empty() {
        return Ok(OffsetMap::new());
    }

    let names = Vec::from_iter(offsets.iter().map(|(place, offset)| note_name(place, *offset)));
    let noted = offsets.clone().into_iter().zip(store.recorded(&names).await?);
    Ok(noted.filter(|(_, note)| note.is_none()).map(|(offset, _)| offset).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_note_does_not_change() {
        assert_eq!(&*note_name(&TopicPartition::new("abc", 2), 40), "(overridden ba7816bf8f01cfea/2@40)");
    }
}
