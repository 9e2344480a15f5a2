//! Reads a partition's log directly from a broker's disk.
//!
//! Only the marker in the log determines whether a transactional record is committed. The coordinator may
//! have reported another outcome to the producer; see [`Broker::ended_records`].

use std::collections::HashMap;
use std::fs;
use std::path::PathBuf;

use kafka_protocol::records::{Record, RecordBatchDecoder};

use super::broker::Broker;

/// The last byte of a commit marker's key. In an abort marker, it is 0.
const COMMIT: u8 = 1;

/// A record of a transaction that has ended in its partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ended {
    /// Its offset.
    pub offset: i64,
    /// Its value, which is empty for a tombstone.
    pub value: Vec<u8>,
    /// Whether it was committed.
    pub is_committed: bool,
}

impl Broker {
    /// Returns the records of all ended transactions in this broker's log of a partition.
    ///
    /// Brokers do not always end a transaction as they reported to its producer. A coordinator treats a
    /// partition without a leader as deleted, and writes no marker there (KAFKA-20734, seen in 4.4.0). The
    /// records stay uncommitted, and share the outcome of the producer's next transaction in that partition.
    pub fn ended_records(&self, topic: &str, partition: i32) -> Vec<Ended> {
        let folder = fs::read_dir(self.partition_folder(topic, partition)).expect("the partition's folder");
        let files = folder.map(|entry| entry.expect("a file of the partition").path());
        let mut segments: Vec<PathBuf> =
            files.filter(|file| file.extension().is_some_and(|kind| kind == "log")).collect();
        // Segments are named after their first offset, padded with zeros.
        segments.sort();

        let mut open = HashMap::<i64, Vec<Ended>>::new();
        let mut ended = Vec::new();
        for record in segments.iter().flat_map(records) {
            if record.control {
                let committed = record.key.is_some_and(|key| key.last() == Some(&COMMIT));
                let transaction = open.remove(&record.producer_id).unwrap_or_default();
                ended.extend(
                    transaction.into_iter().map(|record| Ended { is_committed: committed, ..record }),
                );
            } else if record.transactional {
                let value = record.value.unwrap_or_default().to_vec();
                let pending = Ended { offset: record.offset, value, is_committed: false };
                open.entry(record.producer_id).or_default().push(pending);
            }
        }
        ended
    }
}

fn records(segment: &PathBuf) -> Vec<Record> {
    let mut bytes = bytes::Bytes::from(fs::read(segment).expect("reading a segment"));
    let batches = RecordBatchDecoder::decode_all(&mut bytes).expect("a segment of complete batches");
    batches.into_iter().flat_map(|batch| batch.records).collect()
}
