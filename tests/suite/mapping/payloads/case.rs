//! Reads the files in `tests/payloads`. Their README explains the format.
//!
//! Unknown members are rejected, because a misspelt expectation would otherwise go unchecked.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::registry::{framed, guid_header};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::schemas::{self, Numbers, Schema};

/// The variable that selects cases by comma-separated parts of their names.
pub(crate) const ONLY: &str = "ONCESINK_TEST_PAYLOADS";
const DATABASES: [&str; 3] = ["postgres", "mysql", "sqlite"];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Case {
    pub(crate) name: String,
    pub(crate) idea: String,
    #[serde(rename = "note")]
    _note: Option<String>,
    pub(crate) ddl: BTreeMap<String, Vec<String>>,
    pub(crate) keys: ByDatabase,
    #[serde(default)]
    pub(crate) schemas: Vec<Schema>,
    pub(crate) records: Vec<Sent>,
    pub(crate) rows: BTreeMap<String, Table>,
    #[serde(default)]
    pub(crate) types: BTreeMap<String, ByDatabase>,
    pub(crate) bad: Option<ByDatabase>,
    pub(crate) skipped: Option<usize>,
    #[serde(default)]
    alone: bool,
}

impl Case {
    /// Registers the case's schemas, and returns its encoded records.
    pub(crate) async fn produced(&self) -> Vec<Record> {
        let numbers = schemas::register(self).await;
        self.records.iter().map(|sent| sent.record(&numbers)).collect()
    }

    /// A case with sink-wide options cannot share a sink, because they would apply to the other cases too.
    pub(crate) fn can_share_a_sink(&self, database: &str) -> bool {
        let keys: BTreeMap<String, Value> = self.keys.on(database);
        !self.alone && keys.keys().all(|key| key == "table" || key == "tables")
    }
}

/// One value for all databases, or an object with one for each.
#[derive(Deserialize)]
pub(crate) struct ByDatabase(Value);

impl ByDatabase {
    pub(crate) fn on<'a, T: Deserialize<'a>>(&'a self, database: &str) -> T {
        let differs = DATABASES.iter().any(|name| self.0.get(name).is_some());
        T::deserialize(if differs { &self.0[database] } else { &self.0 })
            .unwrap_or_else(|error| panic!("on {database}: {error}: {}", self.0))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Table {
    pub(crate) columns: Vec<String>,
    pub(crate) rows: ByDatabase,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sent {
    pub(crate) topic: String,
    #[serde(default)]
    pub(crate) partition: i32,
    timestamp: Option<i64>,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    #[serde(default)]
    pub(crate) headers: Vec<(String, Option<String>)>,
}

impl Sent {
    fn record(&self, numbers: &Numbers<'_>) -> Record {
        let mut record = Record::to(self.partition);
        if let Some(timestamp) = self.timestamp {
            record = record.timestamp(timestamp);
        }
        if let Some(key) = &self.key {
            record = key.put(record, numbers, "__key_schema_id", Record::key);
        }
        if let Some(value) = &self.value {
            record = value.put(record, numbers, "__value_schema_id", Record::value);
        }
        for (name, text) in &self.headers {
            record = record.header(name, text.as_deref().map(str::as_bytes));
        }
        record
    }
}

/// A key or a value. Its JSON is not parsed, so that it keeps its spaces, order and digits.
#[derive(Deserialize)]
pub(crate) struct Bytes(BTreeMap<String, Box<RawValue>>);

impl Bytes {
    /// Sets the record's key or value, with the schema id as a prefix or in this header.
    fn put(
        &self,
        record: Record,
        numbers: &Numbers<'_>,
        header: &str,
        set: fn(Record, Vec<u8>) -> Record,
    ) -> Record {
        let member =
            |name| self.0.get(name).map(|raw| serde_json::from_str::<&str>(raw.get()).expect("a string"));
        match (member("schema").map(|name| numbers[name]), member("frame"), member("indexes")) {
            (None, None, None) => set(record, self.bytes()),
            (Some(number), None, None) => set(record, framed(number, &self.bytes())),
            (Some(number), Some("header"), indexes) => {
                let id = [guid_header(number), from_hex(indexes.unwrap_or_default())].concat();
                set(record, self.bytes()).header(header, Some(&id[..]))
            }
            _ => panic!("frame is \"header\" and needs schema, indexes need frame: {:?}", self.0),
        }
    }

    /// Returns the bytes without a schema id.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        let string = |raw| serde_json::from_str::<String>(raw).expect("a string");
        let forms = self.0.iter().map(|(form, raw)| (form.as_str(), raw.get()));
        match forms
            .filter(|(form, _)| !["means", "schema", "frame", "indexes"].contains(form))
            .collect::<Vec<_>>()[..]
        {
            [("json", raw)] => raw.into(),
            [("text", raw)] => string(raw).into(),
            [("hex", raw)] => from_hex(&string(raw)),
            _ => panic!("one of json, text and hex: {:?}", self.0),
        }
    }
}

pub(crate) fn from_hex(digits: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).expect("two hex digits");
    (0..digits.len()).step_by(2).map(byte).collect()
}

/// Returns all cases, or those that [`ONLY`] selects.
pub(crate) fn chosen() -> Vec<Case> {
    let only = std::env::var(ONLY).unwrap_or_default();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/payloads");
    let paths = fs::read_dir(folder).expect("the cases").map(|entry| entry.expect("an entry").path());
    let cases: Vec<Case> = paths
        .filter(|path| path.extension().is_some_and(|extension| extension == "json"))
        .map(|path| read(&path))
        .filter(|case| only.split(',').any(|part| case.name.contains(part)))
        .collect();
    assert!(!cases.is_empty(), "no case, with {ONLY}={only}");
    cases
}

fn read(path: &Path) -> Case {
    let (text, file) = (fs::read_to_string(path).expect("a case"), path.display());
    let case: Case = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{file}: {error}"));
    assert!(path.ends_with(format!("{}.json", case.name)), "{file}: its name is {}", case.name);
    assert!(case.ddl.keys().all(|name| DATABASES.contains(&&**name)), "{file}: ddl is for {DATABASES:?}");
    assert!(
        !case.ddl.is_empty() && !case.records.is_empty() && !case.rows.is_empty(),
        "{file}: tries nothing"
    );
    case
}
