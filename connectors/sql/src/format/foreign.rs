//! Words for values that are binary and name no schema in a way that is read.

use oncesink_engine::Reason;

use super::json::{self, Refusal};

/// None for what may be JSON, or was meant to be.
#[cold]
pub(super) fn refusal(bytes: &[u8]) -> Option<Refusal> {
    let what = match bytes {
        // The version of the frame, the compression, a UUID.
        [3, 0 | 5, ..] if bytes.len() >= 18 => {
            "it begins as the records of AWS Glue's registry do, which is not read; let the producer use a registry with Confluent's API"
        }
        [0, 0, 0, 0, 0, _, _, _, _, ..] => {
            "it begins with a schema's number in eight bytes, as Apicurio's older serializers write it; set apicurio.registry.as-confluent=true at the producer"
        }
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => "it begins as UTF-16 does; let the producer write UTF-8",
        _ if bytes.iter().any(|byte| *byte < b' ' && !byte.is_ascii_whitespace()) => {
            "it is binary and names no schema. Avro and Protobuf are read with the id of a registry only (a key schema = \"file\" is planned); let the producer use a registry's serializer"
        }
        _ => return None,
    };
    let (reason, fault) = json::utf8(bytes).err().unwrap_or((Reason::InvalidJson, "not JSON".to_owned()));
    Some((reason, format!("{fault}: {what}")))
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
}
