//! Supports moving from another consumer with `start = "group:NAME"`, and back to one with `mirror_offsets`.
//!
//! The offsets in Kafka are read for only two purposes: to create a topic's first offset rows, and as
//! evidence against a start. The offsets that we commit have a marker in their metadata, so an offset without
//! it is another program's. This module must not move a stored offset.
//!
//! Only the consumer group can show such progress, so offsets that were taken over from another group are
//! marked in that group too.

mod old_group;
mod own_group;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use self::old_group::PredecessorGroup;
pub(super) use self::old_group::TakeoverOffsets;
pub(crate) use self::own_group::OwnGroup;
use crate::clients::kafka::producer::{GroupOffset, ProducerError};
use crate::clients::kafka::{self, ErrorCode, GroupClient, Monitor, PropertySource};
use crate::config::{SinkConfig, handover_conflict};
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::model::store::Store;
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::runtime::supervisor::start_decision::TopicStarts;
use crate::runtime::supervisor::watch::BackgroundTaskResult;
use crate::util::names;

const ANSWER_MAX: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_secs(5);
/// The timeout of one check. A check that hangs is abandoned, and the next one tries again.
const LOOK_MAX: Duration = Duration::from_secs(20);
/// The prefix of the client ids that Kafka Connect gives its sink tasks.
const CONNECT: &str = "connector-consumer-";

/// The consumer groups that are watched for another program.
pub(crate) struct HandoverGuard {
    /// The group in `start = "group:NAME"`, at whose offsets the sink continues.
    pub(super) previous_group: Option<PredecessorGroup>,
    /// The sink's own group. It is `None` for a relay, and for a sink that keeps its offsets in that group.
    pub(super) own_group: Option<Arc<OwnGroup>>,
    mirror_offsets: bool,
}

/// A message about the mirrored offsets. It is `Ok` if Kafka has all stored offsets, and `Err` if it lacks
/// some.
pub(crate) type MirrorComparison = Result<String, String>;

/// What the watched groups show before a start.
#[derive(Default)]
pub(super) struct HandoverFindings {
    pub(super) takeover: TakeoverOffsets,
    pub(super) mirror: Option<MirrorComparison>,
}

impl HandoverGuard {
    pub(super) fn new<S: Store>(
        settings: &SinkConfig,
        is_relay: bool,
        store: &S,
        monitor: &Monitor,
    ) -> Result<Self, Failure> {
        let (old, to_kafka) = (settings.start_group.as_deref(), store.seat().is_some());
        if let Some((key, why)) = handover_conflict(old, false, &settings.group, to_kafka) {
            return Err(Failure::fatal(format!("sinks.{}.{key}: {why}", settings.name)));
        }

        let group = |name: &str, key| WatchedGroup::new(settings, key, name.into(), monitor);
        Ok(Self {
            previous_group: old.map(|name| PredecessorGroup(group(name, "start"))),
            own_group: (!is_relay && !to_kafka).then(|| Arc::new(OwnGroup(group(&settings.group, "group")))),
            mirror_offsets: settings.mirror_offsets,
        })
    }

    /// Sets the topics whose offsets are taken over, with their partition counts.
    pub(super) fn set_topics(&mut self, partitions: &BTreeMap<Arc<str>, i32>) {
        if let Some(PredecessorGroup(group)) = &mut self.previous_group {
            group.places = super::starts::places(partitions);
        }
    }

    /// Returns the sink's own group if offsets are mirrored to it.
    pub(super) fn mirrored_group(&self) -> Option<&Arc<OwnGroup>> {
        self.own_group.as_ref().filter(|_| self.mirror_offsets)
    }

    /// Returns the offsets to take over and the state of the mirror, before a start. It changes nothing.
    pub(super) async fn inspect<S: Store>(
        &self,
        settings: &SinkConfig,
        store: &S,
        starts: &TopicStarts,
    ) -> Result<HandoverFindings, Failure> {
        let mut findings = HandoverFindings::default();
        if let Some(previous) = &self.previous_group {
            findings.takeover = previous.look(settings, store).await?;
        }
        if let Some(mirrored) = self.mirrored_group() {
            findings.mirror = mirrored.look(starts).await?;
        }
        Ok(findings)
    }
}

