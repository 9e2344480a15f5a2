//! Explains keys and values that name their schema in a way that is not supported, or that are binary and
//! name none.

use oncesink_engine::{Reason, Record};

use super::error::RecordError;
use super::json;
use super::registry::RecordPart;

/// All three settings are needed. With `as-confluent` alone the serializer writes a global id, which the
/// registry's Confluent API takes for the content id of another schema.
const APICURIO_FIX: &str = "Set apicurio.registry.headers.enabled=false and apicurio.registry.use-id=contentId \
                            in the producer, and with Apicurio 2 also apicurio.registry.as-confluent=true";

/// Returns the error for a value that is not text. Returns `None` for bytes that may be JSON, or were meant
/// to be.
#[cold]
pub(crate) fn explain_binary(bytes: &[u8]) -> Option<RecordError> {
    let no_schema = "it is binary and names no schema. If it is Avro or Protobuf, set value_schema in the sink \
                     to the file of its schema";
    explain_known_beginning(bytes).or_else(|| may_need_schema_file(bytes).then(|| not_json(bytes, no_schema)))
}

/// Returns whether a value is binary, and does not begin like any known format.
pub(crate) fn may_need_schema_file(bytes: &[u8]) -> bool {
    has_control_bytes(bytes) && explain_known_beginning(bytes).is_none()
}

/// Returns whether some of the bytes do not occur in text.
pub(crate) fn has_control_bytes(bytes: &[u8]) -> bool {
    bytes.iter().any(|byte| *byte < b' ' && !byte.is_ascii_whitespace())
}

fn explain_known_beginning(bytes: &[u8]) -> Option<RecordError> {
    if let [0, a, b, c, d, ..] = bytes
        && let id @ 1.. = i32::from_be_bytes([*a, *b, *c, *d])
    {
        let message = format!(
            "not plain JSON: it begins with a schema id ({id}), as Avro, Protobuf and JSON Schema records do, \
             but no schema registry with Confluent's API is configured; set url in [schema_registry]"
        );
        return Some(RecordError { message, ..not_json(bytes, "") });
    }

    let what = match bytes {
        _ if is_glue_frame(bytes) => {
            "it begins like a record of the AWS Glue Schema Registry, which is not configured. Set url = \
             \"https://glue.REGION.amazonaws.com\" in [schema_registry]"
        }
        [0, 0, 0, 0, 0, _, _, _, _, ..] => &format!(
            "it begins with a schema id of eight bytes, as Apicurio's serializers write it. {APICURIO_FIX}"
        ),
        [b'O', b'b', b'j', 1, ..] => {
            "it is an Avro container file, which is not supported. Let the producer send each Avro record \
             without a container"
        }
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => "it begins like UTF-16. Let the producer write UTF-8",
        [0, 0, 0, 0, _, _, _, _] => {
            "it looks like a number of Java's LongSerializer, which a mapping reads with columns.<column> = \
             { from = \"value\", as = \"big-endian\" }"
        }
        _ => return None,
    };
    Some(not_json(bytes, what))
}

/// Returns whether a value begins with the version, the compression method and the UUID of a Glue frame.
pub(crate) fn is_glue_frame(bytes: &[u8]) -> bool {
    matches!(bytes, [3, 0 | 5, ..]) && bytes.len() >= 18
}

fn not_json(bytes: &[u8], what: &str) -> RecordError {
    let error = json::utf8(bytes).err().unwrap_or_else(|| RecordError::new(Reason::InvalidJson, "not JSON"));
    error.with_suffix(format_args!(": {what}"))
}

/// Rejects a binary key or value whose schema id is in one of Apicurio's headers. Its first bytes are data,
/// and must not be taken for a schema id or for text. JSON needs no schema, so it passes.
#[inline]
pub(super) fn refuse_apicurio_header(record: &Record<'_>, part: RecordPart) -> Result<(), RecordError> {
    let bytes = if part == RecordPart::Key { record.key() } else { record.value() };
    match bytes {
        None | Some([b'{' | b'[', ..]) => Ok(()),
        Some(bytes) => check_headers(record, part, bytes),
    }
}

fn check_headers(record: &Record<'_>, part: RecordPart, bytes: &[u8]) -> Result<(), RecordError> {
    let (confluent, ids, encoding) = match part {
        RecordPart::Key => {
            ("__key_schema_id", ["apicurio.key.globalId", "apicurio.key.contentId"], "apicurio.key.encoding")
        }
        RecordPart::Value => (
            "__value_schema_id",
            ["apicurio.value.globalId", "apicurio.value.contentId"],
            "apicurio.value.encoding",
        ),
    };
    // A sink without schemas needs no headers. Any other sink requests them when it reads the frame.
    let Some(headers) = record.readable_headers() else { return Ok(()) };
    let Some(name) = ids.into_iter().find(|name| headers.last(name).is_some()) else { return Ok(()) };
    // A small Avro number can look like a JSON digit.
    let is_binary = headers.last(encoding) == Some(&b"BINARY"[..]);
    let is_json = !is_binary && json::utf8(bytes).is_ok_and(|text| json::is_value(text.trim_ascii()));
    if is_json || headers.last(confluent).is_some() {
        return Ok(());
    }
    let what =
        format!("its schema id is in Apicurio's header {name}, which is not supported. {APICURIO_FIX}");
    Err(not_json(bytes, &what))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsupported_framings_are_identified() {
        for (bytes, expected) in [
            (&b"\x03\x05sixteen bytes id.."[..], "AWS Glue"),
            (b"\0\0\0\0\0\0\0\0\x07a", "eight bytes"),
            (b"\x0a\x03Oda", "names no schema"),
            (b"Obj\x01\x04\x14avro.codec", "Avro container file, which is not supported"),
            (b"\xff\xfe{\0", "UTF-16"),
        ] {
            assert!(explain_binary(bytes).unwrap().message.contains(expected), "{expected}");
        }
        assert_eq!(explain_binary(b"\r\n\t{}"), None);
    }

    #[test]
    fn the_advice_for_apicurio_names_all_three_settings() {
        let message = explain_binary(b"\0\0\0\0\0\0\0\0\x07a").unwrap().message;
        for setting in ["as-confluent=true", "headers.enabled=false", "use-id=contentId"] {
            assert!(message.contains(&format!("apicurio.registry.{setting}")), "{message}");
        }
    }
}
