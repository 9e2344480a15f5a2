//! Fetches a schema from the AWS Glue Schema Registry, with the operation `GetSchemaVersion`.
//!
//! Errors complete the sentence "the schema registry ...". They quote only the type of Glue's error, because
//! its message can repeat a session token.

use std::sync::Arc;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use super::http::HttpClient;
use super::{FetchedSchema, Language, RegisteredSchema, SchemaId};
use crate::clients::credentials::aws::{AwsIdentity, AwsService};

/// Glue numbers the messages of a file differently from Confluent's serializers.
const NO_PROTOBUF: &str = "is a Protobuf schema in AWS Glue, from which oncesink reads only Avro and JSON. Let the producer use one of \
     those formats, or a registry with Confluent's API";

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SchemaVersion {
    schema_definition: String,
    data_format: String,
}

#[derive(Deserialize)]
struct ErrorResponse {
    #[serde(rename = "__type")]
    name: String,
}

/// Returns the schema version with this ID, or `None` if Glue does not have it.
pub(super) fn schema(
    http: &HttpClient,
    url: &str,
    identity: &AwsIdentity,
    id: SchemaId,
) -> Result<Option<FetchedSchema>, String> {
    let body = json!({ "SchemaVersionId": id.to_string() }).to_string();
    let host = url.split('/').nth(2).unwrap_or_default();
    let service = AwsService { host, region: &identity.region, name: "glue" };
    let headers = identity
        .credentials()
        .and_then(|credentials| {
            service.signed_headers("AWSGlue.GetSchemaVersion", &body, &credentials, Timestamp::now())
        })
        .map_err(|error| format!("cannot be asked: {}", error.why))?;

    let (status, answer) = http.post(url, &headers, &body)?;
    if status == 200
        && let Ok(version) = serde_json::from_slice(&answer)
    {
        return fetched(version).map(Some);
    }

    // The type may have a namespace before a number sign, and a URL after a colon.
    let name = serde_json::from_slice(&answer).map(|ErrorResponse { name }| name).unwrap_or_default();
    let name = name.split(':').next().and_then(|name| name.rsplit('#').next()).unwrap_or_default();
    match (status, name) {
        (400, "EntityNotFoundException") => Ok(None),
        (_, "AccessDeniedException") => {
            Err("denies access. Allow glue:GetSchemaVersion on the resource \"*\" for the AWS credentials"
                .to_owned())
        }
        (408 | 429 | 500.., _) | (_, "ThrottlingException") => {
            Err(format!("is not available (HTTP {status})"))
        }
        _ if !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric()) => Err(format!(
            "refuses the request ({name}). Check the AWS credentials, the region and this machine's clock"
        )),
        _ => Err(format!("answers with HTTP {status}, not as AWS Glue does. Check schema_registry.url")),
    }
}

fn fetched(version: SchemaVersion) -> Result<FetchedSchema, String> {
    let (language, refusal) = match &*version.data_format {
        "AVRO" => (Language::Avro, None),
        "JSON" => (Language::Json, None),
        "PROTOBUF" => (Language::Protobuf, Some(NO_PROTOBUF.to_owned())),
        _ => return Err("returns a schema in an unknown data format".to_owned()),
    };
    let schema = RegisteredSchema::new(language, version.schema_definition, Vec::new());
    Ok(FetchedSchema { schema: Arc::new(schema), rule: refusal })
}
