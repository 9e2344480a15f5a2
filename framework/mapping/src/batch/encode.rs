//! Encodes a batch as rows. This happens before the transaction begins and does not use the database.
//!
//! Invariant: the result depends only on the batch and on the catalog as it was read. Either every record of
//! the batch is counted, or all of its bad records are reported. Records are folded by key here, after the
//! parts of the batch have been chosen, so a batch is folded again whenever a part is removed.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::internal::unknown_fields::NewField;
use oncesink_engine::{BadRecord, Batch, Class, Diagnostic, Failure, Reason, SinkError, Written};

use super::changes::{Changes, RecordPosition};
use super::equal_keys::EqualKeys;
use super::stages::{StageBuilder, Staging};
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::route::topic::{TableRoute, TopicRoutes};
use crate::table::column::Table;

/// A table with a write mode and a key. Topics that have all three in common are written together.
#[derive(Debug)]
pub struct WriteTarget<T: ?Sized> {
    /// The table.
    pub table: Arc<T>,
    /// How rows are written.
    pub mode: Mode,
    /// The indices of the key columns.
    pub key: Vec<usize>,
}

/// The mappings of a sink's topics, whatever the type of their tables. A connector reaches these methods
/// through its [`TopicMappings`](crate::plan::TopicMappings).
#[derive(Debug, Default)]
pub struct SinkMappings {
    pub(crate) by_topic: BTreeMap<String, TopicRoutes>,
    targets: Vec<WriteTarget<dyn Table>>,
    /// The mappings of each table, by the address of its definition.
    by_table: HashMap<usize, Vec<TableUser>>,
    /// Whether an update of a row that the batch has deleted is sent to the database, instead of being
    /// reported at once. A database may reject the delete, and the update is then valid.
    pub(crate) leaves_missing_rows_to_database: bool,
    /// The warnings for the DDL that these mappings assume to have run, by the text of its statements.
    pub(crate) alteration_warnings: BTreeMap<String, Diagnostic>,
    /// The columns that this DDL adds for each topic, each with the text of its statements.
    pub(crate) added_columns: BTreeMap<String, Vec<(String, NewField)>>,
}

/// A mapping that writes to a table.
#[derive(Debug)]
struct TableUser {
    topic: String,
    mapping: Arc<Mapping>,
    /// The index of its target, if it is the only mapping of its topic. Other such topics can share that.
    shared_target: Option<usize>,
}

impl SinkMappings {
    /// Adds a topic with a single table mapping.
    #[cfg(test)]
    pub(crate) fn add(&mut self, topic: &str, mapping: Mapping) {
        self.add_sections(topic, vec![mapping.into()]);
    }

    /// Adds a topic with all its table mappings. Targets are written in the order of their indices, so a
    /// topic with several mappings does not share targets with other topics.
    pub(crate) fn add_sections(&mut self, topic: &str, sections: Vec<TableRoute>) {
        let (mut targets, mut earlier) = (Vec::new(), HashMap::<usize, Vec<(&Mapping, usize)>>::new());
        for section in &sections {
            let Some(mapping) = section.mapping() else {
                targets.push(usize::MAX);
                continue;
            };

            let of_other_topics = self.by_table.get(&table_address(mapping)).filter(|_| sections.len() == 1);
            let of_other_topics = of_other_topics
                .into_iter()
                .flatten()
                .filter_map(|user| Some((&*user.mapping, user.shared_target?)));
            let of_topic = earlier.entry(table_address(mapping)).or_default();
            let known =
                of_other_topics.chain(of_topic.iter().copied()).find(|(other, _)| are_alike(mapping, other));

            let target = known.map(|(_, target)| target).unwrap_or_else(|| {
                let (table, mode, key) = (Arc::clone(&mapping.table), mapping.mode, mapping.key.clone());
                self.targets.push(WriteTarget { table, mode, key });
                self.targets.len() - 1
            });
            of_topic.push((mapping, target));
            targets.push(target);
        }

        let routes = TopicRoutes::new(sections, targets);
        for (section, target) in routes.sections.iter().zip(&routes.targets) {
            let TableRoute::Write(mapping) = section else { continue };
            let shared_target = (routes.sections.len() == 1).then_some(*target);
            self.add_user(TableUser { topic: topic.to_owned(), mapping: Arc::clone(mapping), shared_target });
        }
        self.by_topic.insert(topic.to_owned(), routes);
    }

    /// Tells a new mapping and those of the other topics if they write the same table.
    fn add_user(&mut self, new: TableUser) {
        let users = self.by_table.entry(table_address(&new.mapping)).or_default();
        for other in users.iter().filter(|other| other.topic != new.topic) {
            other.mapping.surroundings.other_topic.get_or_init(|| new.topic.clone());
            new.mapping.surroundings.other_topic.get_or_init(|| other.topic.clone());
        }
        users.push(new);
    }

    /// Returns the mapping of a topic, or the first one if the topic has several.
    pub(crate) fn of(&self, topic: &str) -> Option<&Mapping> {
        self.topic(topic).ok()?.mappings().next()
    }

    /// Returns all mappings of a topic, or `None` if the topic is unknown. A pattern has those of its open
    /// tables.
    pub(crate) fn all_of(&self, topic: &str) -> Option<Vec<&Mapping>> {
        let is_unopened = |mapping: &Mapping| mapping.section.table_pattern().is_some() && !mapping.is_open();
        Some(self.topic(topic).ok()?.mappings().filter(|mapping| !is_unopened(mapping)).collect())
    }

