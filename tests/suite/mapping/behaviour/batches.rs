//! Runs a case with every division of its records into batches. Bad records are removed and the rest is
//! retried, as under the policy `dead-letter`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink::internal::{Decision, PartitionTail};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::store::Store;
use oncesink::{
    BadRecord, Batch, Class, Failure, Part, Sink, SinkError, SliceBuilder, TopicPartition, Written,
};

use super::case::{Case, Rec, RecordCounts};
use super::database::CaseDatabase;

/// With this many rows, every connector uses its statements for large batches.
const LARGE: usize = 1001;
/// The partition of the filler records, which no case uses.
const FILLERS_PARTITION: i32 = 99;

/// The columns of the offsets table that a sink reads before it infers a delete.
const OFFSETS_TABLE: &str =
    "CREATE TABLE kafka_offsets (topic varchar(249), partition_id integer, last_offset bigint, sink text)";

/// A record and its offset.
type Placed = (Rec, i64);
/// Topic, partition and offset.
type Place = (String, i32, i64);

pub(crate) async fn run<W: CaseDatabase>(name: &str, case: Case) {
    if let Some(needed) = case.needs
        && !W::has_type(needed).await
    {
        return;
    }
    let all = case.records.len().max(1);
    let sizes: BTreeSet<usize> = if case.whole { [all.div_ceil(2), all].into() } else { [1, 2, all].into() };
    for size in sizes {
        write_and_check::<W>(name, &case, size, false).await;
    }
    if !case.fillers.is_empty() {
        write_and_check::<W>(name, &case, all, true).await;
    }
}

/// Writes a case in batches of `size` records. With `large`, each batch gets fillers, so that it takes the
/// path for large batches.
pub(super) async fn write_case<W: CaseDatabase>(
    name: &str,
    case: &Case,
    size: usize,
    large: bool,
) -> (W, Vec<BadRecord>, RecordCounts) {
    let ddl: Vec<String> = case.ddl_on(W::DATABASE).map(W::dialect).collect();
    let ddl: Vec<&str> = ddl.iter().map(String::as_str).collect();
    // Schema names are truncated to 63 bytes, so leave room for the unique suffix.
    let db = W::new(name.get(..32).unwrap_or(name), &ddl).await;
    if case.may_infer_deletes() {
        db.execute(OFFSETS_TABLE).await;
    }

    let placed = with_offsets(&case.records);
    let mut written = RecordCounts::default();
    let mut bad: Vec<BadRecord> = Vec::new();
    let (sink, mut session) = open(&db, case, &placed).await;
    for batch in placed.chunks(size) {
        let mut records = batch.to_vec();
        if large {
            records.extend(fillers(case));
        }
        let mut writer = Writer {
            db: &db,
            sink: &sink,
            case,
            placed: &placed,
            session,
            bad: BTreeMap::new(),
            counts: RecordCounts::default(),
        };
        writer.write(&records).await;
        let Writer { counts, bad: found, session: kept, .. } = writer;
        session = kept;
        bad.extend(found.into_values());
        written.read += batch.len();
        written.written += counts.written;
        written.collapsed += counts.collapsed;
        written.deleted += counts.deleted;
        written.skipped += counts.skipped;
    }
    written.bad = bad.len();
    if large {
        db.execute(&case.delete_fillers).await;
    }
    (db, bad, written)
}

