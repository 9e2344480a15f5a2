//! Encodes a batch as statements. This needs no connection, and happens before the transaction begins.
//!
//! A statement for a whole group of rows costs the server least, but it costs round trips. So if a batch has
//! many groups, only the large ones get their own statements, and all other rows become steps of a [`Block`].

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};
use oncesink_sql::plan::{
    self, Changes, EqualKeys, Mode, RecordPosition, SelectedRows, TopicMappings, WriteTarget,
};

use crate::block::{Block, BlockBuilder};
use crate::catalog::Table;
use crate::statement::{self, Action, WriteStatement};

/// This many groups take about as many round trips as a block.
const FEW_GROUPS: usize = 4;
/// A batch also has few groups if it has this many records for each of them.
const RECORDS_PER_GROUP: usize = 180;
/// A group of this many rows is worth its own statement, even if that splits a block in two.
const LARGE_GROUP_ROWS: usize = 500;

/// A batch that is encoded as Postgres statements.
#[derive(Debug, Default)]
pub struct EncodedBatch {
    pub(crate) operations: Vec<Operation>,
    /// The distinct tables that are written, not counting custom statements.
    pub(crate) distinct: Vec<Arc<Table>>,
    pub(crate) truncates: Vec<(Arc<Table>, RecordPosition)>,
    /// Whether the server parses some of the values from text.
    pub(crate) has_parsed: bool,
    /// Whether a record whose row is missing can make the row of another record seem missing too.
    pub(crate) may_miss_wrongly: bool,
    pub(crate) written: Written,
}

/// A part of a batch that is sent on its own.
#[derive(Debug)]
pub(crate) enum Operation {
    Statement(Arc<Table>, WriteStatement),
    Block(Block),
}

impl EncodedBatch {
    pub(crate) fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.operations.iter().filter_map(|operation| match operation {
            Operation::Block(block) => Some(block),
            Operation::Statement(..) => None,
        })
    }
}

/// Encodes a batch.
///
/// # Errors
/// Returns all bad records of the batch, or `StaleCatalog` for a topic that the sink was not opened for.
pub(crate) fn encode(batch: &Batch, mappings: &TopicMappings<Table>) -> Result<EncodedBatch, SinkError> {
    let (planned, targets) = (mappings.encode(batch)?, mappings.targets());
    let mut groups = planned.targets.iter().flat_map(|(index, changes)| {
        phases(&targets[*index]).iter().flat_map(|(_, rows)| rows.groups(changes))
    });
    let has_many = groups.nth(FEW_GROUPS.max(batch.len() / RECORDS_PER_GROUP)).is_some();
    Ok(Encoder::encode(targets, &planned, if has_many { LARGE_GROUP_ROWS } else { 1 }))
}

/// Encodes the inserts that fill a scratch table.
pub(crate) fn encode_inserts(table: &Arc<Table>, rows: Changes) -> EncodedBatch {
    let group_rows_min = if rows.groups().nth(FEW_GROUPS).is_some() { LARGE_GROUP_ROWS } else { 1 };
    let targets = [WriteTarget { table: Arc::clone(table), mode: Mode::Insert, key: Vec::new() }];
    let planned = plan::EncodedBatch { targets: vec![(0, rows)], written: Written::default() };
    Encoder::encode(&targets, &planned, group_rows_min)
}

/// Encodes a batch as blocks that write each record on its own, and report those that the server rejects.
/// Returns `None` if a block cannot judge some record.
pub(crate) fn encode_by_record(
    batch: &Batch,
    mappings: &TopicMappings<Table>,
) -> Result<Option<EncodedBatch>, SinkError> {
    let (planned, targets) = (mappings.encode_by_record(batch, &EqualKeys::default())?, mappings.targets());
    let needs_one_statement = |(index, changes): &(usize, Changes)| {
        let mut groups = changes.groups().chain(changes.updates()).chain([changes.deletes()]);
        targets[*index].table.checks_rows_together && groups.any(|chosen| chosen.len() > 1)
    };
    if planned.targets.iter().any(needs_one_statement) {
        return Ok(None);
    }
    Ok(Some(Encoder::encode(targets, &planned, usize::MAX))
        .filter(|plan| plan.blocks().all(Block::can_be_sent)))
}

/// One of the sets of rows that [`Changes`] has.
#[derive(Clone, Copy)]
enum Rows {
    ChangedBeforeDeletes,
    Deletes,
    Groups,
    Updates,
}

impl Rows {
    fn groups(self, changes: &Changes) -> Vec<SelectedRows<'_>> {
        let only = match self {
            Self::ChangedBeforeDeletes => changes.changed_before_deletes(),
            Self::Deletes => changes.deletes(),
            Self::Groups => return changes.groups().collect(),
            Self::Updates => return changes.updates().collect(),
        };
        if only.is_empty() { Vec::new() } else { vec![only] }
    }

    fn each(self, changes: &Changes) -> Vec<(SelectedRows<'_>, usize)> {
        let only = match self {
            Self::ChangedBeforeDeletes => changes.changed_before_deletes(),
            Self::Deletes => changes.deletes(),
            Self::Groups => return changes.each_row(),
            Self::Updates => return changes.each_update(),
        };
        (0..only.len()).map(|nth| (only, nth)).collect()
    }
}

