//! The operations that the command line needs from a store, in addition to those that a running sink needs:
//! migrations, checks, status and manual changes of offsets.
//!
//! Invariant: a command that a store does not support fails with an error that names the command, and changes
//! nothing. It is never silently ignored.

mod entries;
mod guarded_reset;
mod kafka;
pub mod observer;

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;

use self::guarded_reset::GuardedReset;
use self::observer::StoreObserver;
use crate::config::{Environment, OptionalFeature, SinkKind, SinkSection};
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::model::sink::Sink;
use crate::model::store::budget::SessionSharing;
use crate::model::store::controls::{DeadLetterRangeSource, OperatorControls};
use crate::model::store::events::TableAccess;
use crate::model::store::operator_rules::{
    CommandError, OffsetMeaning, OffsetMove, ResetRequest, ResetTarget, StatusRow, StoreCheckReport,
    StoreCheckWithCause, other_log,
};
use crate::model::store::reset_guards::ResetGuards;
use crate::model::store::{Store, TopicIdentity};
use crate::runtime::supervisor::SinkTask;
use crate::services::dead_letters::ReplayOperations;
use crate::services::entries::TargetCheck;

/// A store that can be operated from the command line.
///
/// It is implemented for every [`EntryStore`](crate::entries::EntryStore).
///
/// A custom store needs only its URL schemes, an example URL and [`OperableStore::of`]. With these, `run`,
/// `check`, `preview` and the metrics work. The other commands are refused until the store implements their
/// methods. [`operator_rules`](crate::store::operator_rules) has the rules that these methods must apply.
///
/// # Errors
/// The methods return a [`Failure`] if the database fails or rejects a request. They return
/// [`CommandError::Refused`], and change nothing, if the stored state is not what the operator expects. They
/// return [`CommandError::Unsupported`] if the store does not implement the command.
#[async_trait]
pub trait OperableStore: Store + Sized {
    /// The URL schemes that the store accepts, with the most common one first.
    const SCHEMES: &'static [&'static str];

    /// An example of a valid URL, which error messages show.
    const EXAMPLE: &'static str;

    /// Whether the database lets only one connection write at a time, so that additional writers would only
    /// wait.
    const ONE_WRITER: bool = false;

    /// Turns the store into a read-only view of its whole offsets table, if it has one.
    #[doc(hidden)]
    const OBSERVER: Option<fn(Self) -> Box<dyn StoreObserver>> = None;

    /// Validates a URL as the driver would, without connecting. The default implementation accepts every URL.
    ///
    /// # Errors
    /// Returns a message that explains what is wrong. The message must not quote the URL.
    fn check_url(url: &str) -> Result<(), String> {
        let _ = url;
        Ok(())
    }

    /// Describes what affects the connection besides the configuration file, such as environment variables
    /// that the driver reads. `oncesink config` prints the text. Returns `None` if the URL determines
    /// everything.
    fn left_open(url: &str, environment: &Environment) -> Option<String> {
        let _ = (url, environment);
        None
    }

    /// Returns why this store does not support a connection option, such as `durability` or `pooler`. If it
    /// returns `None`, [`OperableStore::of`] must apply the option. The default implementation refuses every
    /// option.
    fn refuses(choice: OptionalFeature) -> Option<&'static str> {
        let _ = choice;
        Some("its store does not support this option; remove it")
    }

    /// Creates the store for a sink, without connecting to it.
    ///
    /// `group` is the consumer group to use, which can differ from the sink's when an offsets table is
    /// adopted. `who` names the operator. A store that has its own options in `[sinks.<name>.target]` reads
    /// them with [`SinkSection::sink_config`]. The `Config` of its sinks must then accept these options too.
    fn of(sink: &SinkSection, group: &str, who: &str) -> Result<Self, Failure>;

    /// Checks oncesink's internal tables. The default implementation calls [`Store::verify`].
    async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        let mut found = StoreCheckReport {
            server_version: format!("a store of {} URLs", scheme::<Self>()),
            offsets: format!("the offsets of {} URLs", scheme::<Self>()),
            role: None,
            encryption: None,
            problems: Vec::new(),
        };
        match self.verify().await {
            Ok(offsets) => found.offsets = offsets,
            Err(failure) if failure.class == Class::Fatal => found.problems.push(failure.to_string()),
            Err(failure) => return Err(failure),
        }
        Ok(found)
    }

    /// Does the same as [`OperableStore::preflight`], and also returns why the offsets table cannot be used.
    #[doc(hidden)]
    async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure> {
        Ok((self.preflight().await?, None))
    }

    /// Returns who may use the sessions of the sink that was opened on this store.
    #[doc(hidden)]
    fn session_sharing(&self) -> SessionSharing {
        SessionSharing::default()
    }

    /// Returns the warnings and notes that `check` prints in addition to the result of `preflight`.
    #[doc(hidden)]
    async fn advice(&self) -> Result<TargetCheck, Failure> {
        Ok(TargetCheck::default())
    }

    /// Returns the problems and warnings that `check` prints for a sink that saves dead letters, and that
    /// writes these `targets`.
    #[doc(hidden)]
    async fn check_dead_letters(&self, targets: &[TableAccess]) -> Result<TargetCheck, Failure> {
        let _ = targets;
        Ok(TargetCheck::default())
    }

    /// Creates or upgrades oncesink's internal tables. Returns one line of text for each change.
    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        let _ = adopt;
        Err(unsupported::<Self>("migrate"))
    }

    /// Returns the statements that [`OperableStore::migrate`] would run, so that an administrator can apply
    /// them.
    async fn migration_text(&self) -> Result<String, CommandError> {
        Err(unsupported::<Self>("migrate --print"))
    }

    /// Returns the stored offset and state of each partition of a consumer group.
    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError> {
        let _ = group;
        Err(unsupported::<Self>("status"))
    }

    /// Returns access to the stored dead letters, for the `dead-letters` commands.
    fn letters(&self) -> Result<Box<dyn ReplayOperations<Self::Tx> + '_>, CommandError> {
        Err(unsupported::<Self>("dead-letters"))
    }

    /// Returns the controls for `pause`, `events` and `resume --dead-letter`. Only the bundled databases have
    /// them.
    #[doc(hidden)]
    fn controls(&self) -> Option<Box<dyn OperatorControls + '_>> {
        None
    }

    /// Skips the record at offset `expect`, at which the partition is stopped.
    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        let _ = (place, expect, reason);
        Err(unsupported::<Self>("skip"))
    }

    /// Resumes a stopped or paused partition at its stored offset.
    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError> {
        let _ = (place, reason);
        Err(unsupported::<Self>("resume"))
    }

    /// Changes stored offsets, and assigns them to the current cluster, topic id and sink.
    ///
    /// The command may call this once for each partition of a topic, with the offset that
    /// [`OperableStore::status`] has reported, so that it does not undo a commit of a running sink.
    async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        let _ = reset;
        Err(unsupported::<Self>("reset"))
    }

    /// Like [`OperableStore::reset`], but applies the guards to the offsets that it replaces.
    #[doc(hidden)]
    async fn guarded_reset(
        &self,
        group: &str,
        request: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        GuardedReset { store: self, group, request, guards }.run().await
    }

    /// Assigns the stored offsets of a topic to the current cluster and sink without changing them, as is
    /// needed after a sink or its table was renamed. The default implementation calls
    /// [`OperableStore::status`], and then [`OperableStore::reset`] for each partition.
    async fn take_over(
        &self,
        group: &str,
        topic: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let mut rows = self.status(group).await?;
        rows.retain(|row| row.place.topic == topic.name);
        let other = |row: &StatusRow| {
            !topic.id.is_empty() && row.topic_id.as_deref().is_some_and(|id| id != &*topic.id)
        };
        if rows.iter().any(other) {
            return Err(CommandError::Refused(other_log(&topic.name)));
        }

        // The offsets stay, and so do their leader epochs.
        let mut guards = ResetGuards::default();
        for row in self.rows(&Vec::from_iter(rows.iter().map(|row| row.place.clone()))).await? {
            guards.epochs.insert(row.place.partition, row.leader_epoch, row.offset);
        }

        let mut moves = Vec::new();
        for row in rows {
            let to =
                ResetTarget::One { partition: row.place.partition, expect: Some(row.offset), to: row.offset };
            moves.extend(
                self.guarded_reset(group, &ResetRequest { topic, cluster_id, to, reason }, &guards).await?,
            );
        }

        if moves.is_empty() {
            let why = format!("{} has no stored offset in group {group}", topic.name);
            return Err(CommandError::Refused(why));
        }
        Ok(moves)
    }
}