/// Writes a case like [`write_case`], and checks the result.
async fn write_and_check<W: CaseDatabase>(name: &str, case: &Case, size: usize, large: bool) {
    let (db, bad, written) = write_case::<W>(name, case, size, large).await;
    let context =
        format!("{name} on {:?}, batches of {size}{}", W::DATABASE, if large { ", large" } else { "" });
    let expected = case.expected_on(W::DATABASE);
    let messages: Vec<&str> = bad.iter().map(|bad| bad.message.as_str()).collect();
    let mut found: Vec<_> = bad
        .iter()
        .map(|bad| (&*bad.place.topic, bad.place.partition, bad.offset, bad.code(), bad.column.as_deref()))
        .collect();
    found.sort_unstable();
    assert_eq!(found, expected.bad, "{context}: bad records: {messages:#?}");
    for bad in bad.iter() {
        assert!(
            bad.reason.is_skippable() || bad.decision.is_some(),
            "{context}: no decision is named: {bad}"
        );
        assert_eq!(bad.decision, Decision::of_stored_reason(&bad.message), "{context}: {bad}");
    }
    for advice in &expected.advice {
        assert!(
            messages.iter().any(|message| message.contains(advice)),
            "{context}: {advice}: {messages:#?}"
        );
    }
    for (query, rows) in &expected.rows {
        assert_eq!(&db.rows(query).await, rows, "{context}: {query}");
    }
    if let Some(counts) = expected.counts.filter(|_| size >= case.records.len() && !large) {
        assert_eq!(written, counts, "{context}: the record counts");
    }
}

fn with_offsets(records: &[Rec]) -> Vec<Placed> {
    let mut next: BTreeMap<(&str, i32), i64> = BTreeMap::new();
    records
        .iter()
        .map(|rec| {
            let offset = next.entry((&rec.topic, rec.partition)).or_default();
            *offset += 1 + i64::from(rec.follows_gap);
            (rec.clone(), *offset - 1)
        })
        .collect()
}

fn fillers(case: &Case) -> impl Iterator<Item = Placed> + '_ {
    let filled = |text: &Option<Vec<u8>>, n: usize| {
        let text = text.as_ref().map(|bytes| String::from_utf8(bytes.clone()).unwrap());
        text.map(|text| text.replace("{n}", &n.to_string()).into_bytes())
    };
    case.fillers.iter().enumerate().flat_map(move |(nth, template)| {
        (0..LARGE).map(move |row| {
            let n = 1000 + nth * LARGE + row;
            let key = filled(&template.key, n);
            let value = filled(&template.value, n);
            (Rec { key, value, partition: FILLERS_PARTITION, ..template.clone() }, n as i64)
        })
    })
}

async fn open<W: CaseDatabase>(
    db: &W,
    case: &Case,
    records: &[Placed],
) -> (W::Sink, Option<<W::Store as Store>::Session>) {
    let config: ConfiguredTableMappings = serde_json::from_str(&db.named(&case.keys)).unwrap();
    let topics: BTreeSet<String> = records.iter().map(|(rec, _)| rec.topic.clone()).collect();
    let session = db.store().connect().await.unwrap();
    let mut tx = db.store().begin(session, <W::Sink as Sink<W::Store>>::STATEMENTS).await.unwrap();
    let sink = W::Sink::open(config, &Vec::from_iter(topics), &mut tx).await;
    (sink.unwrap_or_else(|error| panic!("{error}")), db.store().rollback(tx).await)
}

/// Writes one batch, and collects its bad records.
struct Writer<'w, W: CaseDatabase> {
    db: &'w W,
    sink: &'w W::Sink,
    case: &'w Case,
    /// All records of the case.
    placed: &'w [Placed],
    session: Option<<W::Store as Store>::Session>,
    bad: BTreeMap<Place, BadRecord>,
    counts: RecordCounts,
}

