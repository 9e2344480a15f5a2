//! Opens the sink for the topics that can be compared, and reports the other topics that `run` selects.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink_engine::command_hints::command;
use oncesink_engine::internal::kafka::TopicState;
use oncesink_engine::internal::members::TableRequest;
use oncesink_engine::internal::sink::SinkFacts;
use oncesink_engine::{Class, Failure, SinkError, TopicPartition, Topics};

use super::doubts::list;
use super::report::VerificationGap;
use super::run::Verification;
use super::{VerifiableDatabase, VerifyRequest};
use crate::TableSink;
use crate::offsets::{self, Session};
use crate::plan::ConfiguredTableMappings;

pub(super) async fn open<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
    topics: Vec<String>,
) -> Result<TableSink<D, ConfiguredTableMappings>, Failure> {
    let mut keys = request
        .sink
        .sink_config::<ConfiguredTableMappings>()
        .map_err(|error| Failure::fatal(error.to_string()))?;
    if request.predecessor.is_some() {
        keys.set_read_only();
    }

    // Rolling back to this savepoint releases the locks that reading the catalog has taken.
    D::execute(tx, "SAVEPOINT oncesink_reading").await?;
    let sink = open_with_members(tx, request, &keys, &topics).await.map_err(|error| match error {
        SinkError::Failed(failure) => failure,
        SinkError::Bad(_) => Failure::fatal("the sink reported a bad record before it had read any"),
    });
    let released =
        D::execute(tx, "ROLLBACK TO SAVEPOINT oncesink_reading; RELEASE SAVEPOINT oncesink_reading").await;
    let sink = sink.and_then(|sink| released.map(|_| sink))?;

    // With a key that `run` refuses, a repair would change the wrong rows.
    if request.predecessor.is_none() {
        let recorded =
            offsets::keys::read(&mut Session::with_rows::<D::Store>(tx), &request.sink.group).await?;
        topics.iter().try_for_each(|topic| sink.check_keys(topic, &recorded))?;
    }
    Ok(sink)
}

async fn open_with_members<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
    keys: &ConfiguredTableMappings,
    topics: &[String],
) -> Result<TableSink<D, ConfiguredTableMappings>, SinkError> {
    let sink = TableSink::open(keys, topics, tx).await?;
    if request.predecessor.is_some() || !topics.iter().any(|topic| sink.has_table_pattern(topic)) {
        return Ok(sink);
    }

    let membership =
        offsets::members::read(&mut Session::with_rows::<D::Store>(tx), &request.sink.group).await?;
    sink.open_named(&TableRequest::of_members(membership), tx).await
}

/// Returns whether a failure concerns the connection or the server, and not one table.
pub(super) fn is_outage(failure: &Failure) -> bool {
    matches!(failure.class, Class::Transient | Class::Timeout | Class::WrongServer)
}

/// Returns why the sink cannot write a topic, or `None` if it can.
async fn obstacle<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
    topic: &str,
) -> Result<Option<Failure>, Failure> {
    match open::<D>(tx, request, vec![topic.to_owned()]).await {
        Err(failure) if is_outage(&failure) => Err(failure),
        opened => Ok(opened.err().map(|failure| failure.of_sink(&request.sink.name))),
    }
}

/// Opens the sink, and removes the topics that it cannot write.
pub(super) async fn open_usable<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    request: &VerifyRequest<'_>,
    topics: &mut BTreeSet<String>,
) -> Result<TableSink<D, ConfiguredTableMappings>, Failure> {
    match open::<D>(tx, request, Vec::from_iter(topics.clone())).await {
        Err(failure) if !is_outage(&failure) => {}
        opened => return opened,
    }
    for topic in topics.clone() {
        if obstacle::<D>(tx, request, &topic).await?.is_some() {
            topics.remove(&topic);
        }
    }
    open::<D>(tx, request, Vec::from_iter(topics.clone())).await
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Returns the gaps for the selected topics that the sink cannot write, or has never read.
    pub(super) async fn uncovered_topics(&self, tx: &mut D::Tx) -> Result<Vec<VerificationGap>, Failure> {
        let topics = Topics::parse(&self.request.sink.topics).map_err(Failure::fatal)?;
        let matching =
            self.logs.monitor().matching(&topics).await.map_err(|error| self.logs.failure(&error))?;

        let mut gaps = Vec::new();
        let mut unread = Vec::new();
        for topic in topics.names().iter().chain(matching.iter().map(|(topic, _)| topic)) {
            if !self.sources.topics.contains_key(topic)
                && let Some(failure) = obstacle::<D>(tx, self.request, topic).await?
            {
                let message =
                    format!("topic {topic} was not compared, because the sink cannot write it: {failure}");
                gaps.push(VerificationGap::new("unusable_table", message));
            } else if self
                .sources
                .of_topic(topic)
                .all(|partition| partition.history.stored == 0 && !partition.history.was_reset)
            {
                unread.push(Arc::clone(topic));
            }
        }

        if let Some(predecessor) = &self.sources.predecessor {
            gaps.extend(predecessor.missing_offsets());
        } else if self.sources.partitions.is_empty() && gaps.is_empty() {
            let message = format!(
                "the consumer group {} has no stored offsets for these topics, so there are no records to \
                 compare",
                self.request.sink.group
            );
            gaps.push(VerificationGap::new("not_started", message));
        } else if let Some(unread) = list(&self.with_records(&unread).await?) {
            let message = format!(
                "the sink has not read any of the records in {unread}. If it is running, run: {}",
                command("check")
            );
            gaps.push(VerificationGap::new("not_started", message));
        }
        Ok(gaps)
    }

    /// Returns those of some topics that are not known to be empty.
    async fn with_records(&self, topics: &[Arc<str>]) -> Result<Vec<String>, Failure> {
        if topics.is_empty() {
            return Ok(Vec::new());
        }

        let monitor = self.logs.monitor();
        let mut places = Vec::new();
        let mut names = BTreeSet::new();
        for facts in monitor.topics(topics).await.map_err(|error| self.logs.failure(&error))? {
            match facts.state {
                TopicState::Exists { partitions, .. } => {
                    places.extend(
                        (0..partitions).map(|number| TopicPartition::new(Arc::clone(&facts.name), number)),
                    );
                }
                TopicState::Error(_) => {
                    names.insert(facts.name.to_string());
                }
                TopicState::Unknown => {}
            }
        }

        let ends = monitor.ends(&places).await.map_err(|error| self.logs.failure(&error))?;
        for (place, ends) in places.iter().zip(ends) {
            if !ends.is_ok_and(|ends| ends.high_watermark == 0) {
                names.insert(place.topic.to_string());
            }
        }
        Ok(Vec::from_iter(names))
    }
}
