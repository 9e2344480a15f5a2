//! Sets options from environment variables. For example, `ONCESINK_SINKS__ORDERS__BATCH__ROWS=5000` sets
//! `sinks.orders.batch.rows`.
//!
//! Invariants: a value stays a string, so the password `00123` does not become a number. A variable overrides
//! the file.
//!
//! Only names that contain `__` set options. That excludes `ONCESINK_LOG`, and the `ONCESINK_SERVICE_HOST`
//! and `ONCESINK_PORT` that Kubernetes defines for a service of that name. `ONCESINK_TEST_...` is ignored
//! too.

use figment::Figment;
use figment::value::{Dict, Value};

use super::error::{ConfigProblems, Location};
use super::layers::{self, ConfigLayer};
use crate::util::environment::Environment;
use crate::util::secret::Secret;

const PREFIX: &str = "ONCESINK_";
const TESTS: &str = "ONCESINK_TEST_";
/// The maximum nesting depth of a variable. No option is this deep, and the limit prevents a stack overflow.
const DEPTH_MAX: usize = 32;

/// Returns the name, the path of the option, and the value of each variable that sets an option.
fn keys(environment: &Environment) -> impl Iterator<Item = (&str, &str, &str)> {
    environment.variables().filter_map(|(name, value)| {
        let path = name.strip_prefix(PREFIX)?;
        (!name.starts_with(TESTS) && path.contains("__")).then_some((name, path, value))
    })
}

/// Merges the variables over the file's options, each as a layer of its own.
pub(super) fn overlay(
    mut layers: Figment,
    environment: &Environment,
    problems: &mut ConfigProblems,
) -> Figment {
    for (name, path, value) in keys(environment) {
        let segments: Vec<String> = path.split("__").map(str::to_ascii_lowercase).collect();
        let root = layers::keys(&layers);
        let path = if segments.iter().any(String::is_empty) {
            Err("the name has an empty part between \"__\" and \"__\"".to_owned())
        } else if segments.len() > DEPTH_MAX {
            Err(format!("no option is nested more than {DEPTH_MAX} sections deep"))
        } else {
            as_written(&root, with_topic(&root, segments, environment))
        };
        match path {
            Ok(path) => {
                layers = layers.merge(ConfigLayer { name: name.to_owned(), keys: nested(&path, value) })
            }
            Err(message) => problems.add(&Location::variable(name), message),
        }
    }
    layers
}

/// Nests a value in the sections of its path.
fn nested(path: &[String], value: &str) -> Dict {
    let Some((first, rest)) = path.split_first() else { return Dict::new() };
    let value = if rest.is_empty() { Value::from(value) } else { Value::from(nested(rest, value)) };
    [(first.clone(), value)].into()
}

/// Resolves the topic in a variable's path, because most shells allow no dot or dash in a name. For example,
/// `sinks.shop.tables.shop_orders` refers to the topic `shop.orders`. The file's `tables` sections are
/// searched first, and then its `topics`.
fn with_topic(root: &Dict, mut segments: Vec<String>, environment: &Environment) -> Vec<String> {
    let inner = |keys: &Dict, key: &str| keys.get(key).and_then(Value::as_dict).cloned();
    let [sinks, sink, tables, topic, ..] = segments.as_mut_slice() else { return segments };
    if (sinks.as_str(), tables.as_str()) != ("sinks", "tables") {
        return segments;
    }
    let Some(section) = inner(root, "sinks").and_then(|sinks| inner(&sinks, sink)) else { return segments };
    let sections = inner(&section, "tables").unwrap_or_default().into_keys();
    let named = section.get("topics").and_then(Value::as_array).unwrap_or_default().iter();
    let named = named.filter_map(|item| Secret::resolve(item.as_str()?, environment).ok());
    let plain = |name: &str| -> String {
        name.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' }).collect()
    };
    let wanted = plain(topic);
    let found = sections.chain(named.map(|name| name.expose().to_owned())).find(|name| plain(name) == wanted);
    if let Some(found) = found {
        *topic = found;
    }
    segments
}

/// Adopts the file's spelling for each part of a path that differs only by case, because variable names are
/// usually upper case.
fn as_written(root: &Dict, mut segments: Vec<String>) -> Result<Vec<String>, String> {
    let mut section = Some(root);
    for nth in 0..segments.len() {
        let Some(keys) = section else { break };
        let found = keys.iter().find(|(key, _)| key.eq_ignore_ascii_case(&segments[nth]));
        let Some((key, value)) = found else { break };
        segments[nth].clone_from(key);
        section = value.as_dict();
        if section.is_none() && nth + 1 < segments.len() {
            let (path, rest) = segments.split_at(nth + 1);
            return Err(format!(
                "{} is not a section, so it has no option {:?}",
                path.join("."),
                rest.join("__")
            ));
        }
    }
    Ok(segments)
}
