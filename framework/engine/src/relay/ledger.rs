//! A record of the ledger: the rows that one Kafka transaction took out of the outbox.
//!
//! Stored data. Its value is `OSL`, the version 1, the 16 bytes of the source, and then for each row: the position (8 bytes), a byte of flags, the id (16 bytes
//! for a UUID, else a text), and for a dead event the reason as a text. A text is its length (4 bytes) and UTF-8; numbers are big-endian. It has no key, so
//! that a compacted topic refuses it.

use std::borrow::Cow;

use bytes::{Buf, BufMut};
use uuid::Uuid;

use super::Event;
use crate::{Failure, Record, SinkError, command_hints};

/// In front of a relay's name, the name of its ledger.
pub const LEDGER_PREFIX: &str = "oncesink.relay.";
/// What the topic is made with.
pub const LEDGER_SETTINGS: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "604800000"), ("retention.bytes", "-1")];

const MARK: &[u8] = b"OSL";
const VERSION: u8 = 1;
const IS_UUID: u8 = 1;
const IS_DEAD: u8 = 2;

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ledger<'l> {
    /// The database that the rows are of.
    pub source: Uuid,
    /// The rows.
    pub entries: Vec<Entry<'l>>,
}

/// One row. Its position alone may be another's after a failover.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry<'l> {
    /// Its position.
    pub position: i64,
    /// Its event's id.
    pub id: Cow<'l, str>,
    /// Why it was not published, and goes among the dead events.
    pub dead: Option<&'l str>,
}

impl<'l> Entry<'l> {
    pub(super) fn of(event: &'l Event, dead: Option<&'l str>) -> Self {
        Self { position: event.position, id: event.id.as_str().into(), dead }
    }

    /// Bytes, at most.
    pub(super) fn size(&self) -> usize {
        17 + self.id.len() + self.dead.map_or(0, str::len)
    }

    /// Only where the bytes give the very text back.
    fn uuid(&self) -> Option<Uuid> {
        let is_usual = self.id.len() == 36 && !self.id.bytes().any(|byte| byte.is_ascii_uppercase());
        Uuid::try_parse(&self.id).ok().filter(|_| is_usual)
    }
}

impl<'l> Ledger<'l> {
    /// Reads a record for the database of this source.
    ///
    /// # Errors
    /// A bad record where no relay wrote it; `Fatal` where a newer release did, or the relay of another database.
    pub fn of(record: &Record<'l>, source: Option<Uuid>) -> Result<Self, SinkError> {
        let topic = record.topic();
        let ledger = match record.value().and_then(|value| value.strip_prefix(MARK)) {
            Some([VERSION, rest @ ..]) => Self::decode(rest),
            Some([_, ..]) => {
                return Err(
                    Failure::fatal(format!("{topic} was written by a newer release; run that one")).into()
                );
            }
            _ => None,
        };
        let ledger = ledger
            .ok_or_else(|| record.reject("no relay wrote it, and nothing else may write to a ledger"))?;
        if Some(ledger.source) == source {
            return Ok(ledger);
        }
        Err(Failure::fatal(format!(
            "{topic} is the ledger of a relay of the same name on another database (source {} in its oncesink_relays). Give this relay a name of its own; \
             or, if that database is gone, delete the topic and run: {}",
            ledger.source,
            command_hints::command("migrate")
        ))
        .into())
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = [MARK, &[VERSION], self.source.as_bytes()].concat();
        for entry in &self.entries {
            let uuid = entry.uuid();
            bytes.put_i64(entry.position);
            bytes.put_u8(uuid.map_or(0, |_| IS_UUID) | entry.dead.map_or(0, |_| IS_DEAD));
            match uuid {
                Some(uuid) => bytes.put_u128(uuid.as_u128()),
                None => put_text(&mut bytes, &entry.id),
            }
            if let Some(reason) = entry.dead {
                put_text(&mut bytes, reason);
            }
        }
        bytes
    }

    fn decode(mut bytes: &'l [u8]) -> Option<Self> {
        let uuid = |bytes: &mut &[u8]| bytes.try_get_u128().ok().map(Uuid::from_u128);
        let mut ledger = Self { source: uuid(&mut bytes)?, entries: Vec::new() };
        while !bytes.is_empty() {
            let (position, flags) = (bytes.try_get_i64().ok()?, bytes.try_get_u8().ok()?);
            let id = if flags & IS_UUID == 0 {
                text(&mut bytes)?.into()
            } else {
                uuid(&mut bytes)?.to_string().into()
            };
            let dead = if flags & IS_DEAD == 0 { None } else { Some(text(&mut bytes)?) };
            ledger.entries.push(Entry { position, id, dead });
        }
        Some(ledger)
    }
}

pub(super) fn put_text(bytes: &mut Vec<u8>, text: &str) {
    bytes.put_uint(text.len() as u64, 4);
    bytes.put_slice(text.as_bytes());
}

pub(super) fn text<'l>(bytes: &mut &'l [u8]) -> Option<&'l str> {
    let length = bytes.try_get_u32().ok()? as usize;
    std::str::from_utf8(bytes.split_off(..length)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(position: i64, id: &'static str, dead: Option<&'static str>) -> Entry<'static> {
        Entry { position, id: id.into(), dead }
    }

    #[test]
    fn version_1_stays_as_it_is() {
        let stored = b"OSL\x01SSSSSSSSSSSSSSSS\0\0\0\0\0\0\0\x07\x01jjjjjjjjjjjjjjjj\xff\xff\xff\xff\xff\xff\xff\xfe\x02\0\0\0\x02e1\0\0\0\x03why";
        let entries =
            vec![entry(7, "6a6a6a6a-6a6a-6a6a-6a6a-6a6a6a6a6a6a", None), entry(-2, "e1", Some("why"))];
        let ledger = Ledger { source: Uuid::from_bytes([b'S'; 16]), entries };
        assert_eq!(ledger.encode(), stored);
        assert_eq!(Ledger::decode(&stored[4..]), Some(ledger));
        assert_eq!(Ledger::decode(&stored[4..stored.len() - 1]), None);
    }

    #[test]
    fn an_id_comes_back_as_it_is_spelled() {
        let ids = ["6A6A6A6A-6A6A-6A6A-6A6A-6A6A6A6A6A6A", "6a6a6a6a6a6a6a6a6a6a6a6a6a6a6a6a", "", "ä"];
        let ledger = Ledger { source: Uuid::nil(), entries: ids.map(|id| entry(1, id, None)).into() };
        assert_eq!(Ledger::decode(&ledger.encode()[4..]), Some(ledger));
    }
}
