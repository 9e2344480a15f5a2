//! Decides whether the Kafka Connect envelopes around a topic's values and keys are unwrapped.
//!
//! `unwrap_value` and `unwrap_key` decide that if they are set. Otherwise an envelope is unwrapped, unless the
//! mapping appears to store the envelope itself. Such a mapping may be an archive of envelopes or a mistake,
//! so an envelope makes its record bad until the option decides.

use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason, Record};

use super::topic::{TableRoute, TopicRoutes};
use crate::config::FieldPath;
use crate::decode::document::{Document, DocumentDecoder};
use crate::dialect::mode::Mode;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::source::ColumnSource;
use crate::table::column::Table;

const MEMBERS: [&str; 2] = ["schema", "payload"];

impl<T: Table> TopicRoutes<T> {
    /// Returns the only mapping of the topic, if it is of the kind that can imply a closed envelope.
    fn plain_mapping(&self) -> Option<&Mapping<T>> {
        let [TableRoute::Write(mapping)] = self.sections.as_slice() else { return None };
        (mapping.section.is_simple() && !mapping.is_selection()).then_some(&**mapping)
    }

    /// Returns false if `unwrap_value` is turned off. See [`Self::envelope_choice`] for the other exception.
    pub(super) fn unwraps_values(&self) -> bool {
        self.mappings().all(|mapping| mapping.section.unwraps_value != Some(false))
    }

    /// Returns whether the envelopes of keys are unwrapped.
    pub(super) fn unwraps_keys(&self) -> bool {
        let explicit = self.mappings().find_map(|mapping| mapping.section.unwraps_key);
        explicit.unwrap_or_else(|| !self.implies_wrapped_keys())
    }

    /// Returns whether keys keep their envelopes although no option says so.
    pub(super) fn implies_wrapped_keys(&self) -> bool {
        self.plain_mapping().is_some_and(|mapping| {
            mapping.section.unwraps_key.is_none()
                && MEMBERS.into_iter().any(|name| mapping.key_projection.reads(name))
        })
    }

    /// Returns the bad record for an envelope that stays closed, around the key or else around the value.
    #[cold]
    pub(super) fn closed_envelope(&self, record: &Record<'_>, of_key: bool) -> BadRecord {
        let part = if of_key { "key" } else { "value" };
        let advice = if self.has_path_into_envelope(of_key) {
            format!("A field path in columns reads from that envelope, so set unwrap_{part} = false")
        } else {
            format!(
                "To store the envelope, set unwrap_{part} = false. To read its payload, set unwrap_{part} = true, \
                 and convert any envelopes that the table already has"
            )
        };

        let message = format!(
            "the {part} has a Kafka Connect envelope, and the mapping fits that envelope as well as its payload. {advice}"
        );
        match self.plain_mapping() {
            Some(mapping) => mapping.bad_record(record, Reason::Ambiguous, message, None),
            None => record.bad_record(Reason::Ambiguous, message),
        }
    }

    /// Returns whether a field path names a member of the envelope around the key, or else around the value.
    /// Unwrapping that envelope would leave the path without a value.
    fn has_path_into_envelope(&self, of_key: bool) -> bool {
        let mut paths =
            self.mappings().flat_map(|mapping| &mapping.column_paths).flat_map(|(_, paths)| paths);
        paths.any(|path| match (path, of_key) {
            (FieldPath::Record(Path::Key(names)), true)
            | (FieldPath::Record(Path::Value(names)) | FieldPath::Row(names), false) => {
                names.first().is_some_and(|name| MEMBERS.contains(&name.as_str()))
            }
            _ => false,
        })
    }

    /// Returns the mapping if it could store the envelope of a value, and no option says whether it should.
    pub(crate) fn envelope_choice(&self) -> Option<EnvelopeChoice<'_, T>> {
        let mapping = self.plain_mapping().filter(|mapping| mapping.section.unwraps_value.is_none())?;
        let members = Vec::from_iter(MEMBERS.into_iter().filter_map(|name| mapping.slot_for(name)));
        let takes_envelope = match mapping.unknown {
            UnknownFieldPolicy::Error => members.len() == MEMBERS.len(),
            UnknownFieldPolicy::Ignore => {
                !members.is_empty() || mapping.has(&ColumnSource::Value(Vec::new()))
            }
            UnknownFieldPolicy::Column(_) => true,
        };
        if !takes_envelope {
            return None;
        }