impl<W: CaseDatabase> Writer<'_, W> {
    /// Writes the records in one transaction, without the bad ones. If the server rejects a record without
    /// identifying it, the two halves are written in order.
    async fn write(&mut self, records: &[Placed]) {
        loop {
            let rest: Vec<&Placed> =
                records.iter().filter(|placed| !self.bad.contains_key(&place(placed))).collect();
            match self.attempt(records).await {
                Ok(written) => return self.count(&rest, &written),
                Err(SinkError::Bad(bad)) => {
                    assert!(!bad.is_empty());
                    for bad in bad {
                        let place = (bad.place.topic.to_string(), bad.place.partition, bad.offset);
                        assert!(self.bad.insert(place, bad).is_none(), "a record was rejected twice");
                    }
                }
                Err(SinkError::Failed(failure)) if failure.class == Class::BadRecord => match rest.as_slice()
                {
                    [one] => {
                        let bad = to_bad_record(one, failure);
                        self.bad.insert(place(one), bad);
                    }
                    _ => {
                        let (first, second) = records.split_at(records.len() / 2);
                        Box::pin(self.write(first)).await;
                        return Box::pin(self.write(second)).await;
                    }
                },
                Err(error) => panic!("{error}"),
            }
        }
    }

    async fn attempt(&mut self, records: &[Placed]) -> Result<Written, SinkError> {
        let mut parts = parts(records, self.placed);
        for part in &mut parts {
            self.bad.values().for_each(|bad| _ = part.set_aside(bad.clone()));
        }

        let mut batch = Batch::new(parts);
        self.case.schemas.serve(batch.parts());
        batch.set_encoded(self.sink.encode(&batch)?);
        let store = self.db.store();
        let session = match self.session.take() {
            Some(session) => session,
            None => store.connect().await?,
        };
        let mut tx = store.begin(session, self.sink.statements()).await?;
        let outcome = match self.sink.write(&mut tx, &batch).await {
            Ok(written) => store.guard(&mut tx).await.map(|()| written).map_err(SinkError::from),
            Err(error) => Err(error),
        };
        match outcome {
            Ok(written) => {
                let committed = store.commit(tx).await;
                self.session = Some(committed.unwrap_or_else(|error| panic!("COMMIT: {error:?}")));
                Ok(written)
            }
            Err(error) => {
                self.session = store.rollback(tx).await;
                Err(error)
            }
        }
    }

    fn count(&mut self, records: &[&Placed], written: &Written) {
        let total = written.total();
        assert_eq!(total.total(), records.len(), "the record counts do not add up");
        self.counts.written += total.records;
        self.counts.collapsed += total.collapsed;
        self.counts.deleted += total.deleted;
        self.counts.skipped += total.skipped;
    }
}

fn place((rec, offset): &Placed) -> Place {
    (rec.topic.clone(), rec.partition, *offset)
}

/// Converts the server's error for a single record into a bad record, as the engine does.
fn to_bad_record((rec, offset): &Placed, failure: Failure) -> BadRecord {
    assert!(failure.data.is_some(), "the details of the rejected data are missing: {failure}");
    failure.into_bad_record(TopicPartition::new(rec.topic.as_str(), rec.partition), *offset)
}

/// Returns the parts of a batch, as a sink reads them that has started after the beginning of each partition.
fn parts(records: &[Placed], all: &[Placed]) -> Vec<Part> {
    let push = |slice: &mut SliceBuilder, (rec, offset): &Placed| {
        let headers = rec.headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref()));
        slice.push(*offset, Some(rec.timestamp), None, rec.key.as_deref(), rec.value.as_deref(), headers);
    };

    let mut slices: BTreeMap<(&str, i32), (PartitionTail, SliceBuilder)> = BTreeMap::new();
    for placed @ (rec, offset) in records {
        let (_, slice) = slices.entry((&rec.topic, rec.partition)).or_insert_with(|| {
            let place = TopicPartition::new(rec.topic.as_str(), rec.partition);
            let is_earlier = |(other, at): &&Placed| {
                (&other.topic, other.partition) == (&rec.topic, rec.partition) && at < offset
            };

            let mut earlier = SliceBuilder::new(place.clone(), 0);
            all.iter().rfind(is_earlier).inspect(|previous| push(&mut earlier, previous));
            let mut tail = PartitionTail::new(place.clone(), offset - i64::from(rec.follows_gap), false);
            tail.finish(earlier);
            (tail, SliceBuilder::new(place, *offset))
        });
        push(slice, placed);
    }
    slices.into_values().map(|(mut tail, slice)| Part::whole(Arc::new(tail.finish(slice)))).collect()
}
