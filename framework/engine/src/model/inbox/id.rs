//! Reads the event id of a record and hashes it to 16 bytes.
//!
//! The input of the hash must never change, because new ids would no longer match the stored ones. No message
//! may quote an id.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use openssl::sha::Sha256;
use serde::Deserialize;
use serde_json::value::RawValue;
use uuid::Uuid;

use crate::model::error::{BadRecord, Reason};
use crate::model::record::Record;
use crate::model::schemas::FramedPayload;
use crate::util::path::{Path, element_index};
use crate::util::units::show_duration;

const MISSING: &str = "is missing or empty";

/// A sink's `dedupe` and `dedupe_for` options: where a record has its event id, and how long ids are
/// remembered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DedupeOptions {
    /// The paths of the parts of the id. There is at least one.
    paths: Vec<Path>,
    pub(crate) window: Duration,
}

impl DedupeOptions {
    /// Deduplicates by the id at `header:NAME`, `key`, `key.FIELD` or `value.FIELD`, and remembers ids for 7
    /// days.
    ///
    /// # Errors
    ///
    /// Returns a readable message if `place` is not a valid path.
    pub fn by(place: &str) -> Result<Self, String> {
        Self::by_all([place])
    }

    /// Returns how long ids are remembered.
    #[doc(hidden)]
    pub fn retention(&self) -> Duration {
        self.window
    }

    /// Returns whether the name of the topic is a part of the id.
    #[doc(hidden)]
    pub fn includes_topic(&self) -> bool {
        self.paths.contains(&Path::Topic)
    }

    /// Deduplicates by an id that consists of several parts. Each part is a path as for
    /// [`DedupeOptions::by`], or `topic`.
    ///
    /// # Errors
    ///
    /// A path is invalid or repeated, or the list has no part other than `topic`.
    pub fn by_all<T: AsRef<str>>(places: impl IntoIterator<Item = T>) -> Result<Self, String> {
        let mut paths = Vec::new();
        for place in places {
            let path = parse(place.as_ref())?;
            if paths.contains(&path) {
                return Err(format!("{:?} is listed twice", place.as_ref()));
            }
            paths.push(path);
        }
        if paths.iter().all(|path| *path == Path::Topic) {
            return Err("must name a header, the key or a field, as in [\"topic\", \"header:id\"]".to_owned());
        }
        Ok(Self { paths, window: Duration::from_secs(7 * 24 * 3600) })
    }

    /// Returns the paths in the spelling in which they are stored, which must not change.
    pub(crate) fn paths(&self) -> Vec<String> {
        self.paths.iter().map(Path::to_string).collect()
    }

    /// Sets the window. A duplicate is detected if it reaches Kafka at most this long after the original.
    #[must_use]
    pub fn within(self, window: Duration) -> Self {
        Self { window, ..self }
    }

    /// Returns an error for a record that has no usable event id.
    pub fn refuses(&self, record: &Record<'_>) -> Option<BadRecord> {
        self.id("", record).err().map(|bad| *bad)
    }

    /// Counts the records that have the same id as an earlier one but a different value. Such records suggest
    /// that the configured path does not hold an event id.
    pub fn unlike_copies(&self, records: &[Record<'_>]) -> usize {
        let mut first = BTreeMap::new();
        let values = records.iter().filter_map(|record| Some((self.id("", record).ok()?, record.value())));
        values.filter(|(id, value)| first.entry(*id).or_insert(*value) != value).count()
    }

    /// Returns the parts of the id that a record has, each with its path.
    pub(super) fn parts<'r>(&self, record: &Record<'r>) -> impl Iterator<Item = (&Path, Cow<'r, [u8]>)> {
        self.paths.iter().filter_map(move |path| Some((path, read(path, record).ok()?)))
    }

    /// Hashes the record's event id. It uses SHA-256, because anyone who could make two ids collide could
    /// suppress somebody else's event.
    pub(super) fn id(&self, group: &str, record: &Record<'_>) -> Result<Uuid, Box<BadRecord>> {
        let is_composite = self.paths.len() > 1;
        let mut hash = Sha256::new();
        hash.update(&(group.len() as u64).to_be_bytes());
        hash.update(group.as_bytes());
        // A tombstone has the key, and often the headers, of the record that it deletes, but it is not a
        // duplicate of that record.
        hash.update(&[u8::from(record.value().is_none()) | (u8::from(is_composite) << 1)]);
        for path in &self.paths {
            let part = read(path, record).map_err(|flaw| {
                let message = format!("{path}, the event id configured in dedupe, {flaw}");
                Box::new(record.header_error().unwrap_or_else(|| record.bad_record(Reason::NoId, message)))
            })?;
            // The length distinguishes ("a", "bc") from ("ab", "c").
            if is_composite {
                hash.update(&(part.len() as u64).to_be_bytes());
            }
            hash.update(&part);
        }
        let hash = hash.finish();
        Ok(Uuid::from_bytes(std::array::from_fn(|nth| hash[nth])))
    }
}

