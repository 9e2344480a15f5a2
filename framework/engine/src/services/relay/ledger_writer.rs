//! Writes the ledger, and brings it into a known state whenever a new producer takes over.
//!
//! Invariant: when [`LedgerWriter::take_over`] returns, no transaction of this relay is open in the ledger,
//! and every event that is known to be committed is named by a committed ledger record.

use std::time::{Duration, Instant};

use super::receipt::{HEADER, LedgerReceipt};
use super::run::RunningRelay;
use super::trouble::{self, transient};
use super::{LedgerRecord, Outbox, transactional_id};
use crate::clients::kafka::producer::{
    CommitOutcome, Header, OutgoingRecord, Producer, ProducerError, Transaction,
};
use crate::clients::kafka::receipt::{RecordCommitState, last_records};
use crate::clients::kafka::{ErrorCode, LogReader, PartitionBounds};
use crate::model::outbox::no_ledger;
use crate::model::position::{Interval, after};
use crate::model::store::Store;
use crate::runtime::supervisor::starts::from_kafka;
use crate::{Failure, Part, Record};

/// How many offsets at the end of the ledger are searched first for its last record.
const FIRST_WINDOW: i64 = 4;

pub(super) struct LedgerWriter<'r, S, K> {
    running: &'r RunningRelay<S, K>,
    id: String,
    /// The reader of the ledger. It is kept between transactions, because some brokers leave a gap before
    /// every record.
    reader: Option<LogReader>,
}

impl<'r, S: Store, K: Outbox<S>> LedgerWriter<'r, S, K> {
    pub(super) fn new(running: &'r RunningRelay<S, K>) -> Self {
        Self { running, id: transactional_id(&running.relay.settings.group), reader: None }
    }

    /// Fences all earlier producers and repairs their last transaction. Returns the producer and the ledger's
    /// end.
    pub(super) async fn take_over(&mut self) -> Result<(Producer, i64), Failure> {
        let (mut producer, mut ends) = self.open().await?;
        if ends.last_stable < ends.high_watermark {
            self.abort_open_records(producer).await?;
            (producer, ends) = self.open().await?;
        }
        let last = self.last_record(&ends).await;
        self.close_reader();
        if let Some(MissingRecord { value, rows, receipt }) = self.missing_record(last?.as_ref()).await? {
            let mut tx = producer.begin().map_err(|trouble| self.failure(&trouble, 0))?;
            self.append(&mut tx, &value, &receipt, ends.high_watermark).await?;
            if let (CommitOutcome::Aborted(trouble) | CommitOutcome::InDoubt(trouble), _) = tx.commit().await
            {
                return Err(self.failure(&trouble, 0));
            }
            // The new record is checked like any other.
            return Err(transient(format!(
                "Kafka committed {rows} events but aborted their ledger record, which has been written again"
            )));
        }
        // This is not the last stable offset, because committed records may follow another program's
        // transaction.
        Ok((producer, ends.high_watermark))
    }

    /// Sends a ledger record that must directly follow the records before `end`. Returns the offset after it.
    pub(super) async fn append(
        &mut self,
        tx: &mut Transaction,
        ledger: &[u8],
        receipt: &LedgerReceipt,
        end: i64,
    ) -> Result<i64, Failure> {
        let header = receipt.encode();
        let landed = self.send(tx, ledger, &[(HEADER.as_bytes(), Some(&header))]).await?;
        // If the record is elsewhere, the publisher may have missed one: a deposed leader reported the end,
        // or the topic was created again. Offsets without a record do no harm. Redpanda uses one for each
        // transaction.
        let gap = Interval { from: end, to: landed - 1 };
        if gap.from > gap.to || self.last_in(gap, |_| true).await?.is_some() {
            return Err(transient("the ledger does not end where it did; reading it again"));
        }
        Ok(landed)
    }

