//! [`RowFields`], which sorts the fields of one row into the slots that its mapping reads.
//!
//! A slot stands for the name of a top-level field. Names are matched to slots once for each list of field
//! names, and not for each record.

use std::borrow::Cow;
use std::rc::Rc;

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::projection::{UnmappedFieldPart, UnmappedFields};
use crate::decode::arena::RecordArena;
use crate::decode::error::RecordError;
use crate::decode::object::{FieldList, FieldValue, Object};
use crate::value::Value;

/// The number of field lists for which the assignment to slots is remembered.
const ASSIGNMENTS_MAX: usize = 64;

/// The fields of the current row. The buffers are used again for the next one.
pub(crate) struct RowFields<'b> {
    /// The field in each slot, or `None` if the row does not have it.
    pub(crate) values: Vec<Option<FieldValue<'b>>>,
    /// The fields without a slot, in the order of the record. After them comes what field paths leave of the
    /// objects that they lead into.
    pub(crate) unmapped: UnmappedFields<'b>,
    /// The fields that the mapping does not read whole, if it has [`Mapping::lists_partly_read`].
    pub(crate) partly_read: Vec<PartlyReadField<'b>>,
    /// The field with the name of the soft delete column, unless the mapping reads that field.
    pub(crate) own_delete_mark: Option<(Cow<'b, str>, FieldValue<'b>)>,
    /// The most recently used assignment comes first.
    assignments: Vec<FieldSlotAssignment<'b>>,
}

/// A top-level field of a row, of which the mapping reads only some parts or none.
pub(crate) struct PartlyReadField<'b> {
    pub(crate) name: Cow<'b, str>,
    pub(crate) field: FieldValue<'b>,
    /// The index of those parts in [`Mapping::projections`].
    pub(crate) projection: Option<usize>,
}

/// Says which field goes into which slot, for all rows that have the same list of fields.
struct FieldSlotAssignment<'b> {
    list: Rc<FieldList<'b>>,
    /// The index of the field for each slot.
    fields: Vec<Option<usize>>,
    /// The indices of the fields that have no slot, and that cannot simply be dropped.
    unmapped: Vec<usize>,
    /// The index and the projection of each field for [`RowFields::partly_read`].
    partly_read: Vec<(usize, Option<usize>)>,
    /// The indices for [`RowFields::ignorable`].
    ignorable: Vec<usize>,
    /// The index of the field for [`RowFields::own_delete_mark`].
    own_delete_mark: Option<usize>,
    /// The error for all such rows, if `names` lets a field match two columns or two fields match one.
    ambiguity: Option<RecordError>,
}

impl<'b> FieldSlotAssignment<'b> {
    fn new(list: &Rc<FieldList<'b>>, mapping: &Mapping) -> Self {
        let (mut fields, mut unmapped, mut next_slot) = (vec![None; mapping.slots.len()], Vec::new(), 0);
        for (nth, name) in list.names.iter().enumerate() {
            // Fields mostly come in the order of the columns, which saves hashing their names.
            let mut nearby = (next_slot..mapping.slots.len()).take(4);
            match nearby.find(|slot| mapping.slots[*slot] == *name).or_else(|| mapping.slot(name)) {
                Some(slot) => (fields[slot], next_slot) = (Some(nth), slot + 1),
                None => unmapped.push(nth),
            }
        }
        let mut assignment = Self {
            list: Rc::clone(list),
            fields,
            unmapped,
            partly_read: Vec::new(),
            ignorable: Vec::new(),
            own_delete_mark: None,
            ambiguity: None,
        };
        if !mapping.matcher.is_exact() {
            assignment.ambiguity = assignment.match_similar_names(mapping).err();
        }
        if mapping.lists_partly_read {
            let projected = mapping.projections.iter().enumerate();
            let projected =
                projected.filter_map(|(nth, (slot, _))| Some((assignment.fields[*slot]?, Some(nth))));
            assignment.partly_read =
                assignment.unmapped.iter().map(|nth| (*nth, None)).chain(projected).collect();
            assignment
                .partly_read
                .retain(|(nth, _)| !(mapping.flattens_alone && mapping.flattens(&list.names[*nth])));
            assignment.partly_read.sort_unstable();
        }
        if let Some(column) = &mapping.section.soft
            && !mapping.section.writes_tombstones()
        {
            let has_name = |nth: &usize| mapping.section.naming.matches(&list.names[*nth], &column.value);
            assignment.own_delete_mark = assignment.unmapped.iter().copied().find(has_name);
        }
        if mapping.unknown == UnknownFieldPolicy::Ignore {
            let projected = mapping.projections.iter().filter_map(|(slot, _)| assignment.fields[*slot]);
            assignment.ignorable = assignment.unmapped.iter().copied().chain(projected).collect();
        }
        assignment.drop_ignored(mapping);
        assignment
    }

