//! Tests a consumer's handlers against a database, without Kafka.

use std::sync::Arc;

use oncesink_engine::internal::custom_sink::{AfterCommitQueue, classify_guard_failure, is_not_ready};
use oncesink_engine::internal::sink::TransactionKind;
use oncesink_engine::relay::OUTBOX;
use oncesink_engine::schemas::Schemas;
use oncesink_engine::{
    Batch, Class, CommitFailure, Failure, Part, Sink, SinkError, SliceBuilder, TopicPartition,
};
use oncesink_sql::internal::offsets::{SqlStore, SqlTransaction};

use super::message::TestRecord;
use crate::decode::Decode;
use crate::handler::{Consumer, ConsumerError, ConsumerErrorKind, HandlerDatabase};
use crate::internal::HandlerSink;

/// Sends records directly to the handlers of a [`Consumer`]. Create it with [`Consumer::test`].
///
/// ```
/// use oncesink::handler::Consumer;
/// use oncesink::handler::standard::reject;
/// use oncesink::sqlx::SqliteConnection;
/// use oncesink::testing::HandlerOutcome;
///
/// async fn pay(_: &mut SqliteConnection, cents: i64) -> anyhow::Result<()> {
///     anyhow::ensure!(cents <= 100, reject("over_limit"));
///     Ok(())
/// }
///
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let folder = std::env::temp_dir().join(oncesink::Uuid::new_v4().to_string());
/// # std::fs::create_dir(&folder)?;
/// # let url = format!("sqlite:{}/test.db", folder.display());
/// let mut test = Consumer::sqlite("payments", "unused:9092", &url).on("payments", pay).test().await?;
/// assert_eq!(test.send("payments", "80").await?, HandlerOutcome::Applied);
/// assert_eq!(test.send("payments", "120").await?, HandlerOutcome::Rejected("rejected:over_limit"));
/// # std::fs::remove_dir_all(folder).ok();
/// # Ok(())
/// # }
/// ```
pub struct HandlerTest<D: HandlerDatabase> {
    store: D,
    sink: HandlerSink<D>,
    schemas: Schemas,
    after_commit: AfterCommitQueue,
    next_offset: i64,
}

/// What happened to a record in a [`HandlerTest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HandlerOutcome {
    /// The handler's changes are committed.
    Applied,
    /// The record is bad, with this reason code. Examples are `unique` and `rejected:over_limit`.
    Rejected(&'static str),
    /// The handler has asked for a retry.
    Retry,
}

/// An event in the outbox.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EmittedEvent {
    /// The type of the aggregate, such as `order`.
    pub aggregate_type: String,
    /// The ID of the aggregate.
    pub aggregate_id: String,
    /// The type of the event, such as `placed`.
    pub event_type: String,
    /// The payload as JSON text.
    pub payload: String,
}

impl<D: HandlerDatabase, S: Send + Sync + 'static> Consumer<D, S> {
    /// Prepares a test of the handlers, and creates the internal tables. The test commits to the consumer's
    /// database and never contacts its brokers.
    ///
    /// # Errors
    /// Fails if an option is invalid or the database is unavailable.
    pub async fn test(&self) -> Result<HandlerTest<D>, ConsumerError> {
        let config = self.config()?;
        self.create_tables(&config).await?;
        let section = &config.sinks[0];
        Ok(HandlerTest {
            store: self.store(section)?,
            sink: self.handlers()()?,
            schemas: section.schemas.clone(),
            after_commit: AfterCommitQueue::new(&section.name, section.timeout),
            next_offset: 0,
        })
    }
}

impl<D: HandlerDatabase> HandlerTest<D> {
    /// Replaces the consumer's schema registry, for example with [`Schemas::fixed`].
    #[must_use]
    pub fn schemas(self, schemas: Schemas) -> Self {
        Self { schemas, ..self }
    }

    /// Decodes a record and calls its handler in a transaction, which commits if the handler succeeds. The
    /// records get consecutive offsets in partition 0. No offset, event ID or dead letter is stored. It waits a
    /// few seconds for the work that the handler has registered with `after_commit`.
    ///
    /// # Errors
    /// Returns any error of the handler that is neither a rejection nor a request for a retry.
    pub async fn send(
        &mut self,
        topic: &str,
        record: impl Into<TestRecord>,
    ) -> Result<HandlerOutcome, ConsumerError> {
        let mut slice = SliceBuilder::new(TopicPartition::new(topic, 0), self.next_offset);
        record.into().append_to(&mut slice, self.next_offset);
        self.next_offset += 1;
        match self.write(Batch::new(vec![Part::whole(Arc::new(slice.build()))])).await {
            Ok(()) => Ok(HandlerOutcome::Applied),
            Err(SinkError::Bad(bad)) if !bad.is_empty() => Ok(HandlerOutcome::Rejected(bad[0].code())),
            Err(SinkError::Failed(Failure { class: Class::BadRecord, data: Some(data), .. })) => {
                Ok(HandlerOutcome::Rejected(data.reason.code()))
            }
            Err(SinkError::Failed(failure)) if is_not_ready(&failure) => Ok(HandlerOutcome::Retry),
            Err(SinkError::Failed(failure)) => Err(failure.into()),
            Err(error) => Err(ConsumerError::new(ConsumerErrorKind::Fatal, error.to_string())),
        }
    }

    async fn write(&self, batch: Batch) -> Result<(), SinkError> {
        // Fetch the schemas first, including that of a key which only the handler decodes.
        let records = Vec::from_iter(batch.records());
        let decode = || (records[0].decode_key::<serde::de::IgnoredAny>().is_ok(), self.sink.encode(&batch));
        self.schemas.answer(&records, decode).await?.1?;
        let mut tx = TransactionKind::of(&self.sink).begin(&self.store, self.store.connect().await?).await?;
        let written = async {
            self.sink.write(&mut tx, &batch).await?;
            Ok(self
                .store
                .guard(&mut tx)
                .await
                .map_err(|failure| classify_guard_failure(failure, "handler"))?)
        };
        if let Err(error) = written.await {
            self.store.rollback(tx).await;
            return Err(error);
        }
        let committed = self.store.commit(tx).await.map(drop);
        committed
            .map_err(|(CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure))| failure)?;

        self.after_commit.start(&batch);
        self.after_commit.finish().await;
        Ok(())
    }

    /// Returns all events in the outbox, in order.
    ///
    /// # Errors
    /// Fails if there is no outbox table. It is created for a consumer with a [relay](Consumer::relay).
    pub async fn emitted(&self) -> Result<Vec<EmittedEvent>, ConsumerError>
    where
        D: SqlStore,
    {
        let query = format!(
            "SELECT aggregate_type, aggregate_id, event_type, payload FROM {OUTBOX} ORDER BY position"
        );
        let mut events = Vec::new();
        for row in self.store.begin_read().await?.fetch(&query, &[]).await? {
            events.push(EmittedEvent {
                aggregate_type: row.text(0)?,
                aggregate_id: row.text(1)?,
                event_type: row.text(2)?,
                payload: row.text(3)?,
            });
        }
        Ok(events)
    }
}
