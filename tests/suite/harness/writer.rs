//! Writes batches without Kafka, so that a test decides where each batch ends.
//!
//! The transactions are those of the engine, including the offsets and the dead letters. After a rejection,
//! this module takes the steps of the engine's `writer/state/bad.rs` under the policy `dead-letter`, for
//! records whose `foreign_key_wait` has passed. A record that violates a row-level security policy is set
//! aside too, as if an operator had skipped it. Every other failure is returned as an error.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use oncesink::config::OnBadRecord;
use oncesink::internal::members::AcceptedRows;
use oncesink::mysql::Mysql;
use oncesink::plan::ConfiguredTableMappings as Mappings;
use oncesink::position::StartPolicy;
use oncesink::postgres::Postgres;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::{Claim, Fence, Identity, Starts, Step, Store, TopicIdentity, Wanted};
use oncesink::{BadRecord, Batch, Class, Failure, Part, Sink, SliceBuilder, TopicPartition, async_trait};
use oncesink_engine::internal::attempt::{
    ErasedConnector, PhaseDurations, Reopening, SinkConnection, TransactionOutcome, WriteAttempt,
};
use oncesink_test_support::unique;

use super::{mysql_config, postgres_config};

/// A record that has no offset yet.
pub(crate) struct Message {
    pub(crate) place: TopicPartition,
    pub(crate) key: String,
    pub(crate) value: Option<String>,
    pub(crate) header: Option<(&'static str, String)>,
}

/// The settings of a sink.
pub(crate) struct Settings<'s> {
    pub(crate) url: &'s str,
    /// Whether to use pooled mode, if the database is Postgres.
    pub(crate) is_pooled: bool,
    /// The options `table` and `tables`, as TOML.
    pub(crate) mappings: &'s str,
    pub(crate) topics: BTreeSet<String>,
    /// The number of partitions of each topic.
    pub(crate) partitions: i32,
}

/// The round trip that a Postgres store assumes. It decides whether a run of rows gets its own statement or
/// goes into a block, and must never change a row.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Distance {
    Near,
    Far,
}

impl Distance {
    /// Returns the distances that make a difference for a database.
    pub(crate) fn all_for(url: &str) -> &'static [Self] {
        if url.starts_with("postgres") { &[Self::Near, Self::Far] } else { &[Self::Near] }
    }

    /// Returns each distance for every second seed.
    pub(crate) fn of_seed(seed: u64) -> Self {
        if seed.is_multiple_of(2) { Self::Near } else { Self::Far }
    }

    fn round_trip(self) -> Duration {
        match self {
            Self::Near => Duration::from_micros(100),
            Self::Far => Duration::from_millis(20),
        }
    }
}

/// Creates the internal tables, unless they exist.
pub(crate) async fn migrate(url: &str) {
    if url.starts_with("mysql:") {
        Mysql::new(mysql_config(url), "migration").unwrap().apply(None).await.unwrap();
    } else if url.starts_with("sqlite:") {
        Sqlite::new(SqliteConfig::new(url), "migration").unwrap().apply(None).await.unwrap();
    } else {
        Postgres::new(postgres_config(url), "migration").unwrap().apply(None).await.unwrap();
    }
}

/// Returns whether the message of a failure says that a row violates a row-level security policy.
pub(crate) fn violates_policy(message: &str) -> bool {
    message.contains("violates row-level security policy")
}

/// One writer of a new consumer group.
pub(crate) struct Writer {
    connector: Box<dyn Connector>,
    next_offsets: BTreeMap<TopicPartition, i64>,
    /// Why the first transaction of the latest batch failed, if it did.
    pub(crate) first_failure: Option<String>,
    /// Whether a batch is tried again with a newly opened sink after a table was altered, as in the engine.
    pub(crate) follows_migrations: bool,
}

impl Writer {
    /// Creates the internal tables, and calls [`Self::connect`].
    pub(crate) async fn start(settings: &Settings<'_>) -> Result<Self, String> {
        migrate(settings.url).await;
        Self::connect(settings).await
    }

    /// Claims all partitions, connects and opens the sink.
    pub(crate) async fn connect(settings: &Settings<'_>) -> Result<Self, String> {
        Self::connect_at(settings, Distance::Near).await
    }

