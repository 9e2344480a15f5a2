//! [`RedisSink`], which applies the configured operations to each record.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::entries::{EntryStore, EntryTx};
use oncesink_engine::internal::sink::{BuiltInSink, Provenance, RecordJudgement, SinkFacts};
use oncesink_engine::{
    Account, Batch, Encoded, Failure, MappingSummary, Preview, Record, Sink, SinkError, Statements, Touches,
    Written,
};
use oncesink_mapping::internal::extract::Extractor;

use crate::config::{Command, OperationMapping, RedisConfig};
use crate::encode::OperationEncoder;
use crate::operation::{Change, Expiry, Field, Operation};
use crate::target::{Redis, RedisTx};

/// The sink for `kind = "redis"`.
#[derive(Debug)]
pub struct RedisSink {
    extractor: Extractor,
    by_topic: BTreeMap<String, Vec<OperationMapping>>,
}

/// The operations of a batch, with one list for each of its parts.
#[derive(Default)]
struct EncodedBatch {
    parts: Vec<Arc<Vec<Operation>>>,
    written: Written,
}

impl RedisSink {
    /// Compiles the operations for these topics.
    #[doc(hidden)]
    pub fn new(config: &RedisConfig, topics: &[String]) -> Result<Self, Failure> {
        let wrong =
            |why: String| Failure::configuration(format!("[[{}.operations]]: {why}", Failure::SINK_SECTION));
        let mut sink = Self { extractor: Extractor::default(), by_topic: BTreeMap::new() };
        for topic in topics {
            let mappings = config.mappings(Some(topic)).map_err(wrong)?;
            sink.extractor.add(topic, mappings.iter().map(|mapping| &mapping.selection)).map_err(wrong)?;
            sink.by_topic.insert(topic.clone(), mappings);
        }
        Ok(sink)
    }

    /// Adds the operations of a batch to a transaction.
    #[doc(hidden)]
    pub fn add_batch(&self, tx: &mut RedisTx, batch: &Batch) -> Result<Written, SinkError> {
        let encoded = match batch.encoded::<EncodedBatch>() {
            Some(encoded) => encoded,
            None => &self.encode_batch(batch)?,
        };
        tx.parts.extend(encoded.parts.iter().cloned());
        Ok(encoded.written.clone())
    }

    fn mappings(&self, topic: &str) -> &[OperationMapping] {
        self.by_topic.get(topic).map_or(&[], Vec::as_slice)
    }

    fn writing(&self, topic: &str) -> impl Iterator<Item = &OperationMapping> {
        self.mappings(topic).iter().filter(|mapping| mapping.command != Command::Skip)
    }

    fn encode_batch(&self, batch: &Batch) -> Result<EncodedBatch, SinkError> {
        let (mut encoded, mut bad) = (EncodedBatch::default(), Vec::new());
        for part in batch.parts().iter().filter(|part| !part.is_empty()) {
            let topic = &part.topic_partition().topic;
            let mut encoder = OperationEncoder::new(self.mappings(topic));
            self.extractor.read(topic, part.records(), &mut encoder)?;
            encoded.written.topic(topic).add(&encoder.counts);
            encoded
                .written
                .add_rows(topic, encoder.operations.iter().filter(|one| !one.change.deletes()).count());
            encoded.parts.push(Arc::new(encoder.operations));
            bad.append(&mut encoder.bad);
        }
        if bad.is_empty() { Ok(encoded) } else { Err(SinkError::Bad(bad)) }
    }

    fn operations(&self, record: &Record<'_>) -> Result<Vec<Operation>, SinkError> {
        let mut encoder = OperationEncoder::new(self.mappings(record.topic()));
        self.extractor.read(record.topic(), std::iter::once(*record), &mut encoder)?;
        if encoder.bad.is_empty() { Ok(encoder.operations) } else { Err(SinkError::Bad(encoder.bad)) }
    }
}

#[async_trait]
impl Sink<EntryStore<Redis>> for RedisSink {
    const KIND: &'static str = "redis";
    const PROVENANCE: Provenance = Provenance::BuiltIn;
    const STATEMENTS: Statements = Statements::Known;
    type Config = RedisConfig;

    async fn open(config: RedisConfig, topics: &[String], _: &mut EntryTx<Redis>) -> Result<Self, SinkError> {
        Ok(Self::new(&config, topics)?)
    }

    fn target(&self, topic: &str) -> String {
        // The names are a part of the sink's stored identity, which must not depend on their order.
        let names: BTreeSet<&str> = self.writing(topic).map(|mapping| &*mapping.name).collect();
        if names.is_empty() { "no key".to_owned() } else { Vec::from_iter(names).join(", ") }
    }