impl SinkKind {
    /// Describes the sink `K` on the store `S`, for [`Config::parse`](crate::config::Config::parse).
    pub fn of<S: OperableStore, K: Sink<S>>() -> Self {
        Self {
            name: K::KIND,
            schemes: S::SCHEMES,
            example: S::EXAMPLE,
            check_url: S::check_url,
            one_writer: S::ONE_WRITER,
            refuses: S::refuses,
        }
    }
}

impl SinkTask {
    /// Lets the sink follow `resume --dead-letter`, if its store supports that command.
    ///
    /// Pass the store with which the task was created. Without this call, the sink ignores `--dead-letter`.
    #[must_use]
    pub fn controlled_through<S: OperableStore>(self, store: Arc<S>) -> Self {
        let has_controls = store.controls().is_some();
        self.dead_letter_ranges(has_controls.then(|| Arc::new(StoreDeadLetterRanges(store)) as _))
    }
}

/// Tells a running sink up to which offset `resume --dead-letter` lets it save bad records as dead letters.
struct StoreDeadLetterRanges<S>(Arc<S>);

#[async_trait]
impl<S: OperableStore> DeadLetterRangeSource for StoreDeadLetterRanges<S> {
    async fn dead_letter_ranges(&self) -> Result<HashMap<TopicPartition, i64>, Failure> {
        match self.0.controls() {
            Some(controls) => controls.dead_letter_ranges().await,
            None => Ok(HashMap::new()),
        }
    }
}

/// Returns the most common URL scheme of a store, for use in messages.
fn scheme<S: OperableStore>() -> &'static str {
    S::SCHEMES.first().copied().unwrap_or("unknown")
}

fn unsupported<S: OperableStore>(command: &str) -> CommandError {
    CommandError::Unsupported(format!(
        "the store for {} URLs does not support {command}; nothing was done",
        scheme::<S>()
    ))
}
