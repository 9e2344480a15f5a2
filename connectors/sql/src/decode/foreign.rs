//! Explains keys and values that name their schema in a way that is not supported, or that are binary and
//! name none.

use oncesink_engine::{Reason, Record};

use super::json::{self, Refusal};
use super::registered::Side;

/// All three settings are needed. With `as-confluent` alone the serializer writes a global id, which the
/// registry's Confluent API takes for the content id of another schema.
const APICURIO_FIX: &str = "Set apicurio.registry.headers.enabled=false and apicurio.registry.use-id=contentId \
                            in the producer, and with Apicurio 2 also apicurio.registry.as-confluent=true";

/// Returns `None` for bytes that may be JSON, or were meant to be.
#[cold]
pub(super) fn refusal(bytes: &[u8]) -> Option<Refusal> {
    let what = match bytes {
        // The version of the frame, the compression, a UUID.
        [3, 0 | 5, ..] if bytes.len() >= 18 => {
            "it begins like a record of the AWS Glue Schema Registry, which is not supported. Let the producer use a \
             registry with Confluent's API"
        }
        [0, 0, 0, 0, 0, _, _, _, _, ..] => &format!(
            "it begins with a schema id of eight bytes, as Apicurio's serializers write it. {APICURIO_FIX}"
        ),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => "it begins like UTF-16. Let the producer write UTF-8",
        _ if bytes.iter().any(|byte| *byte < b' ' && !byte.is_ascii_whitespace()) => {
            "it is binary and names no schema. To read Avro or Protobuf without a schema id, set \
             value_schema to the file of its schema"
        }
        _ => return None,
    };
    Some(not_json(bytes, what))
}

fn not_json(bytes: &[u8], what: &str) -> Refusal {
    let (reason, fault) = json::utf8(bytes).err().unwrap_or((Reason::InvalidJson, "not JSON".to_owned()));
    (reason, format!("{fault}: {what}"))
}

/// Refuses a binary key or value whose schema id is in one of Apicurio's headers. Its first bytes are data,
/// and must not be taken for a schema id or for text. JSON needs no schema, so it passes.
#[inline]
pub(crate) fn refuse_apicurio_header(record: &Record<'_>, side: Side) -> Result<(), Refusal> {
    let (bytes, confluent, ids, encoding) = match side {
        Side::Key => (
            record.key(),
            "__key_schema_id",
            ["apicurio.key.globalId", "apicurio.key.contentId"],
            "apicurio.key.encoding",
        ),
        Side::Value => (
            record.value(),
            "__value_schema_id",
            ["apicurio.value.globalId", "apicurio.value.contentId"],
            "apicurio.value.encoding",
        ),
    };
    let Some(bytes) = bytes.filter(|bytes| !matches!(bytes, [b'{' | b'[', ..])) else { return Ok(()) };
    let headers = record.headers();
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
    fn frames_that_are_not_read_are_named() {
        for (bytes, expected) in [
            (&b"\x03\x05sixteen bytes id.."[..], "AWS Glue"),
            (b"\0\0\0\0\0\0\0\0\x07a", "eight bytes"),
            (b"\x0a\x03Oda", "names no schema"),
            (b"\xff\xfe{\0", "UTF-16"),
        ] {
            assert!(refusal(bytes).unwrap().1.contains(expected), "{expected}");
        }
        assert_eq!(refusal(b"\r\n\t{}"), None);
    }

    #[test]
    fn the_advice_for_apicurio_names_all_three_settings() {
        let (_, message) = refusal(b"\0\0\0\0\0\0\0\0\x07a").unwrap();
        for setting in ["as-confluent=true", "headers.enabled=false", "use-id=contentId"] {
            assert!(message.contains(&format!("apicurio.registry.{setting}")), "{message}");
        }
    }
}