    /// Like [`Self::connect`], for a server at any distance.
    pub(crate) async fn connect_at(settings: &Settings<'_>, distance: Distance) -> Result<Self, String> {
        let url = settings.url;
        let group = unique("writer");
        let connector = if url.starts_with("mysql:") {
            let store = Mysql::new(mysql_config(url), &group).unwrap();
            Claimed::boxed::<_, oncesink_mysql::TableSink<Mappings>>(store, &group, settings).await
        } else if url.starts_with("sqlite:") {
            let store = Sqlite::new(SqliteConfig::new(url), &group).unwrap();
            Claimed::boxed::<_, oncesink_sqlite::TableSink<Mappings>>(store, &group, settings).await
        } else {
            let mut config = postgres_config(url);
            config.pooler = settings.is_pooled;
            let store = Postgres::new(config, &group).unwrap().assuming_round_trip(distance.round_trip());
            Claimed::boxed::<_, oncesink_postgres::TableSink<Mappings>>(store, &group, settings).await
        };

        let mut writer =
            Self { connector, next_offsets: BTreeMap::new(), first_failure: None, follows_migrations: false };
        // A transaction without records opens the sink for all topics.
        let places = settings.topics.iter().map(|topic| TopicPartition::new(topic.as_str(), 0));
        writer.commit(places.map(|place| SliceBuilder::new(place, 0))).await?;
        Ok(writer)
    }

    /// Writes one batch. The offsets of each partition count from 0. Returns the parts of each transaction
    /// that was committed.
    pub(crate) async fn write(&mut self, batch: &[Message]) -> Result<Vec<Vec<Part>>, String> {
        let mut slices = BTreeMap::new();
        for Message { place, key, value, header } in batch {
            let offset = self.next_offsets.entry(place.clone()).or_default();
            let slice = slices.entry(place).or_insert_with(|| SliceBuilder::new(place.clone(), *offset));
            let headers = header.iter().map(|(name, value)| (name.as_bytes(), Some(value.as_bytes())));
            slice.push(
                *offset,
                Some(0),
                None,
                Some(key.as_bytes()),
                value.as_deref().map(str::as_bytes),
                headers,
            );
            *offset += 1;
        }
        self.commit(slices.into_values()).await
    }

    async fn commit(&mut self, slices: impl Iterator<Item = SliceBuilder>) -> Result<Vec<Vec<Part>>, String> {
        self.write_parts(slices.map(|slice| Part::whole(Arc::new(slice.build()))).collect()).await
    }

    /// Like [`Self::write`], for a caller that counts the offsets itself.
    pub(crate) async fn write_parts(&mut self, parts: Vec<Part>) -> Result<Vec<Vec<Part>>, String> {
        // The last of the pending transactions runs next.
        let mut pending = vec![parts];
        let mut committed = Vec::new();
        let mut is_suspected = false;
        let mut reread = false;
        self.first_failure = None;

        while let Some(mut parts) = pending.pop() {
            let mut batch = Batch::new(parts.clone());
            if is_suspected {
                batch.suspect();
            }
            match self.connector.attempt(batch, std::mem::take(&mut reread)).await {
                TransactionOutcome::Committed(_) => {
                    committed.push(parts);
                    continue;
                }
                TransactionOutcome::RolledBack(failure)
                    if failure.class == Class::StaleCatalog && self.follows_migrations && !is_suspected =>
                {
                    self.first_failure = Some(failure.to_string());
                    (is_suspected, reread) = (true, true);
                }
                TransactionOutcome::RolledBack(failure)
                    if failure.class != Class::BadRecord && !violates_policy(&failure.message) =>
                {
                    return Err(format!("the transaction failed ({:?}): {failure}", failure.class));
                }
                // The first rejection is not trusted until the table definitions have been read again.
                outcome @ (TransactionOutcome::Bad(_) | TransactionOutcome::RolledBack(_))
                    if !is_suspected =>
                {
                    self.first_failure = Some(format!("{outcome:?}"));
                    (is_suspected, reread) = (true, true);
                }
                TransactionOutcome::Bad(records) => set_aside(&mut parts, records)?,
                TransactionOutcome::RolledBack(_) if parts.len() > 1 => {
                    pending.push(parts.split_off(parts.len() / 2));
                }
                TransactionOutcome::RolledBack(failure) => {
                    if let Some((left, right)) = parts[0].halves() {
                        pending.push(vec![right]);
                        parts = vec![left];
                    } else {
                        let bad = attribute_rejection(&parts[0], failure)?;
                        set_aside(&mut parts, vec![bad])?;
                    }
                }
                other => return Err(format!("the transaction ended with {other:?}")),
            }
            pending.push(parts);
        }
        Ok(committed)
    }
}

