//! Requests about topics: whether they exist, their ids and partition counts, and which match a pattern.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use rdkafka::consumer::Consumer as _;

use super::{Monitor, MonitorClient, MonitorError, TIMEOUT, locked, missing};
use crate::clients::kafka::ffi::{self, AdminError, IncludeAuthorizedOperations};
use crate::clients::kafka::{ErrorCode, refusal};
use crate::model::topics::Topics;

/// A topic's name and its metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicFacts {
    /// The sink's name.
    pub name: Arc<str>,
    /// Whether the topic exists, with its id and partition count.
    pub state: TopicState,
}

/// Whether a topic exists, according to the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicState {
    /// The topic exists.
    Exists {
        /// The topic's id in base64, which is never reused. It is `None` if the brokers report no ids, as
        /// before Kafka 2.8, but never because a request failed.
        id: Option<String>,
        /// The number of partitions.
        partitions: i32,
    },
    /// The broker does not know the topic. This does not prove that it was deleted, because brokers also
    /// answer so for tens of milliseconds after a topic was created.
    Unknown,
    /// The request for this topic failed, or access was denied.
    Error(String),
}

impl Monitor {
    /// Describes these topics in one request, and checks that we may read them. The results are in the same
    /// order.
    ///
    /// # Errors
    /// Fails if the brokers do not answer.
    pub async fn topics(&self, names: &[Arc<str>]) -> Result<Vec<TopicFacts>, MonitorError> {
        let describe = |names| self.describe_topics(names, IncludeAuthorizedOperations::Check);
        self.0.requests.topics.get(names, describe).await
    }

    /// Like [`topics`](Self::topics), but does not require the permission to read them.
    ///
    /// # Errors
    /// Fails if the brokers do not answer.
    pub async fn visible_topics(&self, names: &[Arc<str>]) -> Result<Vec<TopicFacts>, MonitorError> {
        self.describe_topics(names.to_vec(), IncludeAuthorizedOperations::Skip).await
    }

    /// Like [`topics`](Self::topics), for callers that poll. Permissions are checked only while one of the
    /// topics is known to be forbidden. A revoked permission fails the next fetch, and the claim that follows
    /// checks it.
    pub(crate) async fn poll_topics(&self, names: &[Arc<str>]) -> Result<Vec<TopicFacts>, MonitorError> {
        if names.iter().any(|name| locked(&self.0.forbidden).contains(&**name)) {
            return self.topics(names).await;
        }

        let describe = |names| self.describe_topics(names, IncludeAuthorizedOperations::Skip);
        self.0.requests.polled_topics.get(names, describe).await
    }

    async fn describe_topics(
        &self,
        names: Vec<Arc<str>>,
        permissions: IncludeAuthorizedOperations,
    ) -> Result<Vec<TopicFacts>, MonitorError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }

        let asked = names.clone();
        let answers = self
            .ask(move |client| {
                let names: Vec<&str> = asked.iter().map(|name| &**name).collect();
                ffi::describe_topics(client, &names, permissions, TIMEOUT)
            })
            .await?;

        for answer in &answers {
            let mut forbidden = locked(&self.0.forbidden);
            match &answer.found {
                Err(error) if error.code == ErrorCode::TopicAuthorizationFailed => {
                    forbidden.insert(answer.name.clone());
                }
                _ if permissions == IncludeAuthorizedOperations::Check => {
                    forbidden.remove(&answer.name);
                }
                _ => {}
            }
        }

        let mut found: HashMap<String, Result<(Option<String>, i32), AdminError>> =
            answers.into_iter().map(|answer| (answer.name, answer.found)).collect();
        let properties = locked(&self.0.properties).clone();
        Ok(names.iter().map(|name| topic_facts(name, found.remove(&**name), &properties)).collect())
    }

    /// Returns the topics that match a pattern and are not listed by name, sorted and with their partition
    /// counts. A topic whose metadata is currently unavailable is left out, and a later call finds it.
    ///
    /// # Errors
    /// Fails if the brokers do not answer.
    pub async fn matching(&self, topics: &Topics) -> Result<Vec<(Arc<str>, i32)>, MonitorError> {
        if topics.patterns().is_empty() {
            return Ok(Vec::new());
        }
        let list = |_| async { Ok(vec![Arc::new(self.ask(all_topics).await?)]) };
        let all = self.0.requests.all_topics.get(&[()], list).await?.remove(0);

        let mut matching: Vec<(Arc<str>, i32)> = all
            .iter()
            .filter(|(name, _)| !topics.is_named(name) && topics.pattern_of(name).is_some())
            .map(|(name, partitions)| (name.as_str().into(), *partitions))
            .collect();
        matching.sort();
        Ok(matching)
    }
}

/// Returns every topic that we may describe, with its partition count.
pub(super) fn all_topics(client: &MonitorClient) -> Result<Vec<(String, i32)>, AdminError> {
    let metadata = client.fetch_metadata(None, TIMEOUT)?;
    let there = metadata.topics().iter().filter(|topic| topic.error().is_none());
    Ok(there
        .map(|topic| (topic.name().to_owned(), i32::try_from(topic.partitions().len()).unwrap_or(i32::MAX)))
        .filter(|(_, partitions)| *partitions > 0)
        .collect())
}

fn topic_facts(
    name: &Arc<str>,
    found: Option<Result<(Option<String>, i32), AdminError>>,
    properties: &BTreeMap<String, String>,
) -> TopicFacts {
    let state = match found.unwrap_or_else(missing) {
        Ok((id, partitions)) => TopicState::Exists { id, partitions },
        Err(AdminError { code: ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopic, .. }) => {
            TopicState::Unknown
        }
        Err(AdminError { code: ErrorCode::TopicAuthorizationFailed, .. }) => {
            TopicState::Error(refusal::of_topic(name, properties))
        }
        Err(error) => TopicState::Error(error.reason),
    };
    TopicFacts { name: Arc::clone(name), state }
}
