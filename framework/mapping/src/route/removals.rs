//! Notes a doubt if a value would remove data that may have to stay, or keep data that may have to go.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::PLACEHOLDERS;
use oncesink_engine::internal::path::Path;

use super::step::RoutedValue;
use crate::decode::error::RecordError;
use crate::map::mapping::{Mapping, TombstonePolicy};
use crate::table::column::Table;

impl RoutedValue<'_, '_> {
    #[inline]
    pub(super) fn note_doubtful_removals(&self) {
        if self.delete_count > 0 || self.skip().is_some() {
            self.note_doubtful_mark();
        }
        if self.value.is_none() {
            self.note_missed_tombstone();
        }
    }

    /// Notes a null in place of the rows, unless it is clear that the stored rows stay.
    #[cold]
    pub(super) fn note_null_rows(&self, mapping: &Mapping, path: &[String]) {
        // A running total has nothing to add.
        let is_undecided =
            mapping.overwrites && mapping.section.null_rows.is_none() && mapping.merge.sums.is_empty();
        if !is_undecided || !self.value.is_some_and(|value| mapping.has_null_rows(value)) {
            return;
        }

        let delete = match mapping.has_key_in_row() {
            true => "",
            false => ". To delete them, set null_rows = \"delete\"",
        };
        let message = format!(
            "{}: rows = \"{}\" is null or leads through a null, which may mean that the stored rows were removed. \
             To keep them, set null_rows = \"keep\"{delete}",
            mapping.table.display(),
            Path::Value(path.to_vec())
        );
        self.doubt.note(|| mapping.undecided(self.record, Decision::NullRows, message, None));
    }

    /// Notes a tombstone that passes a mapping by only because it has no value for the condition to test.
    fn note_missed_tombstone(&self) {
        let is_decided_for = |table: &dyn Table| {
            let mut others = self.mappings().map(|(_, other)| other);
            others.any(|other| {
                other.tombstones != TombstonePolicy::Bad && other.table.display() == table.display()
            })
        };
        let is_missed = |mapping: &&Mapping| {
            let when = &mapping.section.when;
            mapping.overwrites
                && mapping.section.delete.is_none()
                && when.reads_value()
                && when.fits(self.tested) == Ok(true)
                && !is_decided_for(&*mapping.table)
        };

        let reached = self.matched.iter().copied().find(|nth| self.topic.sections[*nth].mapping().is_none());
        let sections = self.topic.among(self.candidates).take_while(|(index, _)| Some(*index) != reached);
        let Some(mapping) = sections.filter_map(|(_, route)| route.mapping()).find(is_missed) else { return };

        let message = format!(
            "{}: a record without a value cannot meet the condition in when, so the row with its key would stay. \
             To delete that row, set delete = \"tombstone\". To keep it, set delete = \"none\"",
            mapping.table.display()
        );
        self.doubt.note(|| mapping.undecided(self.record, Decision::FilteredTombstone, message, None));
    }

    /// Notes a delete or a skip that only a placeholder may have caused.
    fn note_doubtful_mark(&self) {
        let deletes = self.mappings().take(self.delete_count).filter_map(|(_, mapping)| {
            let filter = mapping.section.delete_when.as_ref()?;
            (filter.fits(self.tested) == Ok(true)).then_some(("delete_when", filter))
        });
        let mut filters = deletes.chain(self.skip().map(|when| ("mode = \"skip\"", when)));
        let doubt = filters.find_map(|(option, filter)| Some((option, filter.doubtful_mark(self.tested)?)));
        let Some((option, (place, kind))) = doubt else { return };

        let message = format!(
            "{option}: {place} is {kind}, which meets exists = true but may stand for no value. Test the value \
             instead: write = true for a boolean, greater_than = 0 for a number, or matches with a pattern for a \
             string. To delete or skip for every string, number and boolean, write matches = ''. \
             See {PLACEHOLDERS}"
        );
        self.doubt
            .note(|| RecordError::undecided(Decision::Placeholder, message).into_bad_record(self.record));
    }
}
