//! Warns if a mapping that may be an archive of Kafka Connect envelopes unwraps them.

use oncesink_engine::{Diagnostic, Record};

use crate::decode::arena::RecordArena;
use crate::decode::document::DocumentDecoder;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

const UNWRAPPED_VALUES: &str = "the values have a Kafka Connect envelope, and the mapping unwraps it, because its \
                                payload has a field for a column. If the table is meant to store whole envelopes, \
                                set unwrap_value = false. Otherwise, set unwrap_value = true";

/// Returns whether a mapping that may be an archive unwraps one of these records, although no option says so.
pub(super) fn unwraps_possible_archive<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> bool {
    let Some(choice) = topic.envelope_choice() else { return false };
    if topic.configured_text_decoder().is_some() || !choice.may_be_archive() {
        return false;
    }

    let arena = RecordArena::default();
    let mut decoder = DocumentDecoder::new(true, &arena);
    records.iter().filter_map(Record::value).any(|value| choice.unwraps(value, &mut decoder))
}

pub(super) fn warning<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> Option<Diagnostic> {
    unwraps_possible_archive(topic, records)
        .then(|| Diagnostic::warning("unwrapped_envelope", UNWRAPPED_VALUES).about("unwrap_value"))
}