    async fn holds_rows(&self, tx: &mut EntryTx<Redis>, topic: &str) -> Result<bool, SinkError> {
        for (index, mapping) in self.mappings(topic).iter().enumerate() {
            let of_all_topics = Vec::from_iter(self.by_topic.values().map(|mappings| &mappings[index].key));
            if mapping.command.accumulates() && tx.may_have_key(&mapping.key, &of_all_topics).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        Ok(self.operations(record)?.first().map(preview))
    }

    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        Ok(self.operations(record)?.iter().map(|one| (one.name.to_string(), preview(one))).collect())
    }

    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        let sums = |operation: &Operation| match operation.change {
            Change::Increment(_) | Change::IncrementField { .. } => vec!["value".to_owned()],
            Change::IncrementScore { .. } => vec!["score".to_owned()],
            _ => Vec::new(),
        };
        self.operations(record).unwrap_or_default().iter().map(sums).collect()
    }

    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        let way = match self.writing(topic).count() {
            1 => "1 operation".to_owned(),
            count => format!("{count} operations"),
        };
        Some(MappingSummary { known: fields.len(), way })
    }

    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let mut account = self.extractor.account(topic, records)?;
        for place in account.places.iter_mut().filter(|place| !place.column.is_empty()) {
            place.option = Some(place.column.clone());
        }
        if self.writing(topic).any(|mapping| mapping.takes_all_fields && !mapping.has_exclusions) {
            account.fields = account.fields.map(|(_, all)| (all, all));
        }
        Some(account)
    }

    fn touches(&self, record: &Record<'_>) -> Touches {
        let Ok(mut operations) = self.operations(record) else { return Touches::Unknown };
        operations.retain(|operation| !matches!(operation.change, Change::Append { .. }));
        let (adding, overwriting): (Vec<_>, Vec<_>) =
            operations.into_iter().partition(|operation| operation.change.adds());

        // Members of a sorted set are independent of each other, unless an operation deletes whole keys.
        let deletes_keys = self.writing(record.topic()).any(|mapping| mapping.command == Command::Del);
        let identity = |Operation { key, change, .. }| match change.member() {
            Some(member) if !deletes_keys => [key.as_slice(), member].join(&0),
            _ => key,
        };
        let overwritten = overwriting.into_iter().map(identity).collect();
        let added_to = adding.into_iter().map(identity).collect();
        Touches::of_rows(overwritten, added_to, false)
    }

    fn built_in(&self) -> &dyn BuiltInSink<EntryTx<Redis>> {
        self
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.encode_batch(batch).map(Encoded::new)
    }

    async fn write(&self, tx: &mut EntryTx<Redis>, batch: &Batch) -> Result<Written, SinkError> {
        self.add_batch(tx, batch)
    }
}

impl SinkFacts for RedisSink {
    /// Only the encoder describes an error in the terms of Redis, so the extractor adds only its decisions.
    fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>> {
        let judge = |(record, extracted)| match (self.operations(record), extracted) {
            (Ok(operations), _) => Some(RecordJudgement::good(!operations.is_empty())),
            (Err(SinkError::Bad(mut bad)), RecordJudgement::Bad { mut problems, .. }) => {
                let first = bad.pop()?;
                problems.retain(|other| other.decision.is_some() && !first.message.contains(&other.message));
                Some(RecordJudgement::Bad {
                    reason: first.reason,
                    problems: [vec![first], problems].concat(),
                })
            }
            (Err(SinkError::Bad(mut bad)), _) => bad.pop().map(RecordJudgement::from),
            (Err(_), _) => None,
        };
        records.iter().zip(self.extractor.judge(topic, records)?).map(judge).collect()
    }

    fn can_duplicate(&self, topic: &str) -> bool {
        self.mappings(topic).iter().any(|mapping| mapping.command.accumulates())
    }

    fn letter_touches(&self, letters: &[Record<'_>]) -> Option<Vec<Touches>> {
        let touches = letters.iter().map(|letter| match self.touches(letter) {
            Touches::Unknown => Touches::Unreadable(None),
            touches => touches,
        });
        Some(touches.collect())
    }

    fn deletes(&self, topic: &str) -> bool {
        self.mappings(topic).iter().any(|mapping| mapping.deletes)
    }

    fn has_row_key_only_in_value(&self, record: &Record<'_>) -> bool {
        self.extractor.has_key_only_in_value(record, |section| {
            let OperationMapping { key, member, .. } = &self.mappings(record.topic())[section];
            key.placeholders.iter().chain(&member.placeholders).map(|placeholder| placeholder.value).collect()
        })
    }
}

#[async_trait]
impl BuiltInSink<EntryTx<Redis>> for RedisSink {
    /// Keys that are only set do not count, because a refill gives them their values again.
    async fn is_known_empty(&self, tx: &mut EntryTx<Redis>, topic: &str) -> Result<bool, SinkError> {
        Ok(!self.holds_rows(tx, topic).await?)
    }
}

/// Describes an operation by its key and its arguments.
fn preview(operation: &Operation) -> Preview {
    let text = |name: &str, bytes: &[u8]| {
        let shown = match std::str::from_utf8(bytes) {
            Ok(text) => serde_json::Value::from(text).to_string(),
            Err(_) => format!("\\x{}", hex::encode(bytes)),
        };
        (name.to_owned(), shown)
    };
    let plain = |name: &str, value: &dyn ToString| (name.to_owned(), value.to_string());
    let field_name = |name: &[u8]| format!("fields.{}", String::from_utf8_lossy(name));
    let field = |(name, value): &Field| text(&field_name(name), value);

    let mut cells = vec![text("key", &operation.key)];
    cells.extend(match &operation.change {
        Change::Set(value) => vec![text("value", value)],
        Change::Keep | Change::Delete => Vec::new(),
        Change::UpdateHash { set, removed, .. } => set
            .iter()
            .map(field)
            .chain(removed.iter().map(|name| plain(&field_name(name), &"null")))
            .collect(),
        Change::Increment(amount) => vec![plain("value", amount)],
        Change::IncrementField { field, amount } => vec![text("field", field), plain("value", amount)],
        Change::SetScore { member, score } | Change::IncrementScore { member, amount: score } => {
            vec![text("member", member), plain("score", score)]
        }
        Change::RemoveMember(member) => vec![text("member", member)],
        Change::Append { fields, .. } => fields.iter().map(field).collect(),
    });
    cells.extend(operation.expiry.map(|expiry| match expiry {
        Expiry::After(millis) => plain("expire_ms", &millis),
        Expiry::At(millis) => plain("expire_at_ms", &millis),
        Expiry::Never => plain("expire_ms", &"null"),
    }));

    if operation.change.deletes() { Preview::Delete(cells) } else { Preview::Row(cells) }
}