    pub(crate) fn topic(&self, topic: &str) -> Result<&TopicRoutes, Failure> {
        self.by_topic.get(topic).ok_or_else(|| not_opened(topic))
    }

    /// Returns the target tables of all topics.
    pub(crate) fn targets(&self) -> &[WriteTarget<dyn Table>] {
        &self.targets
    }

    /// Encodes a batch. It merges the changes of each key, and sorts the keys. That suits only tables without
    /// triggers, foreign keys and further unique indexes. For any other, use
    /// [`encode_by_record`](Self::encode_by_record).
    ///
    /// # Errors
    /// Returns all bad records of the batch, or a `StaleCatalog` failure for a topic that did not exist when
    /// the sink was opened.
    pub fn encode(&self, batch: &Batch) -> Result<EncodedBatch, SinkError> {
        self.encode_same(batch, &EqualKeys::default())
    }

    /// Encodes a batch, and treats the keys in `same` as equal because the database does.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::encode`].
    pub fn encode_same(&self, batch: &Batch, same: &EqualKeys) -> Result<EncodedBatch, SinkError> {
        self.encode_stages(batch, same, Staging::Shared)
    }

    /// Encodes each record of a batch as changes of its own, in the order of the records.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::encode`].
    pub fn encode_by_record(&self, batch: &Batch) -> Result<EncodedBatch, SinkError> {
        self.encode_stages(batch, &EqualKeys::default(), Staging::ByRecord)
    }

    fn encode_stages(
        &self,
        batch: &Batch,
        same: &EqualKeys,
        staging: Staging,
    ) -> Result<EncodedBatch, SinkError> {
        let new_builder = || StageBuilder::new(self, batch, same, staging);

        let mut stages = self.encode_parts(batch, new_builder())?;
        if stages.must_compare_nanoseconds() {
            stages = self.encode_parts(batch, new_builder().comparing_nanoseconds())?;
        }
        stages.finish(batch)
    }

    fn encode_parts<'m>(
        &'m self,
        batch: &Batch,
        mut stages: StageBuilder<'m>,
    ) -> Result<StageBuilder<'m>, Failure> {
        for (index, part) in batch.parts().iter().enumerate().filter(|(_, part)| !part.is_empty()) {
            stages.encode_part(self.topic(&part.topic_partition().topic)?, index, part);
        }
        Ok(stages)
    }
}

/// Returns a number that is the same for all mappings of one table.
pub(super) fn table_address(mapping: &Mapping) -> usize {
    Arc::as_ptr(mapping.real_table()).addr()
}

/// Returns whether the rows of two mappings can be written together.
fn are_alike(one: &Mapping, other: &Mapping) -> bool {
    Arc::ptr_eq(&one.table, &other.table)
        && (one.mode, &one.key, &one.merge) == (other.mode, &other.key, &other.merge)
        && one.needs_each_record() == other.needs_each_record()
        && one.section.has_harmless_triggers == other.section.has_harmless_triggers
}

/// Returns a `MissingRow` bad record for each of `records`, in batch order. Call it for the updates whose
/// rows do not exist.
pub fn missing_rows<'r>(
    batch: &Batch,
    table: &str,
    records: impl Iterator<Item = &'r RecordPosition>,
) -> Vec<BadRecord> {
    missing_row_errors(batch, table, format!("no row of {table} has this key"), records)
}

/// Checks that the custom `UPDATE` statement of every record matched a row. `records` are those for which it
/// did not.
///
/// # Errors
/// Returns `records` as bad records, unless there are none.
pub fn none_unmatched<'r>(
    batch: &Batch,
    records: impl Iterator<Item = &'r RecordPosition>,
) -> Result<(), SinkError> {
    let message = "the UPDATE in sql matches no row (check its WHERE clause, or insert the row; if such records are \
         not needed, missing_row = \"ignore\" drops them all)";
    let bad = missing_row_errors(batch, crate::statement::NAME, message.to_owned(), records);
    if bad.is_empty() { Ok(()) } else { Err(SinkError::Bad(bad)) }
}

fn missing_row_errors<'r>(
    batch: &Batch,
    table: &str,
    message: String,
    records: impl Iterator<Item = &'r RecordPosition>,
) -> Vec<BadRecord> {
    let wanted: HashSet<(usize, i64)> = records.map(|at| (at.part, at.offset)).collect();
    if wanted.is_empty() {
        return Vec::new();
    }
    let parts = batch.parts().iter().enumerate();
    let records = parts.flat_map(|(nth, part)| part.records().map(move |record| (nth, record)));
    records
        .filter(|(nth, record)| wanted.contains(&(*nth, record.offset())))
        .map(|(_, record)| {
            let mut bad = record.bad_record(Reason::MissingRow, message.clone());
            bad.table = Some(table.to_owned());
            bad
        })
        .collect()
}

fn not_opened(topic: &str) -> Failure {
    Failure::new(Class::StaleCatalog, format!("topic {topic:?} did not exist when the sink was opened"))
}

/// An encoded batch: the changes that the sink's `write` method has to apply.
#[derive(Debug)]
pub struct EncodedBatch {
    /// The changes in the order in which they must be written, each with the index of its target in
    /// [`TopicMappings::targets`](crate::plan::TopicMappings::targets). A target appears more than once if
    /// its records cannot be folded into one change per key.
    pub targets: Vec<(usize, Changes)>,
    /// The counts of written, deleted, skipped and collapsed records.
    pub written: Written,
}
