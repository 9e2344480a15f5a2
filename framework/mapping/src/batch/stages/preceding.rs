//! Adds the changes that precede a stage, because no fold can hold them. They are the lookups for rows that
//! [must not exist](RowAction::ExpectNoRow), and whatever finds a row by its
//! [record key](crate::map::moved_rows).
//!
//! Such a change must see the earlier records and none of the later ones. It ends the current stage only if
//! that may have changed its rows. Otherwise it runs before the stage, together with others of its kind.

use oncesink_engine::BadRecord;
use oncesink_engine::internal::Decision;

use super::{PendingStep, StageBuilder};
use crate::batch::by_key::BytesMap;
use crate::batch::changes::{Changes, DELETES_GROUP, RowSearch, RowSet};
use crate::route::step::{RecordResult, RowAction, StepKind};
use crate::row::groups::{RowGroup, RowGroups, RowPosition};

/// The changes that run before the current stage.
#[derive(Default)]
pub(super) struct Preceding {
    /// Each has its target.
    pub(super) changes: Vec<(usize, Changes)>,
    /// The record keys that these changes or the stage have touched. Each has the identity of its row if that
    /// was written last, and otherwise no bytes. Keys that lack the record key are listed too.
    touched: BytesMap<Vec<u8>>,
}

/// The names under which the row of a step is listed in [`Preceding::touched`].
struct RowNames {
    record_key: Vec<u8>,
    /// This is `None` if it includes the record key, or if the step does not have it.
    key: Option<Vec<u8>>,
    /// The record key and the key together. It is empty unless the step is certain to leave that row.
    identity: Vec<u8>,
}

impl RowNames {
    fn of(pending: &PendingStep<'_, '_, '_>) -> Result<Self, Box<BadRecord>> {
        let PendingStep { step, row, mapping, target, .. } = *pending;
        let name = |is_key: bool, columns: &[usize]| {
            let mut name = Vec::from((2 * target + usize::from(is_key)).to_be_bytes());
            for column in columns {
                mapping.table.loose_key_form(
                    *column,
                    &row.encoded(step, *column)?.unwrap_or_default(),
                    &mut name,
                );
                name.extend(name.len().to_be_bytes());
            }
            Ok::<_, Box<BadRecord>>(name)
        };

        let record_key = name(false, &row.record_key)?;
        let has_own_name = row.has_record_key_outside_key(step) && !row.has_only_record_key(step);
        let key = has_own_name.then(|| name(true, &mapping.key)).transpose()?;

        let leaves_row = step.action == RowAction::Write && step.kind == StepKind::Plain;
        let identity = if leaves_row { [&record_key[..], &row.key(step)?].concat() } else { Vec::new() };
        Ok(Self { record_key, key, identity })
    }

    fn each(&self) -> impl Iterator<Item = &Vec<u8>> {
        std::iter::once(&self.record_key).chain(&self.key)
    }
}

impl Preceding {
    fn has_touched(&self, names: &RowNames) -> bool {
        names.each().any(|name| self.touched.has(name))
    }

    /// Returns whether the last change of a record key has written the same row as this step does.
    fn has_written(&self, names: &RowNames) -> bool {
        !names.identity.is_empty() && names.each().all(|name| self.touched.get(name) == Some(&names.identity))
    }

    /// Returns the changes of a target that have this search and this lookup, after creating them if necessary.
    fn changes_for(
        &mut self,
        pending: &PendingStep<'_, '_, '_>,
        search: Option<RowSearch>,
        lookup: Option<Decision>,
    ) -> &mut Changes {
        let PendingStep { mapping, target, .. } = *pending;
        let is_alike = |(other, changes): &(usize, Changes)| {
            *other == target && changes.search == search && changes.lookup == lookup
        };

        let index = self.changes.iter().position(is_alike).unwrap_or(self.changes.len());
        if index == self.changes.len() {
            let mut columns = search.as_ref().map_or_else(|| mapping.key.clone(), RowSearch::columns);
            columns.extend(mapping.merge.version.filter(|_| lookup.is_none()));
            columns.sort_unstable();

            let (deleted_keys, merge) = (RowGroup::new(columns, 0), mapping.merge.clone());
            let changes =
                Changes { deleted_keys, merge, search, lookup, ..Changes::empty(RowGroups::default()) };
            self.changes.push((target, changes));
        }
        &mut self.changes[index].1
    }