        let mut data = data_slots(mapping);
        data.retain(|slot| !members.contains(slot));
        Some(EnvelopeChoice { mapping, members, data })
    }
}

/// Returns the slots of the columns that are meant for a record's fields. An archive of envelopes often has its
/// own id, time or status, whose names can also occur in a payload.
fn data_slots<T: Table>(mapping: &Mapping<T>) -> Vec<usize> {
    let primary_key = mapping.table.primary_key();
    let with_default = &mapping.table.behaviour().columns_with_default;
    let only_inserts = matches!(mapping.mode, Mode::Insert | Mode::InsertIgnore);
    let mut slots = Vec::new();

    for (index, column) in mapping.table.columns().iter().enumerate() {
        let Some(ColumnSource::Field(slot) | ColumnSource::Below(slot, _)) = &mapping.sources[index] else {
            continue;
        };
        let may_be_own = primary_key.contains(&column.name)
            || mapping.converters[index].is_time()
            || (only_inserts && with_default.contains(&index));
        if column.required || !may_be_own {
            slots.push(*slot);
        }
    }
    slots
}

/// Chooses for each value whether its envelope is unwrapped, for a mapping that could store the envelope
/// itself. It is unwrapped only if the payload has data for the mapping's columns.
pub(crate) struct EnvelopeChoice<'t, T> {
    mapping: &'t Mapping<T>,
    /// The slots of `schema` and `payload`, if the mapping reads them.
    members: Vec<usize>,
    /// The slots that only a payload can fill.
    data: Vec<usize>,
}

impl<T: Table> EnvelopeChoice<'_, T> {
    /// Makes the decoder open envelopes if these bytes are an envelope that must be unwrapped, and otherwise
    /// makes it keep them closed. Returns whether the bytes are an envelope that stays closed.
    pub(super) fn configure_decoder<'b>(&self, bytes: &'b [u8], decoder: &mut DocumentDecoder<'b>) -> bool {
        let payload = decoder.payload_of(bytes);

        decoder.opens_envelopes = payload.as_ref().is_some_and(|payload| self.is_filled_by(payload));
        payload.is_some() && !decoder.opens_envelopes
    }

    /// Returns whether these bytes are an envelope that must be unwrapped. It changes the mode of `scratch`.
    pub(crate) fn unwraps<'b>(&self, bytes: &'b [u8], scratch: &mut DocumentDecoder<'b>) -> bool {
        self.configure_decoder(bytes, scratch);
        scratch.opens_envelopes
    }

    /// Returns whether the mapping may be meant as an archive even if a payload fills one of its columns. That
    /// column could be the archive's own, and only have the name of a field.
    pub(crate) fn may_be_archive(&self) -> bool {
        let mut columns = self.mapping.table.columns().iter().zip(&self.mapping.sources);
        let requires_payload = columns.any(|(column, source)| match source {
            Some(ColumnSource::Field(slot) | ColumnSource::Below(slot, _)) => {
                column.required && self.data.contains(slot)
            }
            _ => false,
        });

        !requires_payload && !self.mapping.section.merges_into_rows()
    }

    /// Returns whether a payload fills a column that its envelope cannot, and all those that the envelope does.
    fn is_filled_by(&self, payload: &Document<'_>) -> bool {
        // The schema also describes a payload that is null or omits fields.
        let declared = payload.schema.and_then(|schema| schema.fields()).unwrap_or_default();
        let declared = declared.iter().map(|(name, _)| name.as_str());
        let present = payload.names().unwrap_or_default().iter().map(|name| &**name);
        let filled = Vec::from_iter(present.chain(declared).filter_map(|name| self.mapping.slot_for(name)));

        self.data.iter().any(|slot| filled.contains(slot))
            && self.members.iter().all(|slot| filled.contains(slot))
    }
}
