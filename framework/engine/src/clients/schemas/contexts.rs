//! Contexts are the namespaces of a registry, each with schema ids of its own. A subject outside of the
//! default context begins with the context's name, as in `:.eu:orders-value`.
//!
//! Invariant: a reference that names no context belongs to the context of the schema that contains it.

use serde::Deserialize;

use super::http::{HttpClient, escaped};
use super::{SchemaId, SchemaKey};

#[derive(Deserialize)]
struct SubjectVersion {
    subject: String,
}

#[derive(Deserialize)]
struct ContextSchemaId {
    context: String,
    id: u32,
}

impl ContextSchemaId {
    fn prefix(&self) -> String {
        if self.context == "." { String::new() } else { format!(":{}:", self.context) }
    }
}

/// Returns the context of a subject with its colons, such as `:.eu:`, or an empty string if it names none.
pub(super) fn prefix(subject: &str) -> &str {
    let name = subject.strip_prefix(":.").and_then(|rest| rest.find(':'));
    name.map_or("", |length| &subject[..length + 3])
}

/// Returns the prefix of the context that a schema was found in, for answers that do not name their subject.
/// A registry that does not support these requests has no contexts.
pub(super) fn find(http: &HttpClient, url: &str, lookup: &SchemaKey) -> Result<String, String> {
    let subject = lookup.subject.as_deref().unwrap_or_default();
    let guid = match lookup.id {
        SchemaId::Number(number) => {
            let subjects = subjects(http, url, number, subject)?;
            return Ok(subjects.first().map_or("", |first| prefix(first)).to_owned());
        }
        SchemaId::Guid(guid) => guid,
    };
    let ids: Vec<ContextSchemaId> =
        http.get_if_supported(url, &format!("/schemas/guids/{guid}/ids"))?.unwrap_or_default();
    // The same text has the same GUID in every context, even if its references mean different schemas there.
    if ids.len() > 1 {
        for id in &ids {
            let prefix = id.prefix();
            if subjects(http, url, id.id, &prefix)?.contains(&format!("{prefix}{subject}")) {
                return Ok(prefix);
            }
        }
    }
    Ok(ids.first().map(ContextSchemaId::prefix).unwrap_or_default())
}

/// Returns the subjects that have the schema of this number, in the context that `scope` leads to.
fn subjects(http: &HttpClient, url: &str, number: u32, scope: &str) -> Result<Vec<String>, String> {
    let scope = if scope.is_empty() { String::new() } else { format!("&subject={}", escaped(scope)) };
    let path = format!("/schemas/ids/{number}/versions?deleted=true{scope}");
    let versions: Vec<SubjectVersion> = http.get_if_supported(url, &path)?.unwrap_or_default();
    Ok(versions.into_iter().map(|version| version.subject).collect())
}
