//! Validates a value against the JSON Schema of the Helm chart, so that the tests need no Helm.
//!
//! Only the keywords that the chart uses are implemented. Any other keyword fails the test, because it could
//! reject a released value.

use regex::Regex;
use serde_json::Value;

/// Describes each place where the value violates the schema.
pub(super) fn violations(schema: &Value, value: &Value) -> Vec<String> {
    let mut validator = Validator { root: schema, violations: Vec::new() };
    validator.check(schema, value, "");
    validator.violations
}

struct Validator<'s> {
    root: &'s Value,
    violations: Vec<String>,
}

impl Validator<'_> {
    fn check(&mut self, schema: &Value, value: &Value, path: &str) {
        let Some(keywords) = schema.as_object() else {
            if *schema == false {
                self.violations.push(format!("{path} is not allowed"));
            }
            return;
        };

        for (keyword, argument) in keywords {
            if !satisfies(value, keyword, argument) {
                self.violations.push(format!("{path}: {value} violates {keyword} {argument}"));
            }
        }

        if let Some(reference) = schema["$ref"].as_str() {
            let root = self.root;
            let definition = root.pointer(reference.trim_start_matches('#')).expect("a definition");
            self.check(definition, value, path);
        }

        for (index, item) in value.as_array().into_iter().flatten().enumerate() {
            self.check(&schema["items"], item, &format!("{path}/{index}"));
        }

        for (name, member) in value.as_object().into_iter().flatten() {
            let path = format!("{path}/{name}");
            let member_schema = schema["properties"].get(name).unwrap_or(&schema["additionalProperties"]);
            self.check(&schema["propertyNames"], &Value::from(name.as_str()), &path);
            self.check(member_schema, member, &path);
        }
    }
}

/// Applies a keyword that constrains the value itself. The caller follows those that contain schemas.
fn satisfies(value: &Value, keyword: &str, argument: &Value) -> bool {
    match (keyword, value) {
        ("type", _) => names(argument).any(|name| has_type(value, name)),
        ("minimum", Value::Number(number)) => number.as_f64() >= argument.as_f64(),
        ("pattern", Value::String(text)) => {
            Regex::new(argument.as_str().expect("a pattern")).expect("a valid pattern").is_match(text)
        }
        ("required", Value::Object(members)) => names(argument).all(|name| members.contains_key(name)),
        ("uniqueItems", Value::Array(items)) => {
            *argument == false || items.iter().enumerate().all(|(index, item)| !items[..index].contains(item))
        }
        ("minimum" | "pattern" | "required" | "uniqueItems", _) => true,
        ("$ref" | "additionalProperties" | "items" | "properties" | "propertyNames", _) => true,
        ("$schema" | "definitions" | "description" | "title", _) => true,
        _ => panic!("the keyword {keyword} is not implemented in {}", file!()),
    }
}

/// Reads an argument that is one name or a list of names.
fn names(argument: &Value) -> impl Iterator<Item = &str> {
    let list = argument.as_array().map_or(std::slice::from_ref(argument), Vec::as_slice);
    list.iter().map(|name| name.as_str().expect("a name"))
}

fn has_type(value: &Value, name: &str) -> bool {
    match value {
        Value::Null => name == "null",
        Value::Bool(_) => name == "boolean",
        Value::Number(number) => name == "number" || (name == "integer" && !number.is_f64()),
        Value::String(_) => name == "string",
        Value::Array(_) => name == "array",
        Value::Object(_) => name == "object",
    }
}
