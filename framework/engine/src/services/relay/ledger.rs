//! The format of a ledger record, which lists the outbox rows that one Kafka transaction published.
//!
//! This is stored data. The value consists of `OSL`, the version 1, the 16 bytes of the source id, and one
//! entry per row. An entry has the position (8 bytes), one byte of flags, the event id (16 bytes for a UUID,
//! otherwise a text) and, for a dead event, the reason as a text. A text is its length (4 bytes) followed by
//! UTF-8. Numbers are big-endian. The record has no key, so that a compacted topic rejects it.

use std::borrow::Cow;

use bytes::{Buf, BufMut};
use uuid::Uuid;

use super::Event;
use crate::util::command_hints;
use crate::{Failure, Record, SinkError};

/// The settings with which a ledger topic is created.
pub const LEDGER_SETTINGS: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "604800000"), ("retention.bytes", "-1")];

const MARK: &[u8] = b"OSL";
const VERSION: u8 = 1;
const IS_UUID: u8 = 1;
const IS_DEAD: u8 = 2;

/// One record of a relay's ledger topic. It lists the outbox rows that one Kafka transaction published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerRecord<'l> {
    /// The id of the database that the rows belong to.
    pub source: Uuid,
    /// The outbox rows.
    pub entries: Vec<LedgerEntry<'l>>,
}

/// One outbox row in a ledger record. It includes the event id, because after a failover another row may have
/// the same position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerEntry<'l> {
    /// The row's position in the outbox.
    pub position: i64,
    /// The id of the row's event.
    pub id: Cow<'l, str>,
    /// Why the event was not published, if it is to be moved to the table of dead events.
    pub dead: Option<&'l str>,
}

impl<'l> LedgerEntry<'l> {
    pub(super) fn of(event: &'l Event, dead: Option<&'l str>) -> Self {
        Self { position: event.position, id: event.id.as_str().into(), dead }
    }

    /// Returns an upper bound for the encoded size, in bytes.
    pub(super) fn size(&self) -> usize {
        17 + self.id.len() + self.dead.map_or(0, str::len)
    }

    /// Returns the id as a UUID, but only if formatting that UUID reproduces the id exactly.
    fn uuid(&self) -> Option<Uuid> {
        let is_usual = self.id.len() == 36 && !self.id.bytes().any(|byte| byte.is_ascii_uppercase());
        Uuid::try_parse(&self.id).ok().filter(|_| is_usual)
    }
}

impl<'l> LedgerRecord<'l> {
    /// Decodes a ledger record, and checks that it belongs to the database `source`.
    ///
    /// # Errors
    ///
    /// Returns a bad record if no relay wrote it. Returns `Fatal` if it was written by a newer release or by
    /// the relay of another database.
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
            "{topic} is the ledger of a relay of the same name on another database (source {} in its \
             oncesink_relays). Give this relay a name of its own. If that database is gone (its relay would \
             otherwise lose track of what it has published), delete the topic and run: {}",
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
            ledger.entries.push(LedgerEntry { position, id, dead });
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

    fn entry(position: i64, id: &'static str, dead: Option<&'static str>) -> LedgerEntry<'static> {
        LedgerEntry { position, id: id.into(), dead }
    }

    #[test]
    fn encoding_of_version_1_is_stable() {
        let stored = b"OSL\x01SSSSSSSSSSSSSSSS\0\0\0\0\0\0\0\x07\x01jjjjjjjjjjjjjjjj\xff\xff\xff\xff\xff\xff\xff\xfe\x02\0\0\0\x02e1\0\0\0\x03why";
        let entries =
            vec![entry(7, "6a6a6a6a-6a6a-6a6a-6a6a-6a6a6a6a6a6a", None), entry(-2, "e1", Some("why"))];
        let ledger = LedgerRecord { source: Uuid::from_bytes([b'S'; 16]), entries };
        assert_eq!(ledger.encode(), stored);
        assert_eq!(LedgerRecord::decode(&stored[4..]), Some(ledger));
        assert_eq!(LedgerRecord::decode(&stored[4..stored.len() - 1]), None);
    }

    #[test]
    fn event_ids_keep_their_spelling() {
        let ids = ["6A6A6A6A-6A6A-6A6A-6A6A-6A6A6A6A6A6A", "6a6a6a6a6a6a6a6a6a6a6a6a6a6a6a6a", "", "ä"];
        let ledger = LedgerRecord { source: Uuid::nil(), entries: ids.map(|id| entry(1, id, None)).into() };
        assert_eq!(LedgerRecord::decode(&ledger.encode()[4..]), Some(ledger));
    }
}
