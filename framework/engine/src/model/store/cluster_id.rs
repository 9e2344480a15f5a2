//! Compares a stored Kafka cluster id with the one that the brokers report.
//!
//! Earlier versions of oncesink read past the end of the id, up to the next zero byte of the Metadata
//! response. If the controller's id was 2^24 or more, they stored up to four bytes of that number with the
//! cluster id, and up to two bytes of the fields after it. A claim replaces such an id with the right one.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use uuid::Uuid;
use uuid::fmt::Hyphenated;

const CONTROLLER_BYTES: usize = 4;
const EXTRA_BYTES_MAX: usize = CONTROLLER_BYTES + 2;

/// Returns whether a stored cluster id names the cluster whose id is `current`.
pub fn is_same_cluster(stored: &str, current: &str) -> bool {
    let Some(extra) = stored.strip_prefix(current) else { return false };
    // Each byte that is not UTF-8 was stored as at most one replacement character.
    let length = extra.chars().count();
    if extra.contains(|c: char| c.is_control() || c == char::REPLACEMENT_CHARACTER) {
        return length <= EXTRA_BYTES_MAX;
    }
    // Printable characters can be part of a name: `prod` and `prod-2` are different clusters.
    length == 0 || (length <= CONTROLLER_BYTES && is_generated(current))
}

/// Returns whether an id is a UUID in Kafka's base64 form, or ends with a UUID in hexadecimal.
fn is_generated(id: &str) -> bool {
    let ending = id.get(id.len().saturating_sub(Hyphenated::LENGTH)..).unwrap_or_default();
    BASE64_URL_SAFE_NO_PAD.decode(id).is_ok_and(|bytes| Uuid::from_slice(&bytes).is_ok())
        || Uuid::parse_str(&ending.replace('_', "-")).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const KAFKA: &str = "q1Sh-9_ISia_zwGINzRvyQ";

    #[test]
    fn an_id_that_was_stored_with_the_following_bytes_still_matches() {
        for id in [KAFKA, "vci_0c5d9e1a_7b42_4f6e_9a31_d2c8b7e6f504"] {
            for controller in [1, 1 << 24, 1_611_705_428, 0x4100_0000, 0x4142_4344, 0x41c3_a941, i32::MAX] {
                // These bytes follow the controller in versions 8, 10 and 12 of the response.
                for rest in [&[0][..], &[1, 0x80, 0], &[1, 0]] {
                    let response = [id.as_bytes(), &controller.to_be_bytes(), rest].concat();
                    let stored = std::ffi::CStr::from_bytes_until_nul(&response).unwrap().to_string_lossy();
                    assert!(is_same_cluster(&stored, id), "{stored:?}");
                }
            }
        }
        assert!(is_same_cluster("prodABCD\u{1}", "prod"));
    }

    #[test]
    fn a_similar_id_is_another_cluster() {
        let longer = format!("{KAFKA}-copy");
        for (stored, current) in [("prod-2", "prod"), ("prod", "prod-2"), ("prod", ""), (&longer, KAFKA)] {
            assert!(!is_same_cluster(stored, current), "{stored} and {current}");
        }
    }
}
