//! Finds the rows that records change, by which a replay of dead letters decides their order.
//!
//! Invariant: the answer for a record does not depend on the records that are examined with it. They only
//! share a reader, because preparing one costs many times as much as reading a record.

use std::sync::Arc;

use oncesink_engine::internal::OrderedVersion;
use oncesink_engine::{BadRecord, Record, Touches};

use crate::batch::encode::SinkMappings;
use crate::config::TruncateAction;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::router::RecordRouter;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;

impl SinkMappings {
    /// Returns the rows whose final state depends on when this record is written relative to other records.
    pub fn touches(&self, record: &Record<'_>) -> Touches {
        self.record_touches(std::slice::from_ref(record)).pop().unwrap_or(Touches::Unknown)
    }

    /// Returns [`Self::touches`] for each record.
    pub(crate) fn record_touches(&self, records: &[Record<'_>]) -> Vec<Touches> {
        self.find_touches(records, |reader, record| reader.of_record(record))
    }

    /// See [`SinkFacts::letter_touches`](oncesink_engine::internal::sink::SinkFacts::letter_touches).
    pub(crate) fn letter_touches(&self, letters: &[Record<'_>]) -> Vec<Touches> {
        self.find_touches(letters, |reader, letter| reader.of_letter(letter))
    }

    fn find_touches(
        &self,
        records: &[Record<'_>],
        find: for<'b> fn(&mut TouchReader<'_, 'b>, &Record<'b>) -> Touches,
    ) -> Vec<Touches> {
        let mut touches = Vec::with_capacity(records.len());
        while let Some(first) = records.get(touches.len()) {
            let Ok(topic) = self.topic(first.topic()) else {
                touches.push(Touches::Unknown);
                continue;
            };

            let arena = RecordArena::default();
            let mut reader = TouchReader::new(topic, &arena);
            let shares_reader = |record: &&Record<'_>| record.topic() == first.topic() && !arena.is_full();
            for record in records[touches.len()..].iter().take_while(shares_reader) {
                touches.push(find(&mut reader, record));
            }
        }
        touches
    }
}

/// Examines the records of one topic, one after the other.
struct TouchReader<'t, 'b> {
    topic: &'t TopicRoutes,
    arena: &'b RecordArena,
    router: RecordRouter<'t, 'b>,
    /// The builder for each table mapping, once that has taken a record.
    builders: Vec<Option<RowBuilder<'b>>>,
}

impl<'t, 'b> TouchReader<'t, 'b> {
    fn new(topic: &'t TopicRoutes, arena: &'b RecordArena) -> Self {
        let builders = topic.sections.iter().map(|_| None).collect();
        Self { topic, arena, router: RecordRouter::new(topic, arena), builders }
    }

    fn of_record(&mut self, record: &Record<'b>) -> Touches {
        let mut rows = TouchedRows::new(&mut self.builders, self.arena);
        if self.router.route(record, &mut |step| rows.add(step)).is_ok() {
            return rows.into_touches();
        }

        // The record may have been written with another table or configuration. Its key may still name the
        // rows.
        let mut rows = TouchedRows::new(&mut self.builders, self.arena);
        let is_known = self.topic.mappings().all(has_key_outside_value)
            && self.router.route_key(record, &mut |step| rows.add(step)).is_ok();
        Touches::Unreadable(is_known.then(|| [rows.overwritten, rows.added_to].concat()))
    }

    fn of_letter(&mut self, letter: &Record<'b>) -> Touches {
        // Without a Kafka key to stand for the row, any later record would hold a plain INSERT back.
        let mut rows = TouchedRows::new(&mut self.builders, self.arena);
        let is_ordered = |mapping: &Mapping| letter.key().is_some() || !is_plain_insert(mapping);
        let mut has_unknown_rows = false;
        let routed = self.router.route(letter, &mut |step| {
            has_unknown_rows |=
                step.mapping.is_statement() && step.action != RowAction::Nothing && is_ordered(step.mapping);
            rows.add(step)
        });
        if routed.is_ok() {
            rows.has_statement = has_unknown_rows;
            return rows.into_touches();
        }

        // Most bad records still show which rows they are meant for.
        let mut meant = Vec::new();
        let _ = self.router.route(letter, &mut |step| {
            let row = row_with_key(step, &step.mapping.key, self.arena);
            meant.extend(row.and_then(|row| row_identity(step, &row).ok()));
            Ok(())
        });
        if meant.is_empty() { self.of_record(letter) } else { Touches::Unreadable(Some(meant)) }
    }
}

/// Collects the rows that the steps of one record change.
struct TouchedRows<'r, 'b> {
    arena: &'b RecordArena,
    builders: &'r mut [Option<RowBuilder<'b>>],
    overwritten: Vec<Vec<u8>>,
    /// The rows to whose totals the record only adds, and the tables into which it only inserts.
    added_to: Vec<Vec<u8>>,
    /// Those rows for which the stored version decides, with their new versions.
    versions: Vec<(Vec<u8>, Arc<dyn OrderedVersion>)>,
    truncates: bool,
    has_statement: bool,
}

impl<'r, 'b> TouchedRows<'r, 'b> {
    fn new(builders: &'r mut [Option<RowBuilder<'b>>], arena: &'b RecordArena) -> Self {
        Self {
            arena,
            builders,
            overwritten: Vec::new(),
            added_to: Vec::new(),
            versions: Vec::new(),
            truncates: false,
            has_statement: false,
        }
    }

