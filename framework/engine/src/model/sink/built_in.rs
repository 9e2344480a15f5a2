//! What only the sinks that come with oncesink can tell about their targets. Each default is the answer for a
//! custom sink, about which nothing is known.

use std::collections::BTreeSet;

use async_trait::async_trait;

use super::RecordJudgement;
use crate::model::diagnostic::Diagnostic;
use crate::model::error::{Failure, SinkError};
use crate::model::hazards::TopicHazards;
use crate::model::members::{NamedTable, TableCreation};
use crate::model::preview::Touches;
use crate::model::record::Record;
use crate::model::recorded_keys::RecordedKeys;
use crate::model::store::events::{NewField, TableKeys};
use crate::model::tables::{TableAlteration, TargetTable};

/// What it takes to write a topic again from its beginning, ordered from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReloadNeed {
    /// All mappings are plain upserts, so each record only overwrites or deletes its row.
    Nothing,
    /// The tables must be empty, which the sink can see.
    EmptyTables,
    /// The target must be empty, but the sink may be unable to see that.
    Unknown,
}

/// The answers that need no transaction. They do not depend on the type of the store.
pub trait SinkFacts: Send + Sync {
    /// Returns whether it is certain that no statement of the sink ends the transaction, although some may be
    /// [foreign](crate::Statements::Foreign). Expressions, functions and triggers cannot end it.
    fn never_commits(&self) -> bool {
        false
    }

