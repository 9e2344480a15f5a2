//! `[schema_registry]`.

use super::section::{self, Section};
use crate::schemas::{RegistrySettings, Schemas};

const LOGIN: [&str; 3] = ["username", "password", "token"];
const FILES: [&str; 3] = ["ca", "certificate", "key"];

pub(crate) fn read(mut section: Section<'_>) -> Option<Schemas> {
    let settings = section
        .required("url", "\"http://localhost:8081\"", |node| RegistrySettings::new(section::text(node)?));
    let login = LOGIN.map(|key| section.optional(key, |node| section::secret(node).cloned()));
    let files = FILES.map(|key| section.optional(key, |node| section::filled(node).map(str::to_owned)));
    // A key that could not be read is not also missing.
    let is_flawed =
        LOGIN.iter().chain(&FILES).any(|key| section.problems.is_invalid(&format!("schema_registry.{key}")));
    let schemas = settings.filter(|_| !is_flawed).and_then(|mut settings| {
        [settings.username, settings.password, settings.token] = login;
        [settings.ca, settings.certificate, settings.key] = files;
        Schemas::registry(settings)
            .map_err(|why| section.problems.add(&section.at, format!("schema_registry: {why}")))
            .ok()
    });
    section.finish();
    schemas
}
