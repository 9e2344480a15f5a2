//! The JSON expressions of SQLite. Its connector merges objects with a function of its own.

use super::{FieldShape, JsonForms, StoredField};

pub(crate) const FORMS: JsonForms = JsonForms { json, value, without };

fn json(field: &StoredField<'_>) -> String {
    format!("({} -> {})", field.column, field.path_literal())
}

fn value(field: &StoredField<'_>, shape: FieldShape, _: &str) -> String {
    let json = json(field);
    let plain = format!("({} ->> {})", field.column, field.path_literal());
    match shape {
        FieldShape::Integer | FieldShape::Number | FieldShape::Boolean | FieldShape::Date => plain,
        FieldShape::LocalTimestamp => timestamp(&format!("{plain} || '+00:00'")),
        FieldShape::Instant => timestamp(&format!("replace({plain}, 'Z', '+00:00')")) + " || 'Z'",
        FieldShape::Text => format!("CASE typeof({plain}) WHEN 'text' THEN {plain} ELSE {json} END"),
        FieldShape::Json => json,
    }
}

/// Converts a timestamp that ends with an offset to UTC. The fraction is copied as text, because SQLite's
/// functions keep only milliseconds.
fn timestamp(text: &str) -> String {
    format!(
        "strftime('%Y-%m-%dT%H:%M:%S.', substr({text}, 1, 19) || substr({text}, -6)) \
         || substr(substr({text}, 21, max(length({text}) - 26, 0)) || '000000', 1, 6)"
    )
}

fn without(field: &StoredField<'_>) -> String {
    format!("json_remove({}, {})", field.column, field.path_literal())
}
