//! Gives a row exactly the fields that its schema declares, as Kafka Connect's converters do.
//!
//! This applies to a mapping with `convert_like`. An omitted field becomes null, and an undeclared field is
//! dropped. With `schema_defaults`, a null then becomes the default of its field.

use std::collections::HashMap;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;

use crate::config::TableMappingSection;
use crate::decode::document::JsonNode;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::object::Object;
use crate::decode::schema::Schema;

/// Returns whether [`complete`] may change a row. Most rows need no change.
pub(crate) fn is_incomplete(row: &Object<'_>, schema: &Schema, section: &TableMappingSection) -> bool {
    let Some(declared) = schema.fields() else { return false };
    let has_default = |name: &str| schema.absent_field(name).is_some_and(|field| field.default.is_some());
    declared.len() != row.values.len()
        || row.list.schemas.iter().any(Option::is_none)
        || row.names().iter().zip(&row.values).any(|(name, value)| {
            (section.schema_defaults && value.is_null() && has_default(name))
                || (section.flatten.is_some() && value.is_object())
        })
}

/// Returns the JSON of a row with its declared fields.
pub(crate) fn complete(row: JsonNode<'_>, section: &TableMappingSection) -> Result<String, RecordError> {
    let declared = row.schema.and_then(Schema::fields).filter(|_| row.raw.starts_with('{'));
    let Some((schema, declared)) = row.schema.zip(declared) else { return Ok(row.raw.to_owned()) };

    let members = HashMap::<_, _>::from_iter(json::members(row.raw)?);
    let mut fields = Vec::with_capacity(declared.len());
    for (name, of) in declared {
        let absent = schema.absent_field(name);
        let default = absent.and_then(|field| field.default.as_deref()).filter(|_| section.schema_defaults);
        let raw = match (members.get(name.as_str()).copied(), default) {
            (None | Some("null"), Some(raw)) | (Some(raw), _) => raw,
            (None, None) if absent.is_some_and(|field| field.is_required) => {
                let message = format!(
                    "field {} is missing, and the record's schema does not make it optional",
                    names::field(name)
                );
                return Err(RecordError::new(Reason::Rejected, message));
            }
            (None, None) => "null",
        };

        // Only a flattened object has fields that fill columns.
        let value = complete(JsonNode { raw, schema: section.flatten.as_ref().map(|_| &**of) }, section)?;
        fields.push(format!("{}:{value}", json::string(name)));
    }
    Ok(format!("{{{}}}", fields.join(",")))
}
