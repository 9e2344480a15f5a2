//! The [`EntryTarget`] trait, which is all that a new kind of target has to implement.

use async_trait::async_trait;

use crate::config::{OptionalFeature, SinkSection};
use crate::model::error::{BadRecord, Class, Failure};
use crate::model::store::controls::EventIdCapacity;

/// A storage system that can keep oncesink's *entries* next to the data of a sink, and can change both in one
/// atomic step.
///
/// An entry is a key with a value. Keys are printable ASCII without spaces, and values are text. The
/// framework defines what they mean, and the target only stores them. Keep them apart from the sink's data,
/// for example in a table or under a prefix of their own.
///
/// [`EntryStore`](super::EntryStore) builds offsets, fencing, dead letters and the operator commands on these
/// methods. Several tasks call them at the same time, and so may other processes. The framework applies a
/// timeout to each call by dropping its future. A write may still take effect after that, provided that its
/// expectations are checked at the moment when it does.
///
/// # Errors
///
/// The [`Class`] of a [`Failure`] decides what the framework does. Use [`Class::Transient`] for a problem
/// that may go away, and [`Class::Fatal`] for one that retrying cannot fix. For one that an operator
/// can fix on the server, such as a rejected login, use `Transient` and set [`Failure::refused`]. It then
/// prevents a start, but a running sink waits.
#[async_trait]
pub trait EntryTarget: Sized + Send + Sync + 'static {
    /// The schemes of `url` in `[sinks.<name>.target]`, with the most common one first.
    const SCHEMES: &'static [&'static str];

    /// An example of a valid URL, which error messages show.
    const EXAMPLE: &'static str;

    /// The data that a sink has written in one transaction. It can be a transaction of the storage system,
    /// or a list of writes in memory. Dropping it must discard the data.
    type Tx: Send + Sync + 'static;

    /// Creates the target from a sink's configuration, without connecting to it. One process calls this
    /// several times, and uses the results at the same time.
    ///
    /// If the target can keep several sets of entries, it should use `sink.target.offsets` as their name.
    fn new(sink: &SinkSection) -> Result<Self, Failure>;

    /// Returns the value of each key, in order, or `None` where there is no entry. All values must be read
    /// from the same committed state.
    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure>;

    /// Returns the first `limit` entries whose keys are at least `from` and less than `to`, as pairs of a key
    /// and a value. Keys are compared byte by byte, and `from` is always less than `to`.
    async fn scan(&self, from: &str, to: &str, limit: usize) -> Result<Vec<(String, String)>, Failure>;

    /// Begins a transaction. It must take no lock, because entries are read and replaced while it is open.
    async fn begin(&self) -> Result<Self::Tx, Failure>;

    /// Checks [`EntryUpdate::expected`]. If every entry is as expected, stores the data of `tx` together with
    /// [`EntryUpdate::writes`]. The check and the writes must be one atomic step, which also holds after a
    /// crash.
    ///
    /// `expected` can have keys that are not in `writes`. If the storage system detects only conflicts
    /// between writes, as under snapshot isolation, the target must lock or write those keys too, even absent
    /// ones.
    ///
    /// # Errors
    ///
    /// An error means that the outcome is unknown. The framework then finds out from the entries whether the
    /// transaction has committed. If it is certain that nothing was stored, return
    /// [`CommitOutcome::Rejected`] instead.
    async fn commit(&self, tx: Self::Tx, update: &EntryUpdate) -> Result<CommitOutcome, Failure>;

    /// Like [`commit`](Self::commit), but without any data. Returns `false` if an entry was not as expected.
    /// The default implementation commits an empty transaction.
    async fn replace(&self, update: &EntryUpdate) -> Result<bool, Failure> {
        match self.commit(self.begin().await?, update).await? {
            CommitOutcome::Committed => Ok(true),
            CommitOutcome::Conflict => Ok(false),
            CommitOutcome::Rejected(failure) => Err(failure),
            CommitOutcome::Bad(_) => Err(Failure::new(
                Class::Fatal,
                "the target reported bad records for a transaction that has no data",
            )),
        }
    }

    /// Inspects the storage system, for the `check` command and before a sink starts. The default
    /// implementation finds no problems.
    async fn check(&self) -> Result<TargetCheck, Failure> {
        Ok(TargetCheck::default())
    }

    /// Returns how many event ids of `dedupe` fit, if the target has a limit.
    #[doc(hidden)]
    async fn event_id_capacity(&self) -> Result<Option<EventIdCapacity>, Failure> {
        Ok(None)
    }

    /// Implements `resume --accept-damage` for a target that refuses to work when its data may not match its
    /// entries. Returns a description of the damage, or `None` if there is none.
    #[doc(hidden)]
    async fn accept_damage(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Returns whether the storage system can lose all data and entries in normal operation. A running sink then
    /// starts over, unless the sink has data left or its totals cannot be rebuilt.
    #[doc(hidden)]
    fn is_volatile(&self) -> bool {
        false
    }

    /// Returns the largest number of records that a batch may have, if there is a limit. It takes precedence
    /// over a larger `batch.rows`.
    fn batch_records_max(&self) -> Option<usize> {
        None
    }

    /// Validates a URL without connecting. The default implementation accepts every URL.
    ///
    /// # Errors
    ///
    /// Returns a message that explains what is wrong. It must not quote the URL, which may have a password.
    fn check_url(url: &str) -> Result<(), String> {
        let _ = url;
        Ok(())
    }

    /// Returns why the target does not support one of the options `password`, `durability` and `pooler`. If
    /// it returns `None`, [`new`](Self::new) must apply the option. The default implementation refuses them
    /// all.
    fn refuses(choice: OptionalFeature) -> Option<&'static str> {
        let _ = choice;
        Some("its target does not support this option; remove it")
    }
}

