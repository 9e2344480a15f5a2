//! The `[schema_registry]` section.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Secret;
use super::section::{self, SectionReader};
use super::tree::{ConfigNode, Value};
use crate::clients::schemas::{RegistrySettings, Schemas};

const LOGIN: [&str; 3] = ["username", "password", "token"];
const GLUE: [&str; 2] = ["glue_region", "glue_role"];
const FILES: [&str; 3] = ["ca", "certificate", "key"];

pub(crate) fn read(mut section: SectionReader<'_>) -> Option<Schemas> {
    let settings = section
        .required("url", "\"http://localhost:8081\"", |node| RegistrySettings::new(section::text(node)?));
    let login = LOGIN.map(|key| section.optional(key, |node| section::secret(node).cloned()));
    let files = FILES.map(|key| section.optional(key, |node| section::non_empty(node).map(str::to_owned)));
    let headers = section.optional("headers", headers).unwrap_or_default();
    let wait = section.optional("unknown_schema_wait", |node| {
        section::duration(node, Duration::ZERO, RegistrySettings::WAIT_MAX)
    });
    let ignored = section.optional("ignore_rules", section::strings).unwrap_or_default();
    let [glue_region, glue_role] =
        GLUE.map(|key| section.optional(key, |node| section::non_empty(node).map(str::to_owned)));

    // An option that could not be read must not also be reported as missing.
    let is_flawed =
        LOGIN.iter().chain(&FILES).any(|key| section.problems.is_invalid(&format!("schema_registry.{key}")));
    let schemas = settings.filter(|_| !is_flawed).and_then(|mut settings| {
        [settings.username, settings.password, settings.token] = login;
        [settings.ca, settings.certificate, settings.key] = files;
        settings.headers = headers;
        settings.glue_region = glue_region.or(settings.glue_region);
        settings.glue_role = glue_role;
        settings.unknown_schema_wait = wait.unwrap_or(settings.unknown_schema_wait);
        settings.ignore_rules = ignored.into_iter().map(|(_, name)| name).collect();
        Schemas::registry(settings)
            .map_err(|why| section.problems.add(&section.at, format!("schema_registry: {why}")))
            .ok()
    });

    section.finish();
    schemas
}

fn headers(node: &ConfigNode) -> Result<BTreeMap<String, Secret>, String> {
    let Value::Table(table) = &node.value else {
        return Err(format!("expected a table of header names and values, found {}", node.value.kind()));
    };
    let header = |(name, value): (&String, &ConfigNode)| match section::secret(value) {
        Ok(secret) => Ok((name.clone(), secret.clone())),
        Err(why) => Err(format!("header {name:?}: {why}")),
    };
    table.iter().map(header).collect()
}
