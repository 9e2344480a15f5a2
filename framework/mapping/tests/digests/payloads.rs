//! Replays the cases of `tests/payloads`, as they are and with random changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::mutate::Random;
use crate::transcript::{CONNECTORS, TestRecord, TestSink};
use crate::{Transcripts, repository, rounds};

#[derive(Deserialize)]
struct PayloadCase {
    name: String,
    ddl: BTreeMap<String, Vec<String>>,
    keys: Value,
    #[serde(default)]
    schemas: Vec<Value>,
    records: Vec<PayloadRecord>,
}

#[derive(Deserialize)]
struct PayloadRecord {
    topic: String,
    key: Option<PayloadBytes>,
    value: Option<PayloadBytes>,
    #[serde(default)]
    headers: Vec<(String, Option<String>)>,
}

#[derive(Deserialize)]
struct PayloadBytes {
    json: Option<Box<RawValue>>,
    text: Option<String>,
    hex: Option<String>,
    schema: Option<String>,
    frame: Option<String>,
    indexes: Option<String>,
}

impl PayloadCase {
    /// Numbers the schemas from 1, in their order.
    fn registry(&self) -> Schemas {
        let mut registered: Vec<Arc<RegisteredSchema>> = Vec::new();
        for schema in &self.schemas {
            let (language, text) = match (schema["type"].as_str().unwrap(), &schema["schema"]) {
                ("PROTOBUF", Value::Array(lines)) => {
                    (Language::Protobuf, Vec::from_iter(lines.iter().filter_map(Value::as_str)).join("\n"))
                }
                ("JSON", text) => (Language::Json, text.to_string()),
                (_, text) => (Language::Avro, text.to_string()),
            };
            let references = schema["references"].as_array().into_iter().flatten().map(|reference| {
                let nth = self.schemas.iter().position(|other| other["subject"] == reference["subject"]);
                (reference["name"].as_str().unwrap().to_owned(), Arc::clone(&registered[nth.unwrap()]))
            });
            registered.push(Arc::new(RegisteredSchema::new(language, text, references.collect())));
        }
        if registered.is_empty() {
            Schemas::default()
        } else {
            Schemas::fixed((1..).map(SchemaId::Number).zip(registered))
        }
    }

    fn record(&self, record: &PayloadRecord) -> TestRecord {
        let headers = record.headers.iter().cloned();
        let mut headers = Vec::from_iter(headers.map(|(name, value)| (name.into(), value.map(Into::into))));
        let [key, value] =
            [(&record.key, "__key_schema_id"), (&record.value, "__value_schema_id")].map(|(part, header)| {
                let part = part.as_ref()?;
                let text = part.json.as_ref().map(|json| json.get()).or(part.text.as_deref());
                let unhex = |digits: &Option<String>| hex::decode(digits.as_deref().unwrap_or("")).unwrap();
                let bytes = text.map_or_else(|| unhex(&part.hex), |text| text.into());
                let Some(name) = &part.schema else { return Some(bytes) };
                let nth = self.schemas.iter().position(|schema| schema["name"] == *name).unwrap();
                let id = vec![0, 0, 0, 0, nth as u8 + 1];
                if part.frame.is_none() {
                    return Some([id, bytes].concat());
                }
                headers.push((header.into(), Some([id, unhex(&part.indexes)].concat())));
                Some(bytes)
            });
        TestRecord { key, value, headers }
    }

    fn transcript(&self) -> String {
        let (mut out, mut random, schemas) = (String::new(), Random::from_name(&self.name), self.registry());
        let mut topics: BTreeMap<&str, Vec<TestRecord>> = BTreeMap::new();
        for record in &self.records {
            topics.entry(&record.topic).or_default().push(self.record(record));
        }
        for (dialect, connector) in CONNECTORS {
            let Some(ddl) = self.ddl.get(dialect) else { continue };
            let keys = self.keys.get(dialect).unwrap_or(&self.keys);
            let option = |name: &str| keys.get(name).cloned().unwrap_or(json!({}));
            let options = json!({"table": option("table"), "tables": option("tables")});
            for (topic, records) in &topics {
                let sink = TestSink::new(connector, &options, &ddl.join(";\n"), topic, &schemas);
                sink.encode(records, &mut out);
                sink.inspect(records, &mut out);
                for _ in 0..rounds() {
                    let mutated = Vec::from_iter((0..25).map(|_| {
                        let original = random.pick(records);
                        random.mutated(original)
                    }));
                    sink.encode(&mutated, &mut out);
                    sink.inspect(&mutated[..5], &mut out);
                }
            }
        }
        out
    }
}

pub(crate) fn transcripts() -> Transcripts {
    let files =
        std::fs::read_dir(repository().join("tests/payloads")).unwrap().map(|entry| entry.unwrap().path());
    files
        .filter(|path| path.extension().is_some_and(|extension| extension == "json"))
        .map(|path| serde_json::from_slice::<PayloadCase>(&std::fs::read(path).unwrap()).unwrap())
        .map(|case| (case.name.clone(), case.transcript()))
        .collect()
}
