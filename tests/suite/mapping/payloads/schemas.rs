//! Registers the schemas of a case. The registry is started only if a case needs it.

use std::collections::BTreeMap;

use oncesink_test_support::registry::{Registry, RegistryProxy};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::case::Case;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Schema {
    name: String,
    subject: String,
    #[serde(rename = "type")]
    language: String,
    /// This is not parsed, because the order of a JSON Schema's properties determines that of the columns.
    schema: Box<RawValue>,
    #[serde(default)]
    references: Vec<Value>,
}

/// The registry's id for each schema name in a case.
pub(super) type Numbers<'c> = BTreeMap<&'c str, u32>;

/// Registers the schemas under subjects that are unique to the case. Repeating this changes nothing.
pub(super) async fn register(case: &Case) -> Numbers<'_> {
    let own = |subject: &str| format!("{}-{subject}", case.name);
    let mut numbers = Numbers::new();
    for Schema { name, subject, language, schema, references } in &case.schemas {
        let text = match language.as_str() {
            "PROTOBUF" => serde_json::from_str::<Vec<String>>(schema.get()).expect("lines").join("\n"),
            _ => schema.get().to_owned(),
        };
        let mut references = references.clone();
        for reference in &mut references {
            reference["subject"] = own(reference["subject"].as_str().expect("a subject")).into();
        }
        numbers.insert(
            name,
            Registry::shared().await.register(&own(subject), language, &text, &references).await,
        );
    }
    numbers
}

/// Returns the section `[schema_registry]` if one of these cases needs it.
pub(super) async fn section(cases: &[&Case]) -> String {
    if cases.iter().all(|case| case.schemas.is_empty()) {
        return String::new();
    }
    format!(
        "[schema_registry]\nurl = {:?}\nunknown_schema_wait = \"2 s\"\n",
        RegistryProxy::in_front_of(Registry::shared().await).url()
    )
}