/// Checks the group in `start` periodically, until another program appears or the supervisor has ended.
pub(super) async fn watch<S: Store>(
    checked: Arc<StartupCheckReport>,
    store: Arc<S>,
    to_supervisor: UnboundedSender<BackgroundTaskResult>,
) {
    let Some(old) = &checked.handover.previous_group else { return };
    while !to_supervisor.is_closed() {
        tokio::time::sleep(LOOK_EVERY).await;
        if let Ok(Err(failure)) = tokio::time::timeout(LOOK_MAX, old.offsets_if_idle(&*store)).await
            && failure.class == Class::Fatal
        {
            let _ = to_supervisor.send(BackgroundTaskResult::OtherProgram(failure));
            return;
        }
    }
}

/// A consumer group that an option names, with a client that inspects it without joining it.
struct WatchedGroup {
    name: Arc<str>,
    key: String,
    monitor: Monitor,
    client: Arc<GroupClient>,
    properties: PropertySource,
    /// The sink's partitions when it started. Only a takeover needs them.
    places: Vec<TopicPartition>,
}

type OffsetMap = BTreeMap<TopicPartition, i64>;

impl WatchedGroup {
    fn new(settings: &SinkConfig, key: &str, name: Arc<str>, monitor: &Monitor) -> Self {
        let source = settings.clone();
        let source: PropertySource = Arc::new(move || source.properties());
        let client = GroupClient::alone(&source, &name);
        client.prepare();
        Self {
            key: format!("sinks.{}.{key}", settings.name),
            monitor: monitor.clone(),
            client,
            properties: source,
            places: Vec::new(),
            name,
        }
    }

    /// Reads the stored offsets and then the group's committed offsets. The order matters, because a stored
    /// offset moves only after the group's offset has been given its marker.
    async fn offsets<S: Store>(&self, store: &S) -> Result<(OffsetMap, Vec<GroupOffset>), Failure> {
        // The writers decide whether a database error ends the sink, so it is only transient here.
        let rows = store
            .rows(&self.places)
            .await
            .map_err(|failure| Failure { class: Class::Transient, ..failure })?;
        let committed = self.client.offsets(&self.places, ANSWER_MAX).await;
        let committed = committed.map_err(|trouble| self.trouble(&trouble))?;
        Ok((rows.into_iter().map(|row| (row.place, row.offset)).collect(), committed))
    }

    /// Returns the members that have partitions. Members that use `group.protocol = consumer` are not listed,
    /// but their commits reveal them.
    async fn holders(&self) -> Result<Vec<kafka::MemberAssignment>, Failure> {
        let context = || format!("{}: cannot list the members of group {:?}", self.key, self.name);
        let holders = self.monitor.holders(&self.name).await;
        holders.map_err(|error| super::starts::from_kafka(error).context(&context()))
    }

    fn refusal(&self, what: &str) -> Failure {
        Failure::fatal(format!("{}: group {:?} {what}", self.key, self.name))
    }

    fn trouble(&self, trouble: &ProducerError) -> Failure {
        match trouble.code {
            ErrorCode::GroupAuthorizationFailed => self.forbidden(),
            _ => {
                Failure { class: Class::Transient, ..self.refusal(&format!("cannot be used now: {trouble}")) }
            }
        }
    }

    fn forbidden(&self) -> Failure {
        let refusal = self.refusal("cannot be read by this user; grant it Read on that group");
        Failure { class: Class::SickObject, ..refusal }
    }
}

/// Joins the first few items and counts the rest. Returns `None` if there are no items.
pub(super) fn listed(all: impl Iterator<Item = String>) -> Option<String> {
    let all: Vec<String> = all.collect();
    (!all.is_empty()).then(|| names::list(all))
}

/// Lists the committed offsets that conflict with the stored ones, according to `is_odd`.
fn list_conflicts(
    stored: &OffsetMap,
    committed: &[GroupOffset],
    is_odd: impl Fn(&GroupOffset, i64) -> bool,
) -> Option<String> {
    listed(committed.iter().filter_map(|theirs| {
        let ours = stored.get(&theirs.place).filter(|ours| is_odd(theirs, **ours))?;
        Some(format!("{} at {} (stored: {ours})", theirs.place, theirs.offset))
    }))
}