/// Returns what is done with the changes of a target, in order.
fn phases(target: &WriteTarget<Table>) -> &'static [(Action, Rows)] {
    match target.mode {
        _ if target.table.statement.is_some() => &[(Action::Custom, Rows::Groups)],
        Mode::Update => &[
            (Action::Probe, Rows::ChangedBeforeDeletes),
            (Action::Delete, Rows::Deletes),
            (Action::Probe, Rows::Groups),
            (Action::Update, Rows::Groups),
        ],
        Mode::Insert | Mode::InsertIgnore | Mode::Upsert => &[
            (Action::Probe, Rows::ChangedBeforeDeletes),
            (Action::Delete, Rows::Deletes),
            (Action::Insert, Rows::Groups),
            (Action::Probe, Rows::Updates),
            (Action::Update, Rows::Updates),
        ],
    }
}

struct Encoder<'c> {
    targets: &'c [WriteTarget<Table>],
    /// The number of rows from which a group gets its own statements.
    group_rows_min: usize,
    /// The steps that follow the operations so far.
    block: BlockBuilder<'c>,
    /// For the OID of each table, the number of staging tables that it has used.
    staged: HashMap<u32, usize>,
    /// The OIDs of the tables that have had [`Changes::updates`]. An upsert that was merged into such an
    /// update does not create its row.
    updated: HashSet<u32>,
    plan: EncodedBatch,
}

impl<'c> Encoder<'c> {
    fn encode(
        targets: &'c [WriteTarget<Table>],
        planned: &'c plan::EncodedBatch,
        group_rows_min: usize,
    ) -> EncodedBatch {
        let plan = EncodedBatch { written: planned.written.clone(), ..EncodedBatch::default() };
        let mut encoder = Self {
            targets,
            group_rows_min,
            block: BlockBuilder::new(targets),
            staged: HashMap::new(),
            updated: HashSet::new(),
            plan,
        };
        planned.targets.iter().for_each(|(index, changes)| encoder.add_changes(*index, changes));
        encoder.end_block();
        encoder.plan
    }

    fn add_changes(&mut self, index: usize, changes: &'c Changes) {
        let target = &self.targets[index];
        let table = || Arc::clone(&target.table);
        self.staged.entry(target.table.oid.0).or_insert_with(|| {
            self.plan.distinct.extend(target.table.statement.is_none().then(table));
            0
        });
        if let Some(from) = changes.truncate() {
            self.plan.truncates.push((table(), from));
            self.add_step(index, changes, Action::Truncate, changes.deletes(), 0);
        }
        for (action, rows) in phases(target) {
            self.add_phase(index, changes, *action, *rows);
        }
    }

    fn add_phase(&mut self, index: usize, changes: &'c Changes, action: Action, rows: Rows) {
        let (target, groups) = (&self.targets[index], rows.groups(changes));
        // Rows from different groups can conflict. The first must win, so keep the order of the records.
        let keeps_order = target.mode == Mode::InsertIgnore && target.key.is_empty() && groups.len() > 1;
        let follows_updates = match action {
            Action::Custom => !self.updated.is_empty(),
            _ => self.updated.contains(&target.table.oid.0),
        };
        let mut whole = Vec::new();
        for chosen in &groups {
            self.plan.has_parsed |=
                chosen.group.columns.iter().any(|column| target.table.cast(*column).is_some());
            if action.needs_row(&target.table) && chosen.sources.iter().any(|sources| !sources.is_empty()) {
                self.plan.may_miss_wrongly |= changes.has_multi_step_record() || follows_updates;
                if matches!(rows, Rows::Updates) {
                    self.updated.insert(target.table.oid.0);
                }
            }
            if chosen.len() >= self.group_rows_min
                && !keeps_order
                && self.add_group(target, changes, action, *chosen)
            {
                whole.push(std::ptr::from_ref(chosen.group));
            }
        }
        if whole.len() < groups.len() {
            for (chosen, nth) in rows.each(changes) {
                if !whole.contains(&std::ptr::from_ref(chosen.group)) {
                    self.add_step(index, changes, action, chosen, nth);
                }
            }
        }
    }

    /// Adds the statements for a whole group. Returns false if the action has no such statements.
    fn add_group(
        &mut self,
        target: &WriteTarget<Table>,
        changes: &Changes,
        action: Action,
        chosen: SelectedRows<'_>,
    ) -> bool {
        let staged = self.staged.entry(target.table.oid.0).or_default();
        let Some(statements) = statement::for_group(target, changes.merge(), action, chosen, *staged) else {
            return false;
        };
        *staged += usize::from(matches!(statements[..], [WriteStatement::Staged { .. }]));
        self.end_block();
        let operation = |statement| Operation::Statement(Arc::clone(&target.table), statement);
        self.plan.operations.extend(statements.into_iter().map(operation));
        true
    }

    fn add_step(
        &mut self,
        index: usize,
        changes: &'c Changes,
        action: Action,
        chosen: SelectedRows<'c>,
        nth: usize,
    ) {
        if self.block.is_full(changes) {
            self.end_block();
        }
        self.block.add(index, changes, action, chosen, nth);
    }

    fn end_block(&mut self) {
        self.plan.operations.extend(self.block.take().map(Operation::Block));
    }
}