    /// Adds a lookup that makes the record need a decision if it finds a row, or else a delete.
    fn add(
        &mut self,
        pending: &PendingStep<'_, '_, '_>,
        search: Option<RowSearch>,
        lookup: Option<Decision>,
    ) -> RecordResult {
        let PendingStep { step, row, mapping, from, sequence, .. } = *pending;
        let changes = self.changes_for(pending, search, lookup);

        // A snapshot event has a cell for the version, but replaces rows of any version.
        let is_compared = |column| mapping.merge.version != Some(column) || row.version.is_some();
        let cell = |column: &usize| if is_compared(*column) { row.encoded(step, *column) } else { Ok(None) };
        let cells = changes.deleted_keys.columns.iter().map(cell).collect::<Result<Vec<_>, _>>()?;
        changes.deleted_keys.begin_row();
        cells.iter().for_each(|cell| changes.deleted_keys.cell(cell.as_deref()));

        let position = RowPosition { group: DELETES_GROUP, row: changes.deleted_keys.len() - 1 };
        match lookup {
            Some(_) => changes.add_required_row(RowSet::ChangedBeforeDeletes, position, sequence, vec![from]),
            None => changes.add_row(RowSet::Deletes, position, sequence),
        }
        Ok(())
    }

    /// Adds the delete of a step, for the rows that agree with it in these columns.
    fn add_delete(&mut self, pending: &PendingStep<'_, '_, '_>, key: Vec<usize>) -> RecordResult {
        let search = Some(RowSearch { key, spared: Vec::new() });
        if pending.removes_rows {
            return self.add(pending, search, None);
        }

        let changes = self.changes_for(pending, search, None);
        let position = pending.row.encode(pending.step, &mut changes.groups)?;
        changes.select_new_groups();
        changes.add_required_row(RowSet::UpdateOnly, position, pending.sequence, Vec::new());
        Ok(())
    }
}

impl<'m> StageBuilder<'m> {
    /// Adds the lookup of a step that finds its row by the mapping's key.
    pub(super) fn add_lookup(&mut self, pending: &PendingStep<'_, '_, 'm>) -> RecordResult {
        let mut key = pending.row.key(pending.step)?;
        self.equal_keys.replace(pending.target, &mut key);

        if self.current.has_key(pending.target, &key) || !self.current.can_be_preceded_by(pending, false) {
            self.end_stage();
        }
        self.current.preceding.add(pending, None, Some(decision_of(pending)))
    }

    /// Adds a step whose row has a record key besides its key.
    pub(super) fn add_step_with_record_key(&mut self, pending: &PendingStep<'_, '_, 'm>) -> RecordResult {
        let PendingStep { step, row, mapping, .. } = *pending;
        let names = RowNames::of(pending)?;

        let is_write = step.action == RowAction::Write;
        let is_new_row = !self.current.preceding.has_written(&names);
        let looks_up = step.action == RowAction::ExpectNoRow;
        let checks = !looks_up
            && !mapping.removes_moved_rows()
            && is_new_row
            && step.may_miss_its_row(&row.record_key);
        let deletes_others = is_write && mapping.removes_moved_rows() && is_new_row;
        let deletes = step.action == RowAction::Delete
            && (mapping.removes_moved_rows() || row.has_record_key_outside_key(step));

        let changes_rows = deletes_others || deletes;
        if looks_up || checks || changes_rows {
            if self.current.preceding.has_touched(&names)
                || !self.current.can_be_preceded_by(pending, changes_rows)
            {
                self.end_stage();
            }
            self.has_multi_step_record |= deletes_others;
            self.has_inferred_delete |= deletes_others;
        }
        if deletes {
            // The rules for later steps must know that this target has changes.
            self.current.open_pass(pending, 0);
        }

        let preceding = &mut self.current.preceding;
        let by_record_key = || RowSearch::new(&row.record_key, &mapping.key);
        if looks_up {
            let search = RowSearch::new(&row.record_key, &[]);
            return preceding.add(pending, Some(search), Some(decision_of(pending)));
        }
        if checks {
            preceding.add(pending, Some(by_record_key()), Some(Decision::MovedKey))?;
        }
        // A delete whose record key is blank may be meant for the row with its key.
        if checks && (is_write || row.has_blank_record_key(step)) && row.has_record_key_outside_key(step) {
            let by_key = RowSearch::new(&mapping.key, &row.record_key);
            preceding.add(pending, Some(by_key), Some(Decision::MovedKey))?;
        }
        if deletes_others {
            preceding.add(pending, Some(by_record_key()), None)?;
        }

        if !deletes {
            self.add_to_stage(pending)?;
        } else if mapping.removes_moved_rows() {
            preceding.add_delete(pending, row.record_key.clone())?;
        } else {
            preceding.add_delete(pending, by_record_key().columns())?;
        }

        // This comes last, because the step may have begun a new stage.
        for name in names.each() {
            self.current.preceding.touched.entry(name).clone_from(&names.identity);
        }
        Ok(())
    }
}

/// Returns the decision that a record needs if the lookup of this step finds a row.
fn decision_of(pending: &PendingStep<'_, '_, '_>) -> Decision {
    match pending.step.kind {
        StepKind::LoneTombstone => Decision::LoneTombstone,
        StepKind::Removal => Decision::MovedRow,
        _ => Decision::MovedKey,
    }
}
