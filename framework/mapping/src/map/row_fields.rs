//! [`RowFields`], which sorts the fields of one row into the slots that its mapping reads.
//!
//! A slot stands for the name of a top-level field. Names are matched to slots once for each list of field
//! names, and not for each record. If each record has a list of its own, they are matched once for each name.

use std::borrow::Cow;
use std::rc::Rc;

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::nested_names::NestedNames;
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
    /// The names of the lists that have [numbers](FieldList::numbers), by number.
    matched_names: Vec<Option<MatchedName<'b>>>,
    /// The names that the option `flatten` has met.
    pub(super) nested_names: NestedNames<'b>,
}

/// A top-level field of a row, of which the mapping reads only some parts or none.
pub(crate) struct PartlyReadField<'b> {
    pub(crate) name: Cow<'b, str>,
    pub(crate) field: FieldValue<'b>,
    /// The index of those parts in [`Mapping::projections`].
    pub(crate) projection: Option<usize>,
}

/// Where the field with a name goes, unless another field of its row competes with it.
struct MatchedName<'b> {
    name: Cow<'b, str>,
    slot: Option<usize>,
    /// Whether the name matches several slots, so that the other fields of the row decide.
    has_other_slot: bool,
}

impl<'b> MatchedName<'b> {
    #[cold]
    fn new(name: Cow<'b, str>, mapping: &Mapping) -> Self {
        let has_other_slot = match mapping.slot(&name) {
            Some(slot) => mapping.matcher.shared.contains(&slot),
            None => mapping.matcher.matches(&name).len() > 1,
        };
        Self { slot: mapping.slot_for(&name), has_other_slot, name }
    }

    /// Two readers can give one number to different names.
    #[inline]
    fn is_for(&self, name: &str) -> bool {
        std::ptr::eq(&*self.name, name) || self.name == name
    }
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
    /// Returns an assignment that [`Self::assign`] must complete.
    fn new(list: &Rc<FieldList<'b>>, mapping: &Mapping) -> Self {
        Self {
            list: Rc::clone(list),
            fields: vec![None; mapping.slots.len()],
            unmapped: Vec::new(),
            partly_read: Vec::new(),
            ignorable: Vec::new(),
            own_delete_mark: None,
            ambiguity: None,
        }
    }

    /// Derives everything from the list, and overwrites what was derived from an earlier one.
    fn assign(&mut self, matched_names: &mut Vec<Option<MatchedName<'b>>>, mapping: &Mapping) {
        self.ambiguity = None;
        if self.list.numbers.is_empty() || !self.match_numbered_names(matched_names, mapping) {
            self.match_exact_names(mapping);
            if !mapping.matcher.is_exact() {
                self.ambiguity = self.match_similar_names(mapping).err();
            }
        }

        let names = &self.list.names;
        if mapping.lists_partly_read {
            let projected = mapping.projections.iter().enumerate();
            let projected = projected.filter_map(|(nth, (slot, _))| Some((self.fields[*slot]?, Some(nth))));
            self.partly_read.clear();
            self.partly_read.extend(self.unmapped.iter().map(|nth| (*nth, None)).chain(projected));
            self.partly_read.retain(|(nth, _)| !(mapping.flattens_alone && mapping.flattens(&names[*nth])));
            self.partly_read.sort_unstable();
        }
        if let Some(column) = &mapping.section.soft
            && !mapping.section.writes_tombstones()
        {
            let has_name = |nth: &usize| mapping.section.naming.matches(&names[*nth], &column.value);
            self.own_delete_mark = self.unmapped.iter().copied().find(has_name);
        }
        if mapping.unknown == UnknownFieldPolicy::Ignore {
            let projected = mapping.projections.iter().filter_map(|(slot, _)| self.fields[*slot]);
            self.ignorable.clear();
            self.ignorable.extend(self.unmapped.iter().copied().chain(projected));
        }
        self.drop_ignored(mapping);
    }

    /// Assigns each field as its name alone says. Returns false if that is not enough, because two fields
    /// match one slot or one field matches two.
    fn match_numbered_names(
        &mut self,
        matched: &mut Vec<Option<MatchedName<'b>>>,
        mapping: &Mapping,
    ) -> bool {
        self.fields.fill(None);
        self.unmapped.clear();

        for (nth, (name, number)) in self.list.names.iter().zip(&self.list.numbers).enumerate() {
            if matched.len() <= *number {
                matched.resize_with(number + 1, || None);
            }
            let known = match &mut matched[*number] {
                Some(known) if known.is_for(name) => known,
                other => other.insert(MatchedName::new(name.clone(), mapping)),
            };

            match known.slot {
                Some(slot) if known.has_other_slot || self.fields[slot].is_some() => return false,
                Some(slot) => self.fields[slot] = Some(nth),
                None => self.unmapped.push(nth),
            }
        }
        true
    }

    /// Assigns the fields that have exactly the name of a slot, and lists all others as unmapped.
    fn match_exact_names(&mut self, mapping: &Mapping) {
        self.fields.fill(None);
        self.unmapped.clear();

        let mut next_slot = 0;
        for (nth, name) in self.list.names.iter().enumerate() {
            // Fields mostly come in the order of the columns, which saves hashing their names.
            let mut nearby = (next_slot..mapping.slots.len()).take(4);
            match nearby.find(|slot| mapping.slots[*slot] == *name).or_else(|| mapping.slot(name)) {
                Some(slot) => (self.fields[slot], next_slot) = (Some(nth), slot + 1),
                None => self.unmapped.push(nth),
            }
        }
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
            matched_names: Vec::new(),
            nested_names: NestedNames::default(),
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
        let is_shared = list.numbers.is_empty();
        let is_for_list = |known: &FieldSlotAssignment<'b>| Rc::ptr_eq(&known.list, list);
        if is_shared && let Some(nth) = self.assignments.iter().position(is_for_list) {
            self.assignments[..=nth].rotate_right(1);
            return;
        }

        match self.assignments.first_mut() {
            // No other row has the list of this assignment, so its buffers are free.
            Some(last) if !last.list.numbers.is_empty() => last.list = Rc::clone(list),
            _ => {
                self.assignments.truncate(ASSIGNMENTS_MAX - 1);
                self.assignments.insert(0, FieldSlotAssignment::new(list, mapping));
            }
        }
        self.assignments[0].assign(&mut self.matched_names, mapping);
    }
}
