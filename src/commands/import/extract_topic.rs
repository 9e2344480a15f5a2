//! Converts Confluent's and Aiven's transform `ExtractTopic`, which renames each record's topic after one of
//! its fields.

use super::transforms::{SOFT, TransformChain, TransformEquivalent, TransformOptions, path};

pub(super) const CONFLUENT: &str = "io.confluent.connect.transforms.ExtractTopic$";
pub(super) const AIVEN: &str = "io.aiven.kafka.connect.transforms.ExtractTopic$";

/// The refusal of a transform that follows `ExtractTopic`.
pub(super) const RENAMED_AGAIN: &str = "the topic cannot be renamed again after ExtractTopic. Remove this \
    transform, and put the fixed text of the names into table.name.format";

impl TransformChain {
    /// Follows a transform whose class begins with [`CONFLUENT`] or [`AIVEN`].
    pub(super) fn extract_topic(
        &mut self,
        class: &str,
        options: &mut TransformOptions<'_>,
    ) -> TransformEquivalent {
        if self.topic_field.is_some() {
            return Err(RENAMED_AGAIN.to_owned());
        }
        if options.one_of("skip.missing.or.null", &["true", "false"]) == Some("true") {
            return Err(
                "skip.missing.or.null = true is not supported, because a record without the field names \
                no table. Set it to false. After the import, give such records a table mapping of their own, \
                with when"
                    .to_owned(),
            );
        }

        let names = if class.starts_with(AIVEN) { aiven_names(options) } else { confluent_names(options)? };
        if names.iter().any(|name| name.is_empty() || name.contains(['"', '|', '}'])) {
            return Err("the name of its field cannot be part of a placeholder in table".to_owned());
        }

        self.topic_field = Some(match (class.rsplit('$').next(), names.as_slice()) {
            (Some("Value"), _) => self.path_in_value(&names)?,
            (Some("Key"), _) if self.value_key.is_empty() && self.key_wrapper.is_none() => {
                self.key_field.iter().chain(&names).fold("key".to_owned(), |within, name| path(&within, name))
            }
            (Some("Header"), [name]) if class.starts_with(CONFLUENT) && !self.changes_headers => {
                format!("header.{name}")
            }
            _ => return Err(CHANGED.to_owned()),
        });

        // The earlier names of the topic no longer matter.
        self.routers.clear();
        Ok("a placeholder in table")
    }

    /// Returns where the original record has a field of the transformed value.
    fn path_in_value(&self, names: &[String]) -> Result<String, String> {
        let row = self.rows.as_deref().unwrap_or(if self.unwraps { "value.after" } else { "value" });
        let Some((first, below)) = names.split_first() else { return Ok(row.to_owned()) };
        if self.flatten.is_some() || !self.has(first) {
            return Err(CHANGED.to_owned());
        }

        let field = match self.columns.get(first).filter(|column| !column.is_empty()) {
            None => path(row, first),
            Some(column) => {
                let from = column.get("from").filter(|_| column.len() == 1 && !column.contains_key(SOFT));
                match from.and_then(toml::Value::as_str).and_then(|from| from.split_once('.')) {
                    Some(("row", field)) => format!("{row}.{field}"),
                    Some(("value", field)) => format!("value.{field}"),
                    _ => return Err(CHANGED.to_owned()),
                }
            }
        };
        Ok(below.iter().fold(field, |within, name| path(&within, name)))
    }
}

const CHANGED: &str = "it must read a field or a header of the original record, which no earlier transform has \
    computed or changed";

/// Returns the names along the path to the field. For Aiven, a dot is part of the one name.
fn aiven_names(options: &mut TransformOptions<'_>) -> Vec<String> {
    Vec::from_iter(options.get("field.name").filter(|field| !field.is_empty()))
}

/// Does the same for Confluent, where only a JSON path such as `$["a"]["b"]` or `$.a.b` has several names.
fn confluent_names(options: &mut TransformOptions<'_>) -> Result<Vec<String>, String> {
    let is_json_path = options.one_of("field.format", &["PLAIN", "JSON_PATH"]) == Some("JSON_PATH");
    let field = options.get("field").filter(|field| !field.is_empty());
    let Some(json_path) = field.as_deref().filter(|_| is_json_path) else { return Ok(Vec::from_iter(field)) };

    let unsupported = || "its JSON path must only name nested fields, as in $[\"a\"][\"b\"]".to_owned();
    let (mut names, mut rest) = (Vec::new(), json_path.strip_prefix('$').ok_or_else(unsupported)?);
    while !rest.is_empty() {
        let in_brackets = |open, close| rest.strip_prefix(open)?.split_once(close);
        let after_dot = || {
            let rest = rest.strip_prefix('.')?;
            Some(rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len())))
                .filter(|(name, _)| !name.contains('*'))
        };

        let (name, after) = in_brackets("[\"", "\"]")
            .or(in_brackets("['", "']"))
            .or_else(after_dot)
            .ok_or_else(unsupported)?;
        names.push(name.to_owned());
        rest = after;
    }
    Ok(names)
}
