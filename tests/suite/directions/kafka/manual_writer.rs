//! Lets a test act as the writer for a store and its consumer, so that it can delay any step.

use std::sync::Arc;
use std::time::Duration;

use oncesink::internal::kafka::{self, ConsumerCommand, ConsumerEvent, ConsumerSettings};
use oncesink::kafka::{GroupProtocol, Kafka, OutgoingRecord, Tx};
use oncesink::position::{Interval, StartPolicy};
use oncesink::store::{Claim, Identity, Starts, Step, Store, TopicIdentity, Wanted};
use oncesink::{SinkSettings, SliceEnd, Statements, TopicPartition};
use oncesink_test_support::eventually_within;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::JoinSet;

use super::KafkaPipeline;
use crate::harness::TIMEOUT;

pub(super) struct ManualWriter {
    pub(super) store: Kafka,
    pub(super) consumer: ConsumerSettings,
    input: Arc<str>,
    output: String,
}

/// A consumer that leaves its group when it is dropped.
pub(super) struct Client {
    assigned: UnboundedReceiver<Vec<TopicPartition>>,
    _serving: JoinSet<()>,
}

impl Client {
    pub(super) async fn assigned(&mut self) -> Vec<TopicPartition> {
        tokio::time::timeout(TIMEOUT, self.assigned.recv()).await.expect("an assignment").expect("a client")
    }
}

impl ManualWriter {
    pub(super) fn new(pipeline: &KafkaPipeline, protocol: GroupProtocol) -> Self {
        let input: Arc<str> = pipeline.input.as_str().into();
        let mut settings = SinkSettings::of("hand", &pipeline.brokers, &[&input]);
        settings.group = Arc::clone(&input);
        let mut consumer = ConsumerSettings::new(&pipeline.brokers, &input, vec![pipeline.input.clone()]);
        (consumer.protocol, consumer.session_timeout) = (protocol, Duration::from_secs(4));
        Self {
            store: Kafka::new(&settings).expect("a store"),
            consumer,
            input,
            output: pipeline.output.clone(),
        }
    }

    /// Starts a client that acknowledges each revocation immediately, even during a write.
    pub(super) fn join(&self) -> Client {
        let (event_sender, mut events) = unbounded_channel();
        let (assignment_sender, assigned) = unbounded_channel();
        let (handle, _) =
            kafka::start_seated(&self.consumer, 0, event_sender, self.store.seat()).expect("a client");

        let mut serving = JoinSet::new();
        serving.spawn(async move {
            while let Some(event) = events.recv().await {
                match event {
                    ConsumerEvent::Revoked(places) => {
                        handle.send(ConsumerCommand::Unassign { places, revoke: true })
                    }
                    ConsumerEvent::Assigned { places, .. } => drop(assignment_sender.send(places)),
                    _ => {}
                }
            }
        });
        Client { assigned, _serving: serving }
    }

    pub(super) async fn generation(&self, wanted: impl Fn(&Option<i32>) -> bool) -> Option<i32> {
        let seat = self.store.seat().expect("a seat");
        eventually_within(TIMEOUT, || async { seat.generation() }, wanted).await
    }

    pub(super) fn identities(&self) -> (Identity, TopicIdentity) {
        let name = || Arc::clone(&self.input);
        let identity = Identity { group: name(), sink: name(), cluster_id: name(), owner: name() };
        let topic = TopicIdentity { name: name(), id: name(), target: name() };
        (identity, topic)
    }

    /// Claims the partitions, and returns for each a step that covers its next record.
    pub(super) async fn claim(&self, places: &[TopicPartition]) -> Vec<Step> {
        let (identity, topic) = self.identities();
        let wanted =
            Vec::from_iter(places.iter().map(|place| Wanted { place: place.clone(), topic: topic.clone() }));
        let starts =
            Starts { topic, policy: StartPolicy::Earliest, first: vec![0; 2], beginning: vec![0; 2] };

        let step = |(claim, place): (Claim, &TopicPartition)| match claim {
            Claim::Claimed(row) => {
                let interval = Interval { from: row.offset, to: row.offset + 1 };
                Ok(Step { place: place.clone(), fence: row.fence, interval, end: SliceEnd::default() })
            }
            other => Err(oncesink::Failure::fatal(format!("{other:?}"))),
        };

        let claim = || async {
            self.store.register(&identity, &starts).await?;
            let claims = self.store.claim(&identity, &wanted).await?;
            claims.into_iter().zip(places).map(step).collect::<Result<Vec<_>, _>>()
        };
        eventually_within(TIMEOUT, claim, Result::is_ok).await.expect("claims")
    }

    /// Begins a transaction with the records of these steps. Returns `None` if the store refuses to advance
    /// an offset.
    pub(super) async fn open(&self, steps: &[Step]) -> Option<Tx> {
        let session = self.store.connect().await.expect("a session");
        let mut tx = self.store.begin(session, Statements::Foreign).await.expect("a transaction");
        if self.store.advance(&mut tx, steps).await.expect("an advance").contains(&false) {
            return None;
        }

        for step in steps {
            let (key, value) = (step.place.partition.to_string(), step.interval.from.to_string());
            let (key, value) = (Some(key.as_bytes()), Some(value.as_bytes()));
            tx.send(OutgoingRecord { topic: &self.output, key, value, ..OutgoingRecord::default() })
                .await
                .expect("a send");
        }
        Some(tx)
    }

    pub(super) async fn commit(&self, mut tx: Tx) -> Result<(), String> {
        self.store.guard(&mut tx).await.map_err(|failure| failure.to_string())?;
        self.store.commit(tx).await.map(drop).map_err(|failure| format!("{failure:?}"))
    }

    pub(super) async fn write(&self, steps: &[Step]) -> Result<(), String> {
        self.commit(self.open(steps).await.ok_or("not the owner")?).await
    }
}