/// A conditional change of some entries. In both lists, `None` means that the key has no entry, and no key
/// occurs twice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EntryUpdate {
    /// The values that these keys must have. If one differs, nothing may be changed.
    pub expected: Vec<(String, Option<String>)>,
    /// The values to store under these keys. `None` deletes the entry, if there is one.
    pub writes: Vec<(String, Option<String>)>,
}

/// The known outcome of [`EntryTarget::commit`]. Only `Committed` has changed anything.
#[derive(Debug)]
#[non_exhaustive]
pub enum CommitOutcome {
    /// The data and the entries are stored.
    Committed,
    /// An entry was not as expected. The framework finds out whether this process has been fenced.
    Conflict,
    /// The entries were as expected, but these records cannot be applied. The framework treats them as
    /// `on_bad_record` says, and writes the others again.
    Bad(Vec<BadRecord>),
    /// The storage system refused the transaction for another reason, such as a full disk. A write conflict
    /// with a concurrent transaction is no such reason. `commit` must then try again, until it has either
    /// committed or found an entry that is not as expected.
    Rejected(Failure),
}

/// What [`EntryTarget::check`] has found. Start from the default value, and set the fields that apply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TargetCheck {
    /// The name and version of the storage system.
    pub server_version: Option<String>,
    /// Where the entries are stored, for use in messages.
    pub entries: Option<String>,
    /// The user that the target connects as.
    pub user: Option<String>,
    /// How the connections are protected, such as `TLSv1.3` or `not encrypted`.
    pub encryption: Option<String>,
    /// The problems that prevent a start, each with its fix.
    pub problems: Vec<String>,
    /// The risks that an operator should know about, which do not prevent a start.
    pub warnings: Vec<String>,
    /// Other facts that the `check` command prints.
    pub notes: Vec<String>,
    /// The connection limit of a server whose sinks share a budget.
    #[doc(hidden)]
    pub capacity: Option<crate::model::store::ServerCapacity>,
}