fn parse(place: &str) -> Result<Path, String> {
    let path = match place.strip_prefix("header:") {
        Some(name) => Some(Path::Header(name.trim().to_owned())),
        None => Path::parse(place).ok(),
    };
    let path = path.filter(|path| match path {
        Path::Header(name) => !name.is_empty(),
        Path::Value(names) => !names.is_empty(),
        other => matches!(other, Path::Key(_) | Path::Topic),
    });
    path.ok_or_else(|| {
        format!(
            "{place:?} is not a valid location for an event id; write \"header:id\", \"key\", or a \
             field path such as \"value.event_id\""
        )
    })
}

fn read<'r>(path: &Path, record: &Record<'r>) -> Result<Cow<'r, [u8]>, &'static str> {
    let id = match path {
        Path::Topic => record.topic().as_bytes().into(),
        Path::Header(name) => record.headers().last(name).ok_or(MISSING)?.into(),
        Path::Value(names) => {
            let value = record.value().ok_or("is missing: a tombstone has no value")?;
            field_of_document(json(value, record.framed_value())?, names)?
        }
        Path::Key(names) if !names.is_empty() => {
            field_of_document(json(record.key().ok_or(MISSING)?, record.framed_key())?, names)?
        }
        _ => record.key().ok_or(MISSING)?.into(),
    };
    if id.is_empty() { Err(MISSING) } else { Ok(id) }
}

impl fmt::Display for DedupeOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "one record for each {} within {}", self.paths().join(" + "), show_duration(self.window))
    }
}

/// Returns the JSON of a key or value, without the schema id that may precede it. Avro and Protobuf are
/// rejected, because only sinks can decode them.
fn json<'r>(
    bytes: &'r [u8],
    framed: Result<Option<FramedPayload<'r>>, String>,
) -> Result<&'r [u8], &'static str> {
    match framed {
        Ok(Some((_, rest))) if matches!(rest.trim_ascii_start(), [b'{', ..] | [b'"', b'{', ..]) => Ok(rest),
        Ok(Some(_)) => {
            Err("cannot be read from Avro or Protobuf; use a header or the whole record key instead")
        }
        _ => Ok(bytes),
    }
}

/// A JSON string, which is borrowed unless it contains escapes.
#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct JsonString<'j>(#[serde(borrow)] Cow<'j, str>);

type JsonObject<'j> = BTreeMap<JsonString<'j>, &'j RawValue>;

fn member<'j>(object: &JsonObject<'j>, name: &str) -> Option<&'j [u8]> {
    object.iter().find(|(key, _)| key.0 == name).map(|(_, value)| value.get().as_bytes())
}

/// Like [`field`], but a path may also start at the payload of a Kafka Connect envelope, as a mapping's does.
fn field_of_document<'j>(json: &'j [u8], names: &[String]) -> Result<Cow<'j, [u8]>, &'static str> {
    field(json, names).or_else(|flaw| {
        let object: JsonObject<'j> = serde_json::from_slice(json).map_err(|_| flaw)?;
        let is_envelope = object.len() == 2 && member(&object, "schema").is_some();
        field(member(&object, "payload").filter(|_| is_envelope).ok_or(flaw)?, names).map_err(|_| flaw)
    })
}

