//! Kafka support for the conformance kit. It provides temporary topics and a group, stores that need no
//! consumer, and direct access to what they wrote.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use uuid::Uuid;

use super::topics::partitions;
use super::{Kafka, StoreState, dead_letter_topic};
use crate::clients::kafka::PartitionBounds;
use crate::clients::kafka::monitor::locked;
use crate::clients::kafka::producer::GroupMemberIdentity;
use crate::model::position::Interval;
use crate::model::settings::OnBadRecord;
use crate::model::store::membership::GroupMembership;
use crate::{Failure, Record, SinkSettings, TopicPartition};

/// The largest number of partitions that a test scenario reads.
const PARTITIONS: i32 = 8;
const TIMEOUT: Duration = Duration::from_secs(30);

/// The topics and consumer group for one run of the conformance kit.
///
/// # Errors
///
/// The methods fail if the brokers reject a request.
pub struct ConformanceFixture {
    settings: SinkSettings,
    admin: AdminClient<DefaultClientContext>,
    inputs: Vec<TopicPartition>,
    /// The output topics, each with one partition, and the offset at which the current scenario begins in
    /// each.
    outputs: BTreeMap<String, i64>,
    made: Vec<String>,
    looking: Kafka,
    stores: Mutex<Vec<Weak<StoreState>>>,
}

fn failed(cause: impl Display) -> Failure {
    Failure::fatal(format!("Kafka: {cause}"))
}

impl ConformanceFixture {
    /// Prepares a run. It creates nothing in the cluster yet.
    pub fn new(brokers: &str, name: &str, input: &str, outputs: Vec<String>) -> Result<Self, Failure> {
        let settings = SinkSettings {
            on_bad_record: OnBadRecord::DeadLetter,
            ..SinkSettings::of(name, brokers, &[input])
        };
        Ok(Self {
            admin: ClientConfig::new().set("bootstrap.servers", brokers).create().map_err(failed)?,
            inputs: partitions(&input.into(), 0..PARTITIONS),
            outputs: outputs.into_iter().chain([dead_letter_topic(name)]).map(|topic| (topic, 0)).collect(),
            made: Vec::new(),
            looking: Kafka::new(&settings)?,
            settings,
            stores: Mutex::default(),
        })
    }

    /// Starts a new scenario, with a new group and with the outputs read from their current ends.
    pub async fn fresh(&mut self) -> Result<(), Failure> {
        self.make_topics().await?;
        self.delete_group().await?;
        self.settings.group = format!("oncesink-kit-{}", Uuid::new_v4().simple()).into();
        self.looking = Kafka::new(&self.settings)?;
        locked(&self.stores).clear();
        for topic in self.outputs.clone().into_keys() {
            let end = self.ends(&topic).await?.high_watermark;
            self.outputs.insert(topic, end);
        }
        Ok(())
    }

    /// Creates the topics. If one already exists, it belongs to somebody else and is neither written to nor
    /// removed.
    async fn make_topics(&mut self) -> Result<(), Failure> {
        let inputs = self.settings.topics.iter().map(|topic| (topic.to_string(), PARTITIONS));
        let mut wanted: Vec<_> = inputs.chain(self.outputs.keys().map(|topic| (topic.clone(), 1))).collect();
        wanted.retain(|(topic, _)| !self.made.contains(topic));
        for (topic, count) in wanted {
            let new = NewTopic::new(&topic, count, TopicReplication::Fixed(-1)).set("retention.ms", "-1");
            for answer in self.admin.create_topics([&new], &AdminOptions::new()).await.map_err(failed)? {
                self.made.push(answer.map_err(|(topic, code)| {
                    failed(format!("the test kit could not create topic {topic}: {code}"))
                })?);
            }
        }
        Ok(())
    }

    /// Creates a store that assumes it owns every partition. A group without members accepts offsets from any
    /// client, so only the claims fence stale owners here.
    pub fn store(&self) -> Result<Kafka, Failure> {
        let shared = Arc::new(StoreState {
            offsets: Arc::clone(&self.looking.0.offsets),
            ..StoreState::new(&self.settings)?
        });
        let member = GroupMemberIdentity {
            group: shared.group.to_string(),
            generation: -1,
            id: String::new(),
            instance: None,
        };
        shared.seat.set(Some(GroupMembership { member, places: self.inputs.iter().cloned().collect() }));
        locked(&self.stores).push(Arc::downgrade(&shared));
        Ok(Kafka(shared))
    }

    /// Calls `each` for every record that the current scenario has committed to an output topic.
    pub async fn read(&self, topic: &str, mut each: impl FnMut(&Record<'_>)) -> Result<(), Failure> {
        let from = self.outputs.get(topic).copied().unwrap_or_default();
        let mut within = Interval { from, to: self.ends(topic).await?.last_stable };
        if within.is_empty() {
            return Ok(());
        }
        let reader = self.looking.0.monitor.log_reader(&self.settings.group, &TopicPartition::new(topic, 0));
        let mut reader = reader.map_err(failed)?;
        reader.begin(within.from).map_err(failed)?;
        while let Some(part) = reader.next(&mut within).await.map_err(failed)? {
            part.records().for_each(|record| each(&record));
        }
        Ok(())
    }

    /// Returns the ends of a topic once it has no open transaction. It does not wait if a test keeps one open
    /// on purpose.
    async fn ends(&self, topic: &str) -> Result<PartitionBounds, Failure> {
        let is_writing =
            |store: Arc<StoreState>| locked(&store.locks).values().any(|lock| lock.try_lock().is_err());
        let is_kept_open = locked(&self.stores).iter().filter_map(Weak::upgrade).any(is_writing);
        let began = Instant::now();
        loop {
            match self.looking.0.monitor.ends(&[TopicPartition::new(topic, 0)]).await.as_deref() {
                Ok([Ok(ends)]) if is_kept_open || ends.last_stable == ends.high_watermark => {
                    return Ok(*ends);
                }
                other if began.elapsed() > TIMEOUT => {
                    return Err(failed(format!(
                        "topic {topic} has an open transaction or cannot be read: {other:?}"
                    )));
                }
                _ => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
    }

    /// Sets or removes an offset without changing its metadata.
    pub async fn tamper(&self, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let mut found = self.looking.0.offsets.latest(&self.inputs).await?;
        if let (Some(mut stored), Some(offset)) = (found.remove(place), offset) {
            stored.offset = offset;
            found.insert(place.clone(), stored);
        }
        self.delete_group().await?;
        self.looking.0.offsets.overwrite(found).await.map(drop)
    }

    async fn delete_group(&self) -> Result<(), Failure> {
        self.admin
            .delete_groups(&[&self.settings.group], &AdminOptions::new())
            .await
            .map(drop)
            .map_err(failed)
    }

    /// Deletes the topics and the group that were created.
    pub async fn remove(self) -> Result<(), Failure> {
        for topic in &self.made {
            for answer in self.admin.delete_topics(&[topic], &AdminOptions::new()).await.map_err(failed)? {
                answer.map_err(|(topic, code)| failed(format!("topic {topic}: {code}")))?;
            }
        }
        if self.made.is_empty() { Ok(()) } else { self.delete_group().await }
    }
}
