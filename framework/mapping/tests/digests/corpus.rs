//! Replays the inputs of the fuzz targets for records, into tables that have a column of every type.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use oncesink_engine::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink_mapping::plan::TableMappingSection;

use crate::transcript::{TestRecord, replay};
use crate::{Transcripts, digest, repository};

const TOPIC: &str = "shop.orders";

/// Returns the inputs of a target, each with the name of its case. Packed inputs are spread over 16 cases by
/// their content, so that a new input changes only one digest.
fn inputs(target: &str) -> Vec<(String, Vec<u8>)> {
    let folder = repository().join("tests/fuzz/corpus").join(target);
    let packed = std::fs::read_to_string(folder.with_extension("base64")).unwrap_or_default();
    let packed =
        packed.lines().map(|line| (format!("{:x}", digest(line) % 16), STANDARD.decode(line).unwrap()));
    let named = std::fs::read_dir(folder).unwrap().map(Result::unwrap);
    let named =
        named.map(|file| (file.file_name().into_string().unwrap(), std::fs::read(file.path()).unwrap()));
    named.chain(packed).map(|(name, input)| (format!("{target}-{name}"), input)).collect()
}

fn encode(section: &TableMappingSection, schemas: &Schemas, records: &[TestRecord], out: &mut String) {
    macro_rules! encode_with {
        ($($connector:ident),*) => {$(
            if let Ok(sink) = $connector::internal::of_every_type(section.clone(), TOPIC) {
                replay(TOPIC, schemas, records, |batch| Ok(sink.mappings().encode(batch)), out);
            }
        )*};
    }
    encode_with!(oncesink_postgres, oncesink_mysql, oncesink_sqlite);
}

/// Parses a line of the value, the key, and the names and values of headers, with tabs between them.
fn record(line: &[u8]) -> TestRecord {
    let fields: Vec<&[u8]> = line.split(|byte| *byte == b'\t').collect();
    let field = |nth: usize| fields.get(nth).filter(|field| !field.is_empty()).map(|field| field.to_vec());
    let headers = (2..fields.len()).step_by(2).map(|nth| (fields[nth].to_vec(), field(nth + 1)));
    TestRecord { value: field(0), key: field(1), headers: headers.collect() }
}

pub(crate) fn transcripts() -> Transcripts {
    let mut transcripts = Transcripts::new();
    for (name, input) in inputs("decoders") {
        let mut lines = input.split(|byte| *byte == b'\n');
        let Ok(section) = serde_json::from_slice(lines.next().unwrap()) else { continue };
        let records = Vec::from_iter(lines.map(record));
        encode(&section, &Schemas::default(), &records, transcripts.entry(name).or_default());
    }
    let section = serde_json::from_str(r#"{"unknown_fields": "ignore"}"#).unwrap();
    for (target, language) in
        [("avro", Language::Avro), ("protobuf", Language::Protobuf), ("json-schema", Language::Json)]
    {
        for (name, input) in inputs(target) {
            let mut lines = input.splitn(2, |byte| *byte == b'\n');
            let (Ok(schema), Some(value)) = (str::from_utf8(lines.next().unwrap()), lines.next()) else {
                continue;
            };
            let schemas =
                Schemas::fixed([(SchemaId::Number(1), RegisteredSchema::new(language, schema, Vec::new()))]);
            let records = [TestRecord::with_value([&[0, 0, 0, 0, 1], value].concat())];
            encode(&section, &schemas, &records, transcripts.entry(name).or_default());
        }
    }
    transcripts
}
