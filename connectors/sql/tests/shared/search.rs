//! Finds bad records as the engine does. The tests of the SQL connectors include this file.

use oncesink::{BadRecord, Batch, Class, SinkError, Written};

/// Commits the good records of a batch in order, and returns the bad ones.
pub(crate) async fn split_until_written(
    batch: Batch,
    commit: impl AsyncFn(Batch) -> Result<Written, SinkError>,
) -> Vec<BadRecord> {
    let mut pending = Vec::from_iter(batch.parts().iter().rev().cloned());
    let mut all_bad = Vec::new();
    while let Some(mut part) = pending.pop() {
        let mut batch = Batch::new(vec![part.clone()]);
        batch.suspect();
        let found = match commit(batch).await {
            Ok(_) => continue,
            Err(SinkError::Bad(found)) => found,
            Err(SinkError::Failed(failure)) => {
                assert_eq!(failure.class, Class::BadRecord, "{failure}");
                if let Some((left, right)) = part.halves() {
                    pending.extend([right, left]);
                    continue;
                }
                assert!(failure.data.is_some(), "{failure}");
                let offset = part.records().next().unwrap().offset();
                vec![failure.into_bad_record(part.topic_partition().clone(), offset)]
            }
        };
        assert!(found.iter().all(|bad| part.set_aside(bad.clone())), "{found:?}");
        all_bad.extend(found);
        pending.push(part);
    }
    all_bad.sort_by_key(|bad| bad.offset);
    all_bad
}
