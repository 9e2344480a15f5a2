//! Makes seeded random changes to records.

use std::sync::LazyLock;

use regex::bytes::Regex;

use crate::transcript::TestRecord;

/// JSON values at the edges of column types and of the conversion rules.
pub(crate) const EDGE_VALUES: &str = r#"0 -0 1 -1 2 13 1900 32768 -2147483649 1796026500123 1796026500123456 999999999999999999
    9223372036825200000 9223372036854775808 0.0 -0.0 1.50 -0.05 19.900 0.30000000000000004 1e2 true false null null
    "" "a" "äöü" "a\u0000" "\"\\" "\ud800" "12" "1.5" "0" "NaN" "Infinity" "infinity" "null" "true" "YWJj" "AA=="
    "2026-11-30" "2026-11-30Z" "12:00:00" "2026-11-30T12:00:00" "2026-11-30T12:00:00.1234567+01:00"
    "5B0A1E2C-77d0-4c39-9f1e-0c2a44b1d9e3" "__debezium_unavailable_value" "{\"a\":1}" [] [1,null] ["a"] {}
    {"a":[1e400]} {"scale":2,"value":"AQ=="}"#;

/// A SplitMix64 generator. The `rand` crate does not promise the same numbers in every release.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn from_name(name: &str) -> Self {
        Self(crate::digest(name))
    }

    pub(crate) fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % limit as u64) as usize
    }

    pub(crate) fn pick<'i, I>(&mut self, items: &'i [I]) -> &'i I {
        &items[self.below(items.len())]
    }

    pub(crate) fn edge_value(&mut self) -> &'static str {
        static VALUES: LazyLock<Vec<&str>> = LazyLock::new(|| EDGE_VALUES.split_whitespace().collect());
        VALUES[self.below(VALUES.len())]
    }

    /// Returns a copy of a record with up to two changes.
    pub(crate) fn mutated(&mut self, record: &TestRecord) -> TestRecord {
        let mut record = record.clone();
        for _ in 0..self.below(3) {
            let part = if self.below(6) == 0 { &mut record.key } else { &mut record.value };
            match part {
                Some(bytes) if !bytes.is_empty() && self.below(25) > 0 => self.mutate(bytes),
                _ => *part = None,
            }
        }
        record
    }

    fn mutate(&mut self, bytes: &mut Vec<u8>) {
        static MEMBER: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r#"(?-u)("\w+"): ?("[^"\\]*"|[-+.\w]+|\{[^{}]*\})"#).unwrap());
        // Most changes to a Kafka Connect envelope are meant for its payload.
        let payload = bytes.windows(9).position(|window| window == b"\"payload\"").unwrap_or(0);
        let members = Vec::from_iter(MEMBER.captures_iter(&bytes[payload..]).map(|found| {
            [0, 1, 2].map(|group| {
                found.get(group).map(|part| payload + part.start()..payload + part.end()).unwrap()
            })
        }));
        if members.is_empty() || self.below(12) == 0 {
            let at = bytes.len() - 1 - self.below(bytes.len().saturating_sub(5).max(1));
            match self.below(6) {
                0 => bytes.truncate(at),
                1 => bytes.extend(bytes.clone()),
                _ => bytes[at] = *self.pick(b"\0\x01\x02\x7f\xff\",1 "),
            }
            return;
        }
        let [member, name, value] = self.pick(&members).clone();
        let (range, replacement) = match self.below(12) {
            0 => (name.clone(), bytes[name].to_ascii_uppercase()),
            1 => (member.start..member.start, b"\"extra\": 7,".to_vec()),
            2 => (member.start..member.start, [&bytes[member], b","].concat()),
            3 | 4 if bytes.get(member.end) == Some(&b',') => (member.start..member.end + 1, Vec::new()),
            _ => (value, self.edge_value().into()),
        };
        bytes.splice(range, replacement);
    }
}