/// Marks the bad records in their parts, so that the next transaction saves them as dead letters.
fn set_aside(parts: &mut [Part], mut records: Vec<BadRecord>) -> Result<(), String> {
    records.sort_by_key(|bad| bad.offset);
    let mut has_progress = false;
    for bad in records {
        let part = parts.iter_mut().find(|part| *part.topic_partition() == bad.place);
        has_progress |= part.is_some_and(|part| part.set_aside(bad));
    }
    if has_progress { Ok(()) } else { Err("the reported bad records are not in the batch".to_owned()) }
}

/// Attributes a rejection to the only record of a part.
fn attribute_rejection(part: &Part, failure: Failure) -> Result<BadRecord, String> {
    let record = part.records().next().ok_or_else(|| format!("an empty batch was rejected: {failure}"))?;
    Ok(failure.into_bad_record(part.topic_partition().clone(), record.offset()))
}

/// Hides the types of the store and the sink.
#[async_trait(?Send)]
trait Connector {
    /// Runs one transaction. With `reread`, the sink is opened again first.
    async fn attempt(&mut self, batch: Batch, reread: bool) -> TransactionOutcome;
}

/// A store in which all partitions are claimed.
struct Claimed {
    connector: ErasedConnector,
    fences: BTreeMap<TopicPartition, Fence>,
    connection: Option<SinkConnection>,
    /// How to open the sink again if the outcome of the last attempt is not trusted.
    reopening: Reopening,
    attempts: u64,
}

impl Claimed {
    async fn boxed<S: Store, K: Sink<S, Config = Mappings>>(
        store: S,
        group: &str,
        settings: &Settings<'_>,
    ) -> Box<dyn Connector> {
        let identity = Identity {
            group: group.into(),
            sink: "s".into(),
            cluster_id: "cluster".into(),
            owner: "tests".into(),
        };

        let mut wanted = Vec::new();
        for name in settings.topics.iter().map(String::as_str) {
            let topic = TopicIdentity { name: name.into(), id: "id".into(), target: name.into() };
            let places = (0..settings.partitions).map(|partition| TopicPartition::new(name, partition));
            wanted.extend(places.map(|place| Wanted { place, topic: topic.clone() }));
            let first = vec![0; settings.partitions as usize];
            let starts = Starts { topic, policy: StartPolicy::Earliest, beginning: first.clone(), first };
            store.register(&identity, &starts).await.unwrap();
        }

        let claims = store.claim(&identity, &wanted).await.unwrap();
        let fences = wanted.into_iter().zip(claims).map(|(wanted, claim)| match claim {
            Claim::Claimed(claimed) => (wanted.place, claimed.fence),
            other => panic!("the partition was not claimed: {other:?}"),
        });
        let mappings = toml::from_str::<serde_json::Value>(settings.mappings).unwrap().to_string();
        let config =
            move || serde_json::from_str(&mappings).map_err(|error| Failure::fatal(error.to_string()));
        let connector =
            ErasedConnector::new::<S, K>(Arc::new(store), Arc::new(config), Duration::from_secs(300));
        Box::new(Self {
            connector,
            fences: fences.collect(),
            connection: None,
            reopening: Reopening::All,
            attempts: 0,
        })
    }
}

#[async_trait(?Send)]
impl Connector for Claimed {
    async fn attempt(&mut self, batch: Batch, reread: bool) -> TransactionOutcome {
        self.attempts += 1;
        let step = |part: &Part| Step {
            place: part.topic_partition().clone(),
            fence: self.fences[part.topic_partition()],
            interval: part.interval(),
            end: part.end(),
        };
        let ErasedConnector { store, config } = self.connector.clone();
        let attempt = WriteAttempt {
            store,
            config,
            steps: batch.parts().iter().map(step).collect(),
            batch,
            gate: Arc::default(),
            policy: OnBadRecord::DeadLetter,
            inbox: None,
            accepted_rows: AcceptedRows::None,
            swaps: None,
            gaps: None,
            reopening: if reread { std::mem::take(&mut self.reopening) } else { Reopening::Never },
            call_max: Duration::from_secs(300),
            next_sink_number: self.attempts,
            sink: None,
            took: PhaseDurations::default(),
        };
        let ended = attempt.run(self.connection.take()).await;
        (self.connection, self.reopening) = (ended.connection, ended.reopening);
        ended.outcome
    }
}
