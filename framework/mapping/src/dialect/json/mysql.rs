//! The JSON expressions of MySQL and MariaDB.
//!
//! MySQL's JSON functions round numbers to doubles, and `JSON_MERGE_PATCH` drops nulls. A document is therefore
//! protected before such a function reads it: `1.5` becomes `"!1.5!"`, and `null` becomes `"!null!"`. A `!` in
//! the data becomes `-!-`, so that it is never next to a quote.

use super::{FieldShape, JsonForms, StoredField};
use crate::dialect::mysql::MYSQL_TEXT_FUNCTIONS;

pub(crate) const FORMS: JsonForms = JsonForms { json, value, without };

/// Returns the expression that merges a new object into a stored value. It contains `new` once.
pub fn merge(stored: &str, new: &str) -> String {
    let stored = protect(&format!("COALESCE({stored}, '{{}}')"));
    restore(&format!("JSON_MERGE_PATCH({stored}, {})", protect(new)))
}

fn protect(document: &str) -> String {
    // Afterwards, every quote delimits a string and every `!` is visible. The literals are hexadecimal, because
    // the meaning of a backslash depends on sql_mode.
    let mut text = (MYSQL_TEXT_FUNCTIONS.text)(document);
    for (from, to) in [(r"\\", r"\u005c"), (r#"\""#, r"\u0022"), (r"\u0021", "!"), ("!", "-!-")] {
        text = format!("REPLACE({text}, _utf8mb4 X'{}', _utf8mb4 X'{}')", hex::encode(from), hex::encode(to));
    }

    // Strings must match too, so that the digits in them are skipped. Their marks are removed again.
    let marked = format!(r#"CONCAT('"!', {}, '!"')"#, MYSQL_TEXT_FUNCTIONS.first_group);
    format!(r#"REPLACE(REGEXP_REPLACE({text}, '("[^"]*"|[-0-9][-+.0-9eE]*|null)', {marked}), '"!"', '"')"#)
}

fn restore(document: &str) -> String {
    format!(r#"REPLACE(REPLACE(REPLACE({document}, '"!', ''), '!"', ''), '-!-', '!')"#)
}

/// Calls a function with the document and the path, and returns its result as text.
fn call(function: &str, field: &StoredField<'_>, protects: bool) -> String {
    let path = field.path_literal();
    if protects {
        restore(&format!("{function}({}, {})", protect(field.column), path.replace('!', "-!-")))
    } else {
        format!("CONVERT({function}({}, {path}) USING utf8mb4)", field.column)
    }
}

fn json(field: &StoredField<'_>) -> String {
    call("JSON_EXTRACT", field, false)
}

fn value(field: &StoredField<'_>, shape: FieldShape, _: &str) -> String {
    let exact = call("JSON_EXTRACT", field, field.is_text);
    let time = format!("JSON_UNQUOTE({})", json(field));
    match shape {
        FieldShape::Integer | FieldShape::Number | FieldShape::Json => exact,
        FieldShape::Text => format!("JSON_UNQUOTE({exact})"),
        FieldShape::Boolean => format!("({} = 'true')", json(field)),
        FieldShape::Date | FieldShape::LocalTimestamp => time,
        FieldShape::Instant => {
            let time = format!("REPLACE({time}, 'Z', '+00:00')");
            format!(
                "SUBTIME(CAST(LEFT({time}, LENGTH({time}) - 6) AS datetime(6)), \
                 CAST(REPLACE(RIGHT({time}, 6), '+', '') AS time))"
            )
        }
    }
}

fn without(field: &StoredField<'_>) -> String {
    call("JSON_REMOVE", field, field.is_text)
}
