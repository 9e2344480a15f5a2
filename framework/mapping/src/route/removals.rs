//! Notes a doubt if a value would remove data that may have to stay, or keep data that may have to go.

use oncesink_engine::Reason;

use super::step::RoutedValue;
use crate::table::column::Table;

impl<T: Table> RoutedValue<'_, '_, T> {
    #[inline]
    pub(super) fn note_doubtful_removals(&self) {
        if self.delete_count > 0 || self.skip().is_some() {
            self.note_doubtful_mark();
        }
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
             instead, such as with greater_than = 0 or with matches. To accept any value, write matches = ''. See \
             \"Placeholders\" in docs/guides/filtering-and-routing.md"
        );
        self.doubt.note(|| self.record.bad_record(Reason::Ambiguous, message));
    }
}
