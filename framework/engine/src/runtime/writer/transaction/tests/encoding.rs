//! A sink that was opened again confirms the bad records of a batch without encoding the others.

use super::*;
use crate::model::batch::Encoded;
use crate::model::sink::Provenance;

/// A sink that rejects some offsets, and remembers the size of each batch that it has encoded.
struct RejectingSink<const IS_BUILT_IN: bool> {
    rejected: Vec<i64>,
    sizes: Arc<Mutex<Vec<usize>>>,
}

#[async_trait::async_trait]
impl<const IS_BUILT_IN: bool> Sink<ScriptedStore> for RejectingSink<IS_BUILT_IN> {
    const KIND: &'static str = "rejecting";
    const PROVENANCE: Provenance = if IS_BUILT_IN { Provenance::BuiltIn } else { Provenance::Custom };
    type Config = Vec<i64>;

    async fn open(rejected: Vec<i64>, _: &[String], (): &mut ()) -> Result<Self, SinkError> {
        Ok(Self { rejected, sizes: Default::default() })
    }

    fn target(&self, topic: &str) -> String {
        topic.to_owned()
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.sizes.lock().unwrap().push(batch.len());

        let rejected = batch.records().filter(|record| self.rejected.contains(&record.offset()));
        let bad = Vec::from_iter(rejected.map(|record| record.bad_record(crate::Reason::Rejected, "no")));
        if bad.is_empty() { Ok(Encoded::new(batch.len())) } else { Err(SinkError::Bad(bad)) }
    }

    async fn write(&self, (): &mut (), batch: &Batch) -> Result<Written, SinkError> {
        Ok(Written::records(batch.len()))
    }
}

/// Encodes a batch with a new sink. Returns the bad offsets, and the sizes of the batches that the sink has
/// seen.
fn encode(batch: &mut Batch, number: u64, is_built_in: bool, rejected: &[i64]) -> (Vec<i64>, Vec<usize>) {
    let (rejected, sizes) = (rejected.to_vec(), Arc::default());
    let sink = if is_built_in {
        erase(RejectingSink::<true> { rejected, sizes: Arc::clone(&sizes) })
    } else {
        erase(RejectingSink::<false> { rejected, sizes: Arc::clone(&sizes) })
    };
    let opened = OpenedSink { sink, topics: Arc::default(), reread: None, number };

    let bad = match opened.encode(batch) {
        Ok(()) => Vec::new(),
        Err(SinkError::Bad(records)) => records.iter().map(|bad| bad.offset).collect(),
        Err(SinkError::Failed(failure)) => panic!("{failure}"),
    };
    (bad, sizes.lock().unwrap().clone())
}

#[test]
fn whole_batch_is_encoded_again_only_if_a_verdict_changes_or_the_sink_is_custom() {
    let mut slice = crate::SliceBuilder::new(crate::TopicPartition::new("t", 0), 0);
    (0..10).for_each(|offset| slice.push(offset, None, None, None, Some(b"{}"), []));
    let mut batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);

    assert_eq!(encode(&mut batch, 1, true, &[3, 7]), (vec![3, 7], vec![10]));
    assert_eq!(encode(&mut batch, 2, true, &[3, 7]), (vec![3, 7], vec![2]));
    assert_eq!(encode(&mut batch, 3, false, &[3, 7]), (vec![3, 7], vec![10]));
    assert_eq!(encode(&mut batch, 4, true, &[1, 7]), (vec![1, 7], vec![2, 10]));
    assert_eq!(encode(&mut batch, 5, true, &[]), (vec![], vec![2, 10]));
    assert_eq!(batch.encoded::<usize>(), Some(&10));
}
