//! Reads and writes the offsets of a group, and lists its members, without joining it.
//!
//! This module must not use `ListConsumerGroupOffsets`. That finds the coordinator with the same code as
//! `DescribeConsumerGroups`, in which librdkafka 2.16.0 ends the process if a response is overdue.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::consumer::{CommitMode, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::{Offset, TopicPartitionList};

use super::idle::{self, IdleClient};
use super::{GroupMembers, MonitorClient, MonitorError, PropertySource, TIMEOUT, client_of, config, locked};
use crate::clients::kafka::last_timeout::LastTimeout;
use crate::clients::kafka::producer::{GroupOffset, ProducerError};
use crate::clients::kafka::{ErrorCode, SecretsFingerprint, ffi};
use crate::model::record::TopicPartition;

/// A client, with the secrets that it was created with and its creation time.
type CachedClient = (Arc<MonitorClient>, SecretsFingerprint, Instant);

pub(crate) struct GroupClient {
    source: PropertySource,
    group: Arc<str>,
    /// The isolation level. Under `read_committed`, a request waits for offsets that are pending in a
    /// transaction.
    isolation: &'static str,
    made: Mutex<Option<CachedClient>>,
    last_timeout: LastTimeout,
    /// Whether access to the group was denied, and no request has succeeded since.
    is_refused: AtomicBool,
}

impl super::Monitor {
    /// Returns the offsets that a consumer group has committed to Kafka. It does not join the group.
    ///
    /// # Errors
    /// Returns a message if the brokers do not answer or refuse the request.
    pub async fn committed(
        &self,
        group: &str,
        places: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, i64)>, String> {
        let properties = locked(&self.0.properties).clone();
        let source: PropertySource = Arc::new(move || Ok(properties.clone()));
        let offsets = GroupClient::alone(&source, &group.into()).offsets(places, TIMEOUT).await;
        let offsets = offsets.map_err(|trouble| trouble.to_string())?;
        Ok(offsets.into_iter().map(|committed| (committed.place, committed.offset)).collect())
    }
}

impl GroupClient {
    /// Creates a client that does not belong to a Kafka store.
    pub(crate) fn alone(source: &PropertySource, group: &Arc<str>) -> Arc<Self> {
        Self::new(source, group, "read_committed", &LastTimeout::default())
    }

    pub(in crate::clients::kafka) fn new(
        source: &PropertySource,
        group: &Arc<str>,
        isolation: &'static str,
        last_timeout: &LastTimeout,
    ) -> Arc<Self> {
        idle::keep_served(Self {
            source: Arc::clone(source),
            group: Arc::clone(group),
            isolation,
            made: Mutex::default(),
            last_timeout: last_timeout.clone(),
            is_refused: AtomicBool::default(),
        })
    }

    pub(crate) async fn offsets(
        self: &Arc<Self>,
        places: &[TopicPartition],
        timeout: Duration,
    ) -> Result<Vec<GroupOffset>, ProducerError> {
        if places.is_empty() {
            return Ok(Vec::new());
        }

        let mut list = TopicPartitionList::new();
        for place in places {
            list.add_partition(&place.topic, place.partition);
        }

        self.ask(move |client| {
            // Some brokers answer with an error if the group has never had a member or an offset.
            let is_new = |error: &KafkaError| error.rdkafka_error_code() == Some(ErrorCode::GroupIdNotFound);
            let committed = match client.committed_offsets(list, timeout) {
                Err(error) if is_new(&error) => return Ok(Vec::new()),
                committed => committed?,
            };

            let mut found = Vec::new();
            for element in committed.elements() {
                match element.error() {
                    Err(error) if is_new(&error) => continue,
                    result => result?,
                }
                if let Offset::Offset(offset) = element.offset() {
                    let place = TopicPartition::new(element.topic(), element.partition());
                    found.push(GroupOffset { place, offset, metadata: element.metadata().to_owned() });
                }
            }
            Ok(found)
        })
        .await
    }

    pub(crate) async fn commit(self: &Arc<Self>, offsets: Vec<GroupOffset>) -> Result<(), ProducerError> {
        self.ask(move |client| {
            let mut list = TopicPartitionList::new();
            for GroupOffset { place, offset, metadata } in offsets {
                let mut element = list.add_partition(&place.topic, place.partition);
                element.set_offset(Offset::Offset(offset))?;
                element.set_metadata(metadata);
            }
            Ok(client.commit(&list, CommitMode::Sync)?)
        })
        .await
    }

