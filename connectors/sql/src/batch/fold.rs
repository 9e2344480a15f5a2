//! The net effect of a stage on each key.
//!
//! Invariant: what is left, deletes first and then rows, ends in the same table as applying the records one by one would: a row that was deleted and made again
//! is deleted and made again, a column that no record carried is not touched, and no key occurs twice. Every record is counted once: as written, as
//! deleted, or as collapsed into another one of its key.

use oncesink_engine::Counts;

use super::by_key::ByKey;
use super::changes::{Changes, RecordAt};
use super::merge::Version;
use super::rows::{Group, Groups, RowAt};
use crate::compat::column::{Cell, Table};
use crate::compat::table_config::Mode;
use crate::map::mapping::Mapping;
use crate::map::row::RowReader;
use crate::value::{self, Form, Sum};

/// Whether a row has to be there before it is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// It is made otherwise.
    Make,
    /// Its record is bad otherwise.
    Must,
    /// Nothing happens otherwise.
    IfThere,
}

/// How a record stands in the books.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counted {
    pub(crate) part: usize,
    pub(crate) deletes: bool,
}

/// One more step for a key.
pub(crate) struct Entry<'e, 'b, T> {
    pub(crate) key: &'e [u8],
    pub(crate) from: RecordAt,
    /// None where its record has other steps, and stays written whatever becomes of this one.
    pub(crate) counted: Option<Counted>,
    pub(crate) mapping: &'e Mapping<T>,
    pub(crate) row: &'e RowReader<'b>,
}

/// What became of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Folded {
    In,
    /// What it comes to with those before it depends on what the table holds. Nothing was changed.
    Apart,
    /// Its row must be there, and was deleted.
    Gone,
}

/// What is left of the records of one key.
#[derive(Debug, Default)]
struct Net {
    /// The row with this key is deleted first: index into the group of deletes, and whether that depends on its version.
    deleted: Option<(usize, bool)>,
    /// Then this row is written, for this last record.
    put: Option<(RowAt, Need, Option<Counted>)>,
    /// A record has made the row, so that it is there for those behind it.
    is_made: bool,
    /// Boxed, since plain upserts have none of it.
    more: Option<Box<More>>,
}

#[derive(Debug, Default)]
struct More {
    /// The records of `put` that are bad without a row.
    sources: Vec<RecordAt>,
    /// The records that changed the row before it was deleted: it had to be there for them, too.
    sources_before: Vec<RecordAt>,
    version: Option<Version>,
    /// By column of the sums: the amounts so far and, once there are several, the cell of their sum.
    sums: Vec<(Option<Sum>, Vec<u8>)>,
    /// Earlier rows of which `put` leaves something. They are merged once, at the end: else a large value would be copied for each small change behind it.
    beneath: Vec<RowAt>,
    /// Under [`Rule::All`], instead of `put`.
    rows: Vec<RowAt>,
}

/// What several rows of one key come to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    /// A later one changes what it carries.
    Last,
    /// The first one counts; later ones are left out.
    First,
    /// All of them since the last delete.
    All,
}

/// Folds the steps of one target as they come.
#[derive(Debug)]
pub(crate) struct Fold {
    by_key: ByKey<Net>,
    deletes: Group,
    rule: Rule,
}

impl Fold {
    /// None where rows have no key.
    pub(crate) fn of<T: Table>(mapping: &Mapping<T>) -> Option<Self> {
        let rule = match mapping.mode {
            Mode::Upsert | Mode::Update => Rule::Last,
            Mode::InsertIgnore if !mapping.key.is_empty() => Rule::First,
            Mode::Insert if mapping.replaces() => Rule::All,
            Mode::InsertIgnore | Mode::Insert => return None,
        };
        let mut columns: Vec<usize> = mapping.key.iter().copied().chain(mapping.merge.version).collect();
        // As in every group: in the table's order, whatever the file's.
        columns.sort_unstable();
        Some(Self { by_key: ByKey::default(), deletes: Group::new(columns, 0), rule })
    }

    pub(crate) fn has(&self, key: &[u8]) -> bool {
        self.by_key.has(key)
    }

    /// The columns of which a delete has cells.
    pub(crate) fn delete_columns(&self) -> &[usize] {
        &self.deletes.columns
    }

    /// A row for this key.
    pub(crate) fn put<T: Table>(
        &mut self,
        entry: &Entry<'_, '_, T>,
        row: RowAt,
        need: Need,
        groups: &Groups,
        counts: &mut [Counts],
    ) -> Folded {
        let net = self.by_key.entry(entry.key);
        let (mapping, version) = (entry.mapping, &entry.row.version);
        match (self.rule, net.put) {
            (Rule::All, _) => net.more().rows.push(row),
            (_, None) if need == Need::Must && matches!(net.deleted, Some((_, false))) => {
                return Folded::Gone;
            }
            (_, None) => {
                net.add(entry);
                net.set((row, need, entry.counted), version);
            }
            (Rule::First, Some(_)) => collapse(counts, entry.counted),
            (Rule::Last, Some((earlier, needed, counted))) => {
                let covers = covers(groups, row, earlier);
                let is_older = match (version, net.more.as_ref().and_then(|more| more.version.as_ref())) {
                    (None, None) => false,
                    // The table's version may lie between the two: then nothing of the earlier one is to be written.
                    (Some(new), Some(old)) if need == needed && (new < old || covers) => new < old,
                    _ => return Folded::Apart,
                };
                if (needed == Need::IfThere && !covers) || !net.add(entry) {
                    return Folded::Apart;
                }
                collapse(counts, if is_older { entry.counted } else { counted });
                if !is_older {
                    // With another spelling of the same key, too: a row keeps the one that it was made with.
                    if !covers || (needed != Need::IfThere && groups.differ(earlier, row, &mapping.key)) {
                        net.more().beneath.push(earlier);
                    }
                    net.set(
                        (row, if needed == Need::IfThere { need } else { needed }, entry.counted),
                        version,
                    );
                }
            }
        }
        net.is_made |= need == Need::Make;
        if need == Need::Must && !net.is_made {
            net.more().sources.push(entry.from);
        }
        Folded::In
    }