    fn add(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        if step.action == RowAction::Nothing || !mapping.is_open() {
            return Ok(());
        }

        // The column of a field may have been dropped or renamed after the record was written.
        let is_only_mapping = self.builders.len() == 1;
        let row = self.builders[step.section].get_or_insert_with(|| RowBuilder::new(mapping, self.arena));
        row.accepts_unknown_fields = true;
        row.build(step)?;

        if step.action == RowAction::Truncate {
            self.truncates = true;
        } else if mapping.is_statement() {
            self.has_statement = true;
        } else if !mapping.key.is_empty() {
            let identity = row_identity(step, row)?;
            if !row.record_key.is_empty() {
                self.overwritten.push(identity_by(&row.record_key, step, row)?);
            }

            // The stored version decides only if no delete or snapshot can remove it.
            if let Some(version) = &row.version
                && is_only_mapping
                && !mapping.has_source_version()
                && !mapping.section.has_deleting_records()
            {
                self.versions.push((identity.clone(), Arc::new(version.clone())));
            }

            let sums = &mapping.merge.sums;
            let sets =
                |column| row.carries(column) && !mapping.key.contains(&column) && !sums.contains(&column);
            if step.action != RowAction::Write || sums.is_empty() || (0..row.cells.len()).any(sets) {
                self.overwritten.push(identity);
            } else {
                self.added_to.push(identity);
            }
        } else if mapping.section.truncate == Some(TruncateAction::Apply) {
            // An insert adds to its table. It must not come after a later truncate.
            self.added_to.push(mapping.table.sql().into_bytes());
        }
        Ok(())
    }

    fn into_touches(mut self) -> Touches {
        if self.truncates {
            return Touches::Everything;
        }
        if !self.versions.is_empty() && self.versions.len() == self.overwritten.len() + self.added_to.len() {
            return Touches::OrderedVersions(self.versions);
        }

        self.overwritten.dedup();
        self.added_to.dedup();
        Touches::of_rows(self.overwritten, self.added_to, self.has_statement)
    }
}

/// Returns bytes that are the same for all steps that may change the same row.
fn row_identity(step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> Result<Vec<u8>, Box<BadRecord>> {
    identity_by(&step.mapping.key, step, row)
}

fn identity_by(
    columns: &[usize],
    step: &RowStep<'_, '_>,
    row: &RowBuilder<'_>,
) -> Result<Vec<u8>, Box<BadRecord>> {
    let table = &step.mapping.table;
    let mut identity = table.sql().into_bytes();
    for column in columns {
        table.loose_key_form(*column, &row.encoded(step, *column)?.unwrap_or_default(), &mut identity);
        identity.extend(identity.len().to_be_bytes());
    }
    Ok(identity)
}

/// Returns the unchecked row of a step that finds its row by these columns, if it has a value for the
/// mapping's key.
pub(super) fn row_with_key<'b>(
    step: &RowStep<'_, 'b>,
    columns: &[usize],
    arena: &'b RecordArena,
) -> Option<RowBuilder<'b>> {
    if columns.is_empty() || matches!(step.action, RowAction::Nothing | RowAction::Truncate) {
        return None;
    }

    let mut row = RowBuilder::new(step.mapping, arena);
    row.accepts_unknown_fields = true;
    row.build_key(step).map(|_| row)
}

fn is_plain_insert(mapping: &Mapping) -> bool {
    let statement = mapping.section.sql.as_ref().zip(mapping.table.dialect());
    statement.is_some_and(|(sql, dialect)| dialect.is_plain_insert(&sql.value))
}

fn has_key_outside_value(mapping: &Mapping) -> bool {
    let sources = mapping.key.iter().flat_map(|column| &mapping.sources[*column]);
    sources.flat_map(ColumnSource::each).all(ColumnSource::is_outside_value)
}