    /// Returns [`touches`](crate::Sink::touches) for each of these records, or `None` if asking for one at a
    /// time is as fast.
    fn record_touches(&self, records: &[Record<'_>]) -> Option<Vec<Touches>> {
        let _ = records;
        None
    }

    /// Returns [`touches`](crate::Sink::touches) for each of these dead letters, which have never been
    /// written. Only the current configuration therefore matters, and not what another one may have done with
    /// a record. Returns `None` if that makes no difference.
    fn letter_touches(&self, letters: &[Record<'_>]) -> Option<Vec<Touches>> {
        let _ = letters;
        None
    }

    /// Judges each of these records of a topic. Unlike [`previews`](crate::Sink::previews), it does not stop
    /// at a record's first problem. Returns `None` if only the previews can tell.
    fn judge(&self, topic: &str, records: &[Record<'_>]) -> Option<Vec<RecordJudgement>> {
        let _ = (topic, records);
        None
    }

    /// Returns whether [`holds_rows`](crate::Sink::holds_rows) concludes its answer from the stored offsets,
    /// so that a message must not claim that the target has rows.
    fn infers_rows(&self, topic: &str) -> bool {
        let _ = topic;
        false
    }

    /// Returns whether a record of the topic is known to do harm if it is written twice. If so, the answer of
    /// [`holds_rows`](crate::Sink::holds_rows) is outdated as soon as the sink commits.
    fn can_duplicate(&self, topic: &str) -> bool {
        let _ = topic;
        false
    }

    /// Returns what it takes to write a topic again from its beginning.
    fn reload_need(&self, topic: &str) -> ReloadNeed {
        let _ = topic;
        ReloadNeed::Unknown
    }

    /// Returns whether some records of the topic delete rows, so that it matters what compaction has removed.
    fn deletes(&self, topic: &str) -> bool {
        let _ = topic;
        false
    }

    /// Returns the keys by which a topic's records find their rows. A table that is written without a key is
    /// left out, and one that has not been created yet has no keys.
    fn table_keys(&self, topic: &str) -> Vec<TableKeys> {
        let _ = topic;
        Vec::new()
    }

    /// Compares the keys that this newly opened instance has inferred for a topic with the recorded ones. If
    /// it accepts a change, [`table_keys`](Self::table_keys) reports the replaced key from then on.
    ///
    /// # Errors
    /// Fails if the instance must not be used.
    fn check_keys(&self, topic: &str, recorded: &RecordedKeys) -> Result<(), Failure> {
        let _ = (topic, recorded);
        Ok(())
    }

    /// Returns the SQL tables that a topic is written to, if `verify` can compare them.
    fn target_tables(&self, topic: &str) -> Vec<TargetTable> {
        let _ = topic;
        Vec::new()
    }

    /// Returns whether the records of a topic name their tables.
    fn has_table_pattern(&self, topic: &str) -> bool {
        let _ = topic;
        false
    }

    /// Returns whether the tables of one of a topic's patterns are copies of source tables.
    fn has_copying_pattern(&self, topic: &str) -> bool {
        let _ = topic;
        false
    }

    /// Returns the names of the tables on whose definitions it depends what becomes of these records. Returns
    /// `None` if the sink keeps nothing when it is [opened again](crate::Sink::reopen).
    fn tables_of(&self, records: &[Record<'_>]) -> Option<BTreeSet<String>> {
        let _ = records;
        None
    }

    /// Returns whether a sink that was [opened again](crate::Sink::reopen) for other topics has kept this
    /// one.
    fn is_open_for(&self, topic: &str) -> bool {
        let _ = topic;
        false
    }

    /// Returns those of a topic's patterns in whose tables a record has its effect twice if it is written
    /// twice.
    fn doubling_patterns(&self, topic: &str) -> Vec<String> {
        let _ = topic;
        Vec::new()
    }

    /// Returns the tables that these records name, and that are not open.
    fn named_tables(&self, records: &[Record<'_>]) -> Vec<NamedTable> {
        let _ = records;
        Vec::new()
    }

    /// Returns the tables that [`open_named`](crate::Sink::open_named) has opened for this instance, each
    /// with its topic.
    fn opened_tables(&self) -> Vec<(String, TargetTable)> {
        Vec::new()
    }

    /// Returns whether that call has also found tables that are missing or cannot be written.
    fn has_unusable_tables(&self) -> bool {
        false
    }

    /// Plans the missing tables that the sink may create for these records.
    fn table_creations(&self, records: &[Record<'_>]) -> Vec<TableCreation> {
        let _ = records;
        Vec::new()
    }

    /// Returns the tables that are open for the patterns of a topic.
    fn members(&self, topic: &str) -> Vec<String> {
        let _ = topic;
        Vec::new()
    }

    /// Returns whether a pattern of the topic can name a table. The name has the form that messages use.
    fn can_name_table(&self, topic: &str, table: &str) -> bool {
        let _ = (topic, table);
        false
    }

    /// Returns whether the key of a record's row comes from its value, and is not in its Kafka key.
    /// Compaction can then remove the last record of that row.
    fn has_row_key_only_in_value(&self, record: &Record<'_>) -> bool {
        let _ = record;
        false
    }

    /// Returns a warning to log after a managed table has been changed. Call this on the sink that
    /// [`foresee`](crate::Sink::foresee) returned, because that one knows the changed table.
    fn alteration_warning(&self, alteration: &TableAlteration) -> Option<Diagnostic> {
        let _ = alteration;
        None
    }

    /// Returns the columns that an alteration adds for a topic. Call this on the same sink as
    /// [`alteration_warning`](Self::alteration_warning).
    fn added_columns(&self, topic: &str, alteration: &TableAlteration) -> Vec<NewField> {
        let _ = (topic, alteration);
        Vec::new()
    }

    /// Returns what is known to spoil the rows of a topic. The engine decides whether the topic is read.
    fn hazards(&self, topic: &str) -> TopicHazards {
        let _ = topic;
        TopicHazards::default()
    }

    /// Returns warnings about anything, such as a trigger, that can make a topic's tables differ from the
    /// source tables that they replicate. `written` has all tables of the sink, including those of topics
    /// that it was not opened for.
    fn table_warnings(&self, topic: &str, written: &BTreeSet<&str>) -> Vec<Diagnostic> {
        let _ = (topic, written);
        Vec::new()
    }
}

/// Adds the answers that come from the target, which is read in a transaction of the type `Tx`.
#[async_trait]
pub trait BuiltInSink<Tx: Send>: SinkFacts {
    /// Returns whether it is certain that no record takes effect twice if a topic is written again from its
    /// beginning.
    ///
    /// # Errors
    ///
    /// Fails like [`holds_rows`](crate::Sink::holds_rows).
    async fn can_start_over(&self, tx: &mut Tx, topic: &str) -> Result<bool, SinkError> {
        let _ = (tx, topic);
        Ok(false)
    }

    /// Returns whether it is certain that no target of a topic has data that its records could have written.
    ///
    /// # Errors
    ///
    /// Fails like [`holds_rows`](crate::Sink::holds_rows).
    async fn is_known_empty(&self, tx: &mut Tx, topic: &str) -> Result<bool, SinkError> {
        let _ = (tx, topic);
        Ok(false)
    }

    /// Returns the names of the tables in [`table_keys`](SinkFacts::table_keys) that may have rows.
    ///
    /// # Errors
    ///
    /// Fails like [`holds_rows`](crate::Sink::holds_rows).
    async fn filled_keyed_tables(&self, tx: &mut Tx, topic: &str) -> Result<BTreeSet<String>, SinkError> {
        let _ = (tx, topic);
        Ok(BTreeSet::new())
    }

    /// Returns the names of the triggers that would fire again for existing rows if a topic were read again.
    ///
    /// # Errors
    ///
    /// Fails like [`holds_rows`](crate::Sink::holds_rows).
    async fn refired_triggers(&self, tx: &mut Tx, topic: &str) -> Result<Vec<String>, SinkError> {
        let _ = (tx, topic);
        Ok(Vec::new())
    }
}

pub(super) struct NothingKnown;

impl SinkFacts for NothingKnown {}

impl<Tx: Send> BuiltInSink<Tx> for NothingKnown {}
