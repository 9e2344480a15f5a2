//! Logs the warning about CSV values that have lost their leading zeros.

use oncesink_engine::Batch;

use crate::batch::encode::TopicMappings;
use crate::convert::leading_zeros::warning;
use crate::table::column::Table;

/// Warns about each affected column of the batch's topics, once for each opened sink.
pub(super) fn warn<T: Table>(mappings: &TopicMappings<T>, batch: &Batch) {
    for part in batch.parts() {
        let Ok(routes) = mappings.topic(&part.topic_partition().topic) else { continue };
        for mapping in routes.mappings().filter(|mapping| mapping.section.text.is_some()) {
            for (column, converter) in mapping.table.columns().iter().zip(&mapping.converters) {
                if converter.leading_zeros.take_warning() {
                    tracing::warn!("{}", warning(&mapping.table.display(), &column.name));
                }
            }
        }
    }
}