    /// A delete of this key, with its cells.
    pub(crate) fn delete<T>(
        &mut self,
        entry: &Entry<'_, '_, T>,
        cells: &[Option<Vec<u8>>],
        counts: &mut [Counts],
    ) -> Folded {
        let net = self.by_key.entry(entry.key);
        let has_version = entry.row.version.is_some();
        if (has_version && net.put.is_some()) || matches!(net.deleted, Some((_, true))) {
            return Folded::Apart;
        }
        if let Some((_, _, counted)) = net.put.take() {
            collapse(counts, counted);
        }
        if let Some(more) = &mut net.more {
            more.sources_before.append(&mut more.sources);
            **more = More { sources_before: std::mem::take(&mut more.sources_before), ..More::default() };
        }
        net.is_made = false;
        if net.deleted.is_some() {
            collapse(counts, entry.counted);
        } else {
            self.deletes.begin_row();
            cells.iter().for_each(|cell| self.deletes.cell(cell.as_deref()));
            net.deleted = Some((self.deletes.len() - 1, has_version));
        }
        Folded::In
    }

    /// What is left, sorted by key, so that transactions that write the same keys lock them in the same order.
    pub(crate) fn finish<T: Table>(self, mapping: &Mapping<T>, groups: Groups) -> Changes {
        let mut changes = Changes::none(groups);
        changes.deletes.0 = self.deletes;
        for net in self.by_key.into_sorted() {
            let mut more = net.more.map(|more| *more).unwrap_or_default();
            if let Some((row, _)) = net.deleted {
                changes.deletes.1.rows.push(row);
                if !more.sources_before.is_empty() {
                    changes.before.rows.push(row);
                    changes.before.sources.push(more.sources_before);
                }
            }
            more.rows.iter().for_each(|at| changes.rows[at.group].rows.push(at.row));
            let Some((mut at, need, _)) = net.put else { continue };
            if !more.beneath.is_empty() {
                more.beneath.push(at);
                at = changes.groups.merge(mapping.table.columns().len(), &more.beneath, &mapping.key);
                for picked in [&mut changes.rows, &mut changes.updates] {
                    picked.resize_with(changes.groups.groups().len(), Default::default);
                }
            }
            if more.sums.iter().any(|(_, cell)| !cell.is_empty()) {
                at = changes.groups.with(at, |column| {
                    Some(&more.sums[mapping.merge.sums.iter().position(|sum| *sum == column)?].1)
                });
            }
            let picked = if need == Need::Make || mapping.mode == Mode::Update {
                &mut changes.rows
            } else {
                &mut changes.updates
            };
            picked[at.group].rows.push(at.row);
            if need != Need::Make {
                picked[at.group].sources.push(more.sources);
            }
        }
        changes
    }
}

impl Net {
    fn more(&mut self) -> &mut More {
        self.more.get_or_insert_default()
    }

    fn set(&mut self, put: (RowAt, Need, Option<Counted>), version: &Option<Version>) {
        self.put = Some(put);
        if version.is_some() {
            self.more().version.clone_from(version);
        }
    }

    /// Adds a row's amounts to those before it. Changes nothing, and says so, where a sum is more than its column holds: added to the table's value it may not be.
    fn add<T: Table>(&mut self, entry: &Entry<'_, '_, T>) -> bool {
        let (columns, form) = (&entry.mapping.merge.sums, Form::default());
        if !columns.iter().any(|column| entry.row.carries(*column)) {
            return true;
        }
        let amount =
            |column: usize| Sum::of(&value::number(entry.row.cells[column].as_ref()?.text(&form)?.0).ok()?);
        let sums = &mut self.more().sums;
        if sums.is_empty() {
            sums.extend(columns.iter().map(|column| (amount(*column), Vec::new())));
            return true;
        }
        let added = columns.iter().zip(&*sums).map(|(column, (sum, _))| {
            let (sum, mut cell) = ((*sum)?.plus(amount(*column)?)?, Vec::with_capacity(24));
            entry.mapping.table.encode(*column, Cell::Json(&sum.to_string()), &form, &mut cell).ok()?;
            Some((Some(sum), cell))
        });
        added.collect::<Option<Vec<_>>>().map(|added| *sums = added).is_some()
    }
}

fn covers(groups: &Groups, later: RowAt, earlier: RowAt) -> bool {
    if later.group == earlier.group {
        return true;
    }
    let columns = |at: RowAt| groups.groups().get(at.group).map_or(&[][..], |group| &group.columns);
    columns(earlier).iter().all(|column| columns(later).binary_search(column).is_ok())
}

/// A record that was counted as written or deleted is collapsed into another one.
fn collapse(counts: &mut [Counts], counted: Option<Counted>) {
    let Some(Counted { part, deletes }) = counted else { return };
    let counts = &mut counts[part];
    *(if deletes { &mut counts.deleted } else { &mut counts.records }) -= 1;
    counts.collapsed += 1;
}