    /// Assigns the fields that match a column according to the option `names`.
    fn match_similar_names(&mut self, mapping: &Mapping) -> Result<(), RecordError> {
        let shared = mapping.matcher.shared.iter().filter_map(|slot| self.fields[*slot]);
        let candidates = self.unmapped.iter().copied().chain(shared).map(|nth| (&*self.list.names[nth], nth));
        for (slot, _, nth) in mapping.matcher.assign(candidates, |slot| self.fields[slot].is_some())? {
            self.fields[slot] = Some(nth);
            self.unmapped.retain(|other| *other != nth);
        }
        Ok(())
    }

    /// Forgets the fields that `unknown_fields = "ignore"` drops, unless a later step has to look at them.
    fn drop_ignored(&mut self, mapping: &Mapping) {
        if mapping.unknown == UnknownFieldPolicy::Ignore
            && mapping.flatten.is_none()
            && self.fields.iter().any(Option::is_some)
        {
            let is_filled = |slot: usize| self.fields[slot].is_some();
            self.unmapped
                .retain(|nth| mapping.matcher.near_miss(&self.list.names[*nth], &is_filled).is_some());
        }
    }
}

impl<'b> RowFields<'b> {
    pub(crate) fn new(mapping: &Mapping) -> Self {
        Self {
            values: vec![None; mapping.slots.len()],
            unmapped: Vec::new(),
            partly_read: Vec::new(),
            own_delete_mark: None,
            assignments: Vec::new(),
        }
    }

    /// Returns how the current row spells the field in a slot, which the option `names` lets differ from it.
    pub(crate) fn name_in<'n>(&'n self, slot: usize, mapping: &'n Mapping) -> &'n str {
        let in_row = self.assignments.first().and_then(|row| Some(&*row.list.names[row.fields[slot]?]));
        in_row.unwrap_or(&mapping.slots[slot])
    }

    /// Returns the list of the last row that had fields, and the indices of those that `unknown_fields =
    /// "ignore"` may drop in whole or in part. Returns `None` if there are none.
    #[inline]
    pub(crate) fn ignorable(&self) -> Option<(&Rc<FieldList<'b>>, &[usize])> {
        let assignment = self.assignments.first().filter(|first| !first.ignorable.is_empty())?;
        Some((&assignment.list, assignment.ignorable.as_slice()))
    }

    /// Makes the current row one without fields.
    pub(crate) fn clear(&mut self) {
        self.values.fill(None);
        self.partly_read.clear();
        self.own_delete_mark = None;
        self.unmapped.clear();
    }

    /// Makes an object the current row.
    #[inline]
    pub(crate) fn fill(
        &mut self,
        row: &Object<'b>,
        mapping: &Mapping,
        arena: &'b RecordArena,
    ) -> Result<(), RecordError> {
        if !self.assignments.first().is_some_and(|first| Rc::ptr_eq(&first.list, &row.list)) {
            self.select_assignment(&row.list, mapping);
        }

        let assignment = &self.assignments[0];
        for (slot, field) in self.values.iter_mut().zip(&assignment.fields) {
            match *field {
                Some(nth) => {
                    *slot = Some(FieldValue { value: row.values[nth], schema: row.list.schemas[nth] })
                }
                None => *slot = None,
            }
        }

        self.partly_read.clear();
        for (nth, projection) in &assignment.partly_read {
            let field = FieldValue { value: row.values[*nth], schema: row.list.schemas[*nth] };
            self.partly_read.push(PartlyReadField {
                name: row.list.names[*nth].clone(),
                field,
                projection: *projection,
            });
        }

        if let Some(nth) = assignment.own_delete_mark {
            let field = FieldValue { value: row.values[nth], schema: row.list.schemas[nth] };
            self.own_delete_mark = Some((row.list.names[nth].clone(), field));
        } else {
            self.own_delete_mark = None;
        }

        self.unmapped.clear();
        for nth in &assignment.unmapped {
            self.unmapped
                .push((row.list.names[*nth].clone(), UnmappedFieldPart::Whole(arena.json(row.values[*nth]))));
        }
        for (slot, projection) in mapping.checked_projections() {
            let rest = match self.values[*slot].map(|field| field.value) {
                None => None,
                // An object that is null must clear the fields that were merged into it.
                Some(Value::Null) => mapping.merge.fields.map(|_| UnmappedFieldPart::Whole("null")),
                Some(value) => projection.left_of(arena.json(value), mapping.merge.fields.is_some())?,
            };
            self.unmapped.extend(rest.map(|rest| (Cow::Owned(mapping.slots[*slot].clone()), rest)));
        }

        assignment.ambiguity.clone().map_or(Ok(()), Err)
    }

    /// Moves the assignment for a list of fields to the front, and makes it if necessary.
    #[inline(never)]
    fn select_assignment(&mut self, list: &Rc<FieldList<'b>>, mapping: &Mapping) {
        match self.assignments.iter().position(|known| Rc::ptr_eq(&known.list, list)) {
            Some(nth) => self.assignments[..=nth].rotate_right(1),
            None => {
                self.assignments.truncate(ASSIGNMENTS_MAX - 1);
                self.assignments.insert(0, FieldSlotAssignment::new(list, mapping));
            }
        }
    }
}
