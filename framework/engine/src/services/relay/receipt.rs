//! The header of a ledger record that says where the events of its rows were written.
//!
//! This is stored data, and releases without it ignore it. It consists of the version 1, two receipts, and
//! two bytes for each row of the record. A receipt is the number of its topics, and for each topic the name,
//! the number of partitions, and each partition (4 bytes) with its end offset (8 bytes). Counts have 4 bytes,
//! and numbers are big-endian.

use std::collections::HashMap;

use bytes::{Buf, BufMut};

use super::ledger::{put_text, text};
use super::{LedgerEntry, LedgerRecord};
use crate::clients::kafka::receipt::TransactionReceipt;
use crate::model::record::TopicPartition;

/// The name of the header.
pub(super) const HEADER: &str = "oncesink.receipt";
const VERSION: u8 = 1;
/// Stands for the partition of a dead event, which was not sent.
const NOT_SENT: u16 = u16::MAX;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct LedgerReceipt {
    /// Where the events of this record end.
    pub(super) events: TransactionReceipt,
    /// Where earlier committed events end that have not been seen below the last stable offset yet. A
    /// successor needs these to avoid aborting events whose commit marker is missing.
    pub(super) earlier: TransactionReceipt,
    /// For each row, the index of its partition in `events`.
    rows: Vec<u16>,
}

impl LedgerReceipt {
    /// Creates a receipt. `rows` has the topic and partition of each row, or `None` for a dead event.
    pub(super) fn new<'t>(
        events: TransactionReceipt,
        earlier: TransactionReceipt,
        rows: impl IntoIterator<Item = Option<(&'t str, i32)>>,
    ) -> Self {
        let numbered = events.keys().zip(0..NOT_SENT);
        let indexes: HashMap<(&str, i32), u16> =
            numbered.map(|(place, index)| ((&*place.topic, place.partition), index)).collect();
        let index = |row: Option<(&str, i32)>| row.and_then(|row| indexes.get(&row).copied());
        let rows = rows.into_iter().map(|row| index(row).unwrap_or(NOT_SENT)).collect();
        Self { events, earlier, rows }
    }

    /// Returns the rows of the ledger record whose partition `keep` accepts, and their receipt. A dead event
    /// has no partition.
    pub(super) fn select<'l>(
        &self,
        ledger: &LedgerRecord<'l>,
        keep: impl Fn(Option<&TopicPartition>) -> bool,
    ) -> (LedgerRecord<'l>, Self) {
        let places: Vec<&TopicPartition> = self.events.keys().collect();
        let rows = self.rows.iter().map(|index| places.get(usize::from(*index)).copied());
        let (entries, rows): (Vec<LedgerEntry<'l>>, Vec<Option<&TopicPartition>>) =
            ledger.entries.iter().cloned().zip(rows).filter(|(_, place)| keep(*place)).unzip();
        let mut events = self.events.clone();
        events.retain(|place, _| keep(Some(place)));
        let rows = rows.into_iter().map(|row| row.map(|place| (&*place.topic, place.partition)));
        (LedgerRecord { source: ledger.source, entries }, Self::new(events, self.earlier.clone(), rows))
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        put_receipt(&mut bytes, &self.events);
        put_receipt(&mut bytes, &self.earlier);
        self.rows.iter().for_each(|index| bytes.put_u16(*index));
        bytes
    }

    /// Returns `None` unless the header describes exactly the rows of this ledger record.
    pub(super) fn decode(header: &[u8], ledger: &LedgerRecord<'_>) -> Option<Self> {
        let mut bytes = header.strip_prefix(&[VERSION])?;
        let (events, earlier) = (receipt(&mut bytes)?, receipt(&mut bytes)?);
        let rows: Vec<u16> = std::iter::from_fn(|| bytes.try_get_u16().ok()).collect();
        (rows.len() == ledger.entries.len()).then_some(Self { events, earlier, rows })
    }
}

fn put_receipt(bytes: &mut Vec<u8>, receipt: &TransactionReceipt) {
    let ends = Vec::from_iter(receipt);
    let topics = Vec::from_iter(ends.chunk_by(|a, b| a.0.topic == b.0.topic));
    bytes.put_uint(topics.len() as u64, 4);
    for partitions in topics {
        put_text(bytes, partitions.first().map_or("", |(place, _)| &place.topic));
        bytes.put_uint(partitions.len() as u64, 4);
        for (place, end) in partitions {
            bytes.put_i32(place.partition);
            bytes.put_i64(**end);
        }
    }
}

fn receipt(bytes: &mut &[u8]) -> Option<TransactionReceipt> {
    let mut receipt = TransactionReceipt::new();
    for _ in 0..bytes.try_get_u32().ok()? {
        let topic = text(bytes)?;
        for _ in 0..bytes.try_get_u32().ok()? {
            receipt.insert(TopicPartition::new(topic, bytes.try_get_i32().ok()?), bytes.try_get_i64().ok()?);
        }
    }
    Some(receipt)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ledger(positions: &[i64]) -> LedgerRecord<'static> {
        let entries =
            positions.iter().map(|position| LedgerEntry { position: *position, id: "e".into(), dead: None });
        LedgerRecord { source: uuid::Uuid::nil(), entries: entries.collect() }
    }

    fn example() -> LedgerReceipt {
        let events = [(0, 7), (2, 9)].map(|(partition, end)| (TopicPartition::new("t", partition), end));
        LedgerReceipt::new(events.into(), TransactionReceipt::new(), [Some(("t", 2)), None, Some(("t", 0))])
    }

    #[test]
    fn encoding_of_version_1_is_stable() {
        let stored = b"\x01\0\0\0\x01\0\0\0\x01t\0\0\0\x02\0\0\0\0\0\0\0\0\0\0\0\x07\0\0\0\x02\0\0\0\0\0\0\0\x09\0\0\0\0\0\x01\xff\xff\0\0";
        assert_eq!(example().encode(), stored);
        assert_eq!(LedgerReceipt::decode(stored, &ledger(&[1, 2, 3])), Some(example()));
        assert_eq!(LedgerReceipt::decode(stored, &ledger(&[1, 2])), None);
    }

    #[test]
    fn rows_are_selected_by_their_partition() {
        let (rows, receipt) =
            example().select(&ledger(&[1, 2, 3]), |place| place.is_none_or(|p| p.partition == 2));
        assert_eq!(rows, ledger(&[1, 2]));
        assert_eq!((receipt.events.len(), receipt.rows), (1, vec![0, NOT_SENT]));
    }
}