/// Returns the content of a string field, or the original text of a number. Converting numbers to floats
/// would make long ids collide.
fn field<'j>(mut json: &'j [u8], names: &[String]) -> Result<Cow<'j, [u8]>, &'static str> {
    const NO_OBJECT: &str = "is not inside a valid JSON object";
    for (nth, name) in names.iter().enumerate() {
        // Debezium's outbox router sends the payload as a string that contains the JSON object.
        if json.trim_ascii_start().starts_with(b"\"") {
            let inner: String = serde_json::from_slice(json).map_err(|_| NO_OBJECT)?;
            if !inner.trim_ascii_start().starts_with('{') {
                return Err(NO_OBJECT);
            }
            return field(inner.as_bytes(), &names[nth..]).map(|id| id.into_owned().into());
        }
        if let Some(index) = element_index(name).filter(|_| json.trim_ascii_start().starts_with(b"[")) {
            let elements: Vec<&'j RawValue> = serde_json::from_slice(json).map_err(|_| NO_OBJECT)?;
            json = elements.get(index).ok_or(MISSING)?.get().as_bytes();
            continue;
        }

        let object: JsonObject<'j> = serde_json::from_slice(json).map_err(|_| NO_OBJECT)?;
        json = member(&object, name).ok_or(MISSING)?;
    }
    if matches!(json.first(), Some(b'-' | b'0'..=b'9')) {
        return Ok(json.into());
    }
    match serde_json::from_slice(json) {
        Ok(JsonString(Cow::Borrowed(text))) => Ok(text.as_bytes().into()),
        Ok(JsonString(Cow::Owned(text))) => Ok(text.into_bytes().into()),
        Err(_) => Err("is neither a string nor a number"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SliceBuilder, TopicPartition};

    fn id(place: &str, key: &str, value: Option<&str>) -> Result<Uuid, Box<BadRecord>> {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        let headers = [(&b"id"[..], Some(&b"7"[..])), (b"null", None)];
        slice.push(0, None, None, Some(key.as_bytes()), value.map(str::as_bytes), headers);
        DedupeOptions::by_all(place.split('+')).unwrap().id("g", &slice.build().record(0).unwrap())
    }

    #[test]
    fn event_id_is_stable_across_locations_and_releases() {
        for (place, key, value) in [
            ("header:id", "", ""),
            ("header.id", "", ""),
            ("key", "7", ""),
            ("value.id", "", "\0\0\0\0\x01{\"id\":7}"),
            ("key.id", r#"{"id": 7 }"#, ""),
            ("value.id", "", r#""{\"id\": 7}""#),
            ("value.id", "", r#"{"schema":{"type":"string"},"payload":"{\"id\": 7}"}"#),
            ("value.payload.id", "", r#"{"schema":{"type":"string"},"payload":"{\"id\": 7}"}"#),
            ("value.id", "", r#"{"schema":null,"payload":{"id":7}}"#),
            ("value.id", "", r#"{"other":{"id":8},"id":"7"}"#),
            ("value.\"a.b\".id", "", r#"{"a.b":{"\u0069d":"\u0037"}}"#),
        ] {
            let id = id(place, key, Some(value)).unwrap();
            assert_eq!(id.simple().to_string(), "70acf760c0f6d437dc90b814bf129425", "{place}");
        }
    }

    #[test]
    fn a_composite_id_keeps_its_parts_apart_and_is_the_same_in_every_release() {
        assert_eq!(
            id("topic+header:id", "", Some("")).unwrap().simple().to_string(),
            "801ca1094290f812a9545a233b279f20"
        );
        let of = |key, value| id("key+value.id", key, Some(value)).unwrap();
        assert_ne!(of("a", r#"{"id":"bc"}"#), of("ab", r#"{"id":"c"}"#));
        assert!(id("header:id+header:source", "", Some("")).unwrap_err().message.contains("header.source"));
        for invalid in [&[][..], &["topic"], &["key", "offset"], &["header:id", "header.id"]] {
            assert!(DedupeOptions::by_all(invalid).is_err(), "{invalid:?}");
        }
    }

    #[test]
    fn long_numbers_and_tombstones_have_distinct_ids() {
        let long = |last| id("value.id", "", Some(&format!(r#"{{"id":1000000000000000000000{last}}}"#)));
        assert_ne!(long(1).unwrap(), long(2).unwrap());
        assert_ne!(id("key", "7", None).unwrap(), id("key", "7", Some("")).unwrap());
    }

    #[test]
    fn a_record_without_an_id_is_bad_and_not_quoted() {
        let values = ["secret", "[]", "{}", r#"{"id":null}"#, r#"{"id":""}"#, r#"{"id":["secret"]}"#];
        let others =
            ["value.id", "key", "key.id", "header:null", "header:ID"].map(|place| id(place, "", None));
        for id in values.map(|value| id("value.id", "", Some(value))).into_iter().chain(others) {
            let bad = id.unwrap_err();
            assert!(bad.code() == "no_id" && !bad.message.contains("secret"), "{bad}");
        }
    }

    #[test]
    fn id_in_an_avro_field_is_rejected_with_a_fix() {
        assert!(id("value.id", "", Some("\0\0\0\0\x01\x0e")).unwrap_err().message.contains("use a header"));
    }

    #[test]
    fn unsupported_id_locations_are_rejected() {
        for place in ["", "id", "header:", "value", "value.ids[0]", "offset", "topic"] {
            assert!(DedupeOptions::by(place).is_err(), "{place}");
        }
    }

    #[test]
    fn a_number_selects_an_element() {
        let value = Some(r#"{"id":"b","ids":["a","b"]}"#);
        assert_eq!(id("value.ids.1", "k", value).unwrap(), id("value.id", "k", value).unwrap());
        assert!(id("value.ids.2", "k", value).is_err());
    }
}
