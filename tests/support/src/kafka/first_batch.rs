//! Lets a producer's first batch for a topic meet a leader change, on the [`Network`](super::Network).
//!
//! The error is delivered only after the producer has sent its second batch, which the broker accepts.

use std::sync::Mutex;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::ApiKey;
use tokio::sync::watch;

use super::replies::find;

/// What the broker does with a batch that is answered with `NOT_LEADER_OR_FOLLOWER`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FirstBatch {
    /// The batch is not in the log.
    Refused,
    /// The batch is in the log.
    Appended,
}

/// The fault of one client.
#[derive(Debug, Default)]
pub(super) struct FirstBatchFault {
    target: Mutex<Option<(String, FirstBatch)>>,
    /// The number of Produce requests for the topic.
    batches: watch::Sender<u64>,
}

impl FirstBatchFault {
    pub(super) fn arm(&self, topic: &str, fate: FirstBatch) {
        *self.target.lock().expect("the fault's lock") = Some((topic.to_owned(), fate));
    }

    /// Counts a request, and returns its correlation id if it is the first batch.
    pub(super) fn on_request(&self, frame: &mut [u8]) -> Option<[u8; 4]> {
        let (topic, fate) = self.target.lock().expect("the fault's lock").clone()?;
        if frame[4..6] != (ApiKey::Produce as i16).to_be_bytes() {
            return None;
        }
        let partition = find_partition(frame, &topic)?;

        self.batches.send_modify(|batches| *batches += 1);
        if *self.batches.borrow() > 1 {
            return None;
        }

        // The partition's log learns nothing of a batch that names a partition that does not exist.
        if fate == FirstBatch::Refused {
            frame[partition] = 1;
        }
        frame[8..].first_chunk().copied()
    }

    /// Puts the error into the response to the first batch.
    pub(super) async fn fail(&self, response: &mut [u8]) {
        let _ = self.batches.subscribe().wait_for(|batches| *batches > 1).await;

        let (topic, _) = self.target.lock().expect("the fault's lock").clone().expect("an armed fault");
        let partition = find_partition(response, &topic).expect("the topic in a Produce response");
        response[partition] = 0;
        let error = ResponseError::NotLeaderOrFollower.code().to_be_bytes();
        response[partition + 4..partition + 6].copy_from_slice(&error);
    }
}

/// Returns the position of the first partition number in a Produce request or response. In versions 9 to 12,
/// only the length of an array lies between it and the topic.
fn find_partition(frame: &[u8], topic: &str) -> Option<usize> {
    Some(find(frame, topic.as_bytes())? + topic.len() + 1)
}
