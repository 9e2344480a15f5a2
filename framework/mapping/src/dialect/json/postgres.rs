//! The JSON expressions of Postgres.

use super::{FieldShape, JsonForms, StoredField, literal};

pub(crate) const FORMS: JsonForms = JsonForms { json, value, without };

/// Returns the `jsonb` expression that merges a new object into a stored value.
///
/// The operator `||` merges only one level. The query therefore keeps a list of the paths at which both sides
/// have an object, each with the two objects, and merges one of them in each step. The document is wrapped in an
/// array, because `jsonb_set` cannot replace the root. `LIMIT 1` keeps the planner's estimate low.
pub fn merge(stored: &str, new: &str) -> String {
    let (path, earlier, later) = ("(m.todo->0->>0)::text[]", "(m.todo->0->1)", "(m.todo->0->2)");
    format!(
        "CASE WHEN jsonb_typeof({stored}::jsonb) IS DISTINCT FROM 'object' THEN ({new})::jsonb ELSE (\
         WITH RECURSIVE m (document, todo) AS (\
         SELECT '[0]'::jsonb, jsonb_build_array(jsonb_build_array('{{0}}', {stored}::jsonb, ({new})::jsonb)) \
         UNION ALL (SELECT jsonb_set(m.document, {path}, {earlier} || {later}), (m.todo - 0) || (\
         SELECT COALESCE(jsonb_agg(jsonb_build_array(({path} || e.key)::text, {earlier}->e.key, e.value)), '[]') \
         FROM jsonb_each({later}) AS e \
         WHERE jsonb_typeof(e.value) = 'object' AND jsonb_typeof({earlier}->e.key) = 'object') \
         FROM m WHERE m.todo <> '[]' LIMIT 1)) \
         SELECT m.document->0 FROM m WHERE m.todo = '[]') END"
    )
}

fn names(field: &StoredField<'_>, separator: &str) -> String {
    Vec::from_iter(field.path.iter().map(|name| literal(name))).join(separator)
}

fn json(field: &StoredField<'_>) -> String {
    format!("{}::jsonb->{}", field.column, names(field, "->"))
}

fn value(field: &StoredField<'_>, shape: FieldShape, type_name: &str) -> String {
    let text = format!("{} #>> '{{}}'", json(field));
    match shape {
        FieldShape::Json => json(field),
        // A cast would cut a text that is too long.
        FieldShape::Text => text,
        _ => format!("CAST({text} AS {type_name})"),
    }
}

fn without(field: &StoredField<'_>) -> String {
    format!("{}::jsonb #- ARRAY[{}]", field.column, names(field, ", "))
}
