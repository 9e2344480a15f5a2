//! The data contract rules of a schema. Confluent's deserializers run them, for example to decrypt fields.
//!
//! Invariant: we run no rule, so a record whose schema needs one for reading is refused, unless the
//! configuration ignores that rule by name.

use serde::Deserialize;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RuleSet {
    /// The rules that apply to the whole payload.
    encoding_rules: Option<Vec<Rule>>,
    /// The rules that apply to the decoded record. Migration rules are left out, because they only run for a
    /// reader that asks for another version than the record's own.
    domain_rules: Option<Vec<Rule>>,
    enable_at: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Rule {
    name: String,
    #[serde(rename = "type")]
    executor: Option<String>,
    kind: Option<String>,
    mode: Option<String>,
    disabled: Option<bool>,
}

impl RuleSet {
    /// Returns the first rule that changes a record when it is read, other than those named in `ignored`.
    pub(super) fn needed(&self, ignored: &[String]) -> Option<Rule> {
        if self.enable_at.as_deref() == Some("NONE") {
            return None;
        }
        let mut rules = self.encoding_rules.iter().chain(&self.domain_rules).flatten();
        rules.find(|rule| rule.transforms_on_read() && !ignored.contains(&rule.name)).cloned()
    }
}

impl Rule {
    /// Returns whether the rule changes a record when it is read. The registry's defaults are the kind
    /// `TRANSFORM` and the mode `WRITEREAD`.
    fn transforms_on_read(&self) -> bool {
        self.disabled != Some(true)
            && self.kind.as_deref() != Some("CONDITION")
            && self.mode.as_deref() != Some("WRITE")
    }

    /// Explains why records with this rule are rejected. The text completes the sentence "schema 7 ...".
    pub(super) fn refusal(&self, ignored: &[String]) -> String {
        let (name, executor) = (&self.name, self.executor.as_deref().unwrap_or("no type"));
        let entries = Vec::from_iter(ignored.iter().chain([name]));
        format!(
            "has the rule {name:?} ({}), which changes records when they are read. oncesink does not run rules \
             and cannot decrypt fields. To store the fields as they are in Kafka, set ignore_rules = {entries:?} \
             in [schema_registry]",
            executor.escape_debug()
        )
    }
}