    /// Returns the live members of the group, or none if the brokers do not describe it to us.
    ///
    /// This takes up to three requests, which librdkafka cannot merge with those for other groups. On the
    /// monitor's connection, sinks that start together would wait for the requests of all others.
    pub(crate) async fn visible_members(self: &Arc<Self>) -> Result<GroupMembers, MonitorError> {
        let described =
            self.with_client(|this, client| match ffi::describe_members(client, &this.group, TIMEOUT) {
                Ok(found) => Ok(found.into()),
                Err(error) if error.is_permanent() => Ok(GroupMembers::default()),
                Err(error) => Err(ProducerError { reason: error.reason, ..error.code.into() }),
            });
        let described = described.await;

        if described.as_ref().is_err_and(|trouble| trouble.code == ErrorCode::OperationTimedOut) {
            // The request is still pending in the client, and must not be left to expire there.
            close(locked(&self.made).take());
        }
        described.map_err(|trouble| MonitorError::Transient(format!("group {}: {trouble}", self.group)))
    }

    /// Sends a request about the group's offsets.
    async fn ask<T: Send + 'static>(
        self: &Arc<Self>,
        question: impl FnOnce(&MonitorClient) -> Result<T, ProducerError> + Send + 'static,
    ) -> Result<T, ProducerError> {
        self.with_client(|this, client| this.explained(client, question(client))).await
    }

    /// Runs a call of the client on the blocking thread pool.
    async fn with_client<T: Send + 'static>(
        self: &Arc<Self>,
        call: impl FnOnce(&Self, &MonitorClient) -> Result<T, ProducerError> + Send + 'static,
    ) -> Result<T, ProducerError> {
        let this = Arc::clone(self);
        let asked = tokio::task::spawn_blocking(move || {
            let unmade = |reason| ProducerError { reason, ..ErrorCode::InvalidArgument.into() };
            let client = this.client().map_err(unmade)?;
            let began = Instant::now();
            let answer = call(&this, &client).inspect_err(|_| this.last_timeout.failed(began));
            // The secrets may have been rotated.
            if answer.is_err() {
                locked(&this.made).take_if(|(_, secrets, _)| secrets.are_outdated(&this.source));
            }
            answer
        });
        asked.await.unwrap_or_else(|_| Err(ErrorCode::Fail.into()))
    }

    /// Replaces a timeout with an authorization error if access to the group was denied. The client reports
    /// that only once, as an event, and the requests just time out.
    fn explained<T>(
        &self,
        client: &MonitorClient,
        answer: Result<T, ProducerError>,
    ) -> Result<T, ProducerError> {
        self.read_events(client);

        let was_refused = self.is_refused.fetch_and(answer.is_err(), Ordering::Relaxed);
        answer
            .map_err(|trouble| if was_refused { ErrorCode::GroupAuthorizationFailed.into() } else { trouble })
    }

    fn read_events(&self, client: &MonitorClient) {
        ffi::serve(client);
        if client.context().was_group_denied.swap(false, Ordering::Relaxed) {
            self.is_refused.store(true, Ordering::Relaxed);
        }
    }

    /// Creates the client ahead of time, because it needs up to a second to find the coordinator. The first
    /// request reports any error.
    pub(crate) fn prepare(&self) {
        let _ = self.client();
    }

    fn client(&self) -> Result<Arc<MonitorClient>, String> {
        let mut made = locked(&self.made);
        close(made.take_if(|(_, secrets, at)| {
            self.last_timeout.came_after(*at) || secrets.is_look_due() && secrets.are_outdated(&self.source)
        }));
        if let Some((client, ..)) = &*made {
            return Ok(Arc::clone(client));
        }
        let properties = (self.source)()?;
        let secrets = SecretsFingerprint::of(&properties);
        let mut config = config(&properties);
        config
            .set("group.id", &*self.group)
            .set("isolation.level", self.isolation)
            .set("enable.auto.commit", "false");
        // Retry quickly, because a committing transaction releases its offsets within milliseconds.
        config
            .set("retry.backoff.ms", "1")
            .set("retry.backoff.max.ms", "100")
            .set("reconnect.backoff.max.ms", "1000");
        let client = Arc::new(client_of(&config).map_err(|error| error.to_string())?);
        *made = Some((Arc::clone(&client), secrets, Instant::now()));
        Ok(client)
    }
}

impl IdleClient for GroupClient {
    fn serve_events(&self) {
        let client = locked(&self.made).as_ref().map(|(client, ..)| Arc::clone(client));
        if let Some(client) = client {
            self.read_events(&client);
        }
    }
}

impl Drop for GroupClient {
    fn drop(&mut self) {
        close(locked(&self.made).take());
    }
}

/// Closes a client on another thread, because that blocks.
fn close(made: Option<CachedClient>) {
    if let Some(made) = made {
        std::thread::spawn(move || drop(made));
    }
}
