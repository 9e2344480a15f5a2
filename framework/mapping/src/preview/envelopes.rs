//! Warns about Kafka Connect envelopes that stay closed although no option says so. Adding an unrelated option
//! to such a mapping would unwrap them, and so change its rows. It also warns if a mapping that may be an
//! archive unwraps them.

use oncesink_engine::Record;

use crate::decode::arena::RecordArena;
use crate::decode::document::DocumentDecoder;
use crate::map::messages::NamedWarning;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

const VALUES: &str = "the values have a Kafka Connect envelope, and the mapping reads that envelope instead of the \
                      fields of its payload. To write those fields, set unwrap_value = true. To keep these rows, set \
                      unwrap_value = false, so that other options cannot change them";
const UNWRAPPED_VALUES: &str = "the values have a Kafka Connect envelope, and the mapping unwraps it, because its \
                                payload has a field for a column. If the table is meant to store whole envelopes, \
                                set unwrap_value = false. Otherwise, set unwrap_value = true";
const KEYS: &str = "the keys have a Kafka Connect envelope, and the mapping reads that envelope instead of its \
                    payload. To read the payload, convert any keys that the table already has, and set unwrap_key = \
                    true. To keep the envelopes, set unwrap_key = false, so that other options cannot change the keys";
const VALUE_PATHS: &str = "the values have a Kafka Connect envelope, and a field path in columns reads from it. Set \
                           unwrap_value = false, so that other options cannot change what that path finds";
const KEY_PATHS: &str = "the keys have a Kafka Connect envelope, and a field path in columns reads from it. Set \
                         unwrap_key = false, so that other options cannot change what that path finds";

/// Returns a named warning for the values, and one for the keys, if such an envelope is among these records.
pub(super) fn warnings<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> Vec<NamedWarning> {
    let arena = RecordArena::default();
    let mut detector = DocumentDecoder::new(true, &arena);
    let mut decoder = DocumentDecoder::new(true, &arena);
    let mut is_envelope = |bytes| detector.open_envelope(bytes).is_ok_and(|payload| payload.is_some());
    let mut warnings = Vec::new();

    // No option changes a value that is only stored as bytes.
    if let Some(choice) = topic.envelope_choice()
        && topic.configured_text_decoder().is_none()
    {
        let envelopes = records.iter().filter_map(Record::value).filter(|value| is_envelope(value));
        let are_unwrapped = Vec::from_iter(envelopes.map(|value| choice.unwraps(value, &mut decoder)));

        if are_unwrapped.contains(&true) && choice.may_be_archive() {
            warnings
                .push(NamedWarning { name: "unwrap_value".to_owned(), text: UNWRAPPED_VALUES.to_owned() });
        } else if are_unwrapped.contains(&false) {
            let text = if topic.has_path_into_envelope(false) { VALUE_PATHS } else { VALUES };
            warnings.push(NamedWarning { name: "unwrap_value".to_owned(), text: text.to_owned() });
        }
    }

    if topic.implies_wrapped_keys() && records.iter().filter_map(Record::key).any(is_envelope) {
        let text = if topic.has_path_into_envelope(true) { KEY_PATHS } else { KEYS };
        warnings.push(NamedWarning { name: "unwrap_key".to_owned(), text: text.to_owned() });
    }
    warnings
}