    async fn send(&self, tx: &mut Transaction, value: &[u8], headers: &[Header<'_>]) -> Result<i64, Failure> {
        let place = &self.running.relay.ledger;
        let (topic, partition) = (&*place.topic, Some(place.partition));
        tx.send(&OutgoingRecord {
            topic,
            partition,
            value: Some(value),
            headers,
            ..OutgoingRecord::default()
        });
        tx.flush().await.map_err(|trouble| self.failure(&trouble, value.len()))?;
        tx.ends()
            .remove(place)
            .ok_or_else(|| transient("Kafka did not report the offset of the ledger record"))
    }

    /// Opens a producer. The ends of the ledger are final only after that.
    async fn open(&self) -> Result<(Producer, PartitionBounds), Failure> {
        let relay = &self.running.relay;
        let properties = relay.settings.properties().map_err(transient)?;
        let opened = Producer::open(&properties, &self.id).await;
        let mut producer = opened.map_err(|trouble| trouble::of_producer(&trouble, &self.id))?;
        self.running.meter.producers.increment(1);
        producer.look_up(&relay.ledger.topic).await.map_err(|trouble| self.failure(&trouble, 0))?;
        Ok((producer, relay.ledger_ends().await?))
    }

    /// Aborts an empty ledger record. Its marker also aborts a record of ours that the brokers left without
    /// one (KAFKA-20734), which would block the ledger forever.
    async fn abort_open_records(&self, producer: Producer) -> Result<(), Failure> {
        let empty = LedgerRecord { source: self.running.source, entries: Vec::new() };
        let mut tx = producer.begin().map_err(|trouble| self.failure(&trouble, 0))?;
        self.send(&mut tx, &empty.encode(), &[]).await?;
        tx.abort().await;
        Ok(())
    }

    /// Returns the last record that names rows, whether or not it is committed. Every earlier record was
    /// checked before that one was written.
    async fn last_record(&mut self, ends: &PartitionBounds) -> Result<Option<LastRecord>, Failure> {
        let source = Some(self.running.source);
        let names_rows =
            |record: &Record<'_>| LedgerRecord::of(record, source).is_ok_and(|of| !of.entries.is_empty());
        let (mut to, mut window) = (ends.high_watermark, FIRST_WINDOW);
        while to > ends.log_start {
            let from = ends.log_start.max(to - window);
            if let Some(last) = self.last_in(Interval { from, to }, names_rows).await? {
                return Ok(Some(last));
            }
            (to, window) = (from, window * 2);
        }
        Ok(None)
    }

    /// Returns the last matching record of an interval, including aborted and open ones.
    async fn last_in(
        &mut self,
        mut interval: Interval,
        matches: impl Fn(&Record<'_>) -> bool,
    ) -> Result<Option<LastRecord>, Failure> {
        if interval.is_empty() {
            return Ok(None);
        }

        let relay = &self.running.relay;
        let failed = |why: String| transient(format!("reading the ledger {}: {why}", relay.ledger.topic));
        // The reader is put back only after a success, so that a failure leads to a client with current
        // secrets.
        let mut reader = match self.reader.take() {
            Some(reader) => reader,
            None => {
                let reader = relay.monitor.uncommitted_log_reader(&relay.settings.group, &relay.ledger);
                reader.map_err(|error| failed(error.to_string()))?
            }
        };

        reader.begin(interval.from).map_err(failed)?;
        let mut last = None;
        while let Some(part) = reader.next(&mut interval).await.map_err(failed)? {
            let offset = part.records().filter(&matches).last().map(|record| record.offset());
            last = offset.map(|offset| LastRecord { part, offset }).or(last);
        }

        self.reader = Some(reader);
        Ok(last)
    }

    /// Closes the reader on a blocking thread, because closing a client blocks.
    fn close_reader(&mut self) {
        let reader = self.reader.take();
        tokio::task::spawn_blocking(move || drop(reader));
    }

    /// Reads back the transaction of the last record, and restores the list of recently committed events from
    /// it. Returns the record to write if Kafka aborted the last one but committed some of its events
    /// (KAFKA-21349).
    async fn missing_record(&self, last: Option<&LastRecord>) -> Result<Option<MissingRecord>, Failure> {
        let RunningRelay { relay, verifier, source, .. } = self.running;
        let Some(record) = last.and_then(LastRecord::record) else { return Ok(None) };
        let ledger = LedgerRecord::of(&record, Some(*source)).ok();
        let header = ledger.as_ref().zip(record.headers().last(HEADER));
        // Earlier releases wrote no receipt.
        let receipt = header.and_then(|(ledger, header)| LedgerReceipt::decode(header, ledger));
        let (Some(ledger), Some(mut receipt)) = (ledger, receipt) else { return Ok(None) };

        let events = verifier.verify(&receipt.events).await?;
        let mut committed = events.with(RecordCommitState::Committed);
        // Trusted commits were never read back. If a marker of theirs was missing, an abort may have hit them
        // since.
        let mut recent = receipt.earlier.clone();
        recent.extend(committed.clone());
        recent.insert(relay.ledger.clone(), after(record.offset()));
        let read = relay.monitor.read_back(&relay.settings.group, &recent, Duration::ZERO).await;
        let read = read.map_err(from_kafka)?;
        let (mut lost, mut open) =
            (read.with(RecordCommitState::Aborted), read.with(RecordCommitState::Open));
        if open.contains_key(&relay.ledger) {
            return Err(transient(trouble::not_applied(after(record.offset()))));
        }
        let is_aborted = lost.remove(&relay.ledger).is_some();
        if is_aborted {
            // The rows of this record are still in the outbox.
            lost.retain(|place, _| committed.remove(place).is_none());
        } else {
            open.extend(events.with(RecordCommitState::Open));
        }
        if !lost.is_empty() {
            tracing::error!(
                "{}: events are lost: Kafka aborted them after it had confirmed their commit, and their rows are \
                 deleted. They end at {}. Copy them from there with a read_uncommitted consumer",
                relay.settings.name,
                last_records(&lost)
            );
        }
        let now = Instant::now();
        self.running.progress().written =
            open.iter().map(|(place, end)| (place.clone(), (*end, now))).collect();
        receipt.earlier = open;
        if !is_aborted || committed.is_empty() {
            return Ok(None);
        }
        let (ledger, receipt) =
            receipt.select(&ledger, |place| place.is_some_and(|p| committed.contains_key(p)));
        Ok(Some(MissingRecord { value: ledger.encode(), rows: ledger.entries.len(), receipt }))
    }

    fn failure(&self, trouble: &ProducerError, bytes: usize) -> Failure {
        let relay = &self.running.relay;
        let topic = &relay.ledger.topic;
        match trouble.code {
            ErrorCode::UnknownTopic | ErrorCode::UnknownPartition | ErrorCode::UnknownTopicOrPartition => {
                transient(no_ledger(&relay.settings.name, topic))
            }
            ErrorCode::InvalidRecord => {
                transient(format!("the ledger {topic} must have cleanup.policy = delete"))
            }
            _ if trouble.is_refusal() => {
                transient(format!("the ledger record: {}", trouble::refused(trouble, topic, bytes)))
            }
            _ => trouble::of_producer(trouble, &self.id),
        }
    }
}

/// A record of the ledger, with the part that owns its bytes.
struct LastRecord {
    part: Part,
    offset: i64,
}

impl LastRecord {
    fn record(&self) -> Option<Record<'_>> {
        self.part.records().find(|record| record.offset() == self.offset)
    }
}

/// A ledger record for committed events whose own record was aborted.
struct MissingRecord {
    value: Vec<u8>,
    rows: usize,
    receipt: LedgerReceipt,
}
