//! Notes a doubt about a delete whose cascade neither the source nor the copy would carry out.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::MYSQL_SOURCE;
use oncesink_engine::internal::names;

use crate::decode::debezium::{SourceDatabase, source_database};
use crate::decode::document::Document;
use crate::map::cascades::DECIDE_CASCADES;
use crate::route::step::{RowAction, RowStep};

impl RowStep<'_, '_> {
    #[inline(always)]
    pub(crate) fn note_lost_cascade(&self) {
        let mapping = self.mapping;
        let Some(has_mysql_source) = &mapping.has_mysql_source else { return };

        // A tombstone does not name its source, so the first event answers for it.
        let is_from_mysql = |event: &Document<'_>| source_database(event) == Some(SourceDatabase::Mysql);
        if let Some(event) = self.input.value {
            has_mysql_source.get_or_init(|| is_from_mysql(event));
        }
        if self.action != RowAction::Delete
            || !self.input.value.map_or_else(|| has_mysql_source.get() == Some(&true), is_from_mysql)
        {
            return;
        }

        self.input.doubt.note(|| {
            let keys = mapping.undecided_cascades().filter(|(_, is_on_delete)| *is_on_delete);
            let message = format!(
                "table {}: the rows that refer to the deleted row may outlive it, because replica = true turns off \
                 the ON DELETE action of their foreign keys ({}), and MySQL may not log its changes. \
                 {DECIDE_CASCADES}. See {MYSQL_SOURCE}",
                mapping.table.display(),
                names::list(keys.map(|(key, _)| key))
            );
            mapping.undecided(self.input.record, Decision::LostCascade, message, None)
        });
    }
}
