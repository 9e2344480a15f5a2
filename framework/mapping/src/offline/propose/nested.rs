//! Chooses the nested objects whose fields get columns of their own through the option `flatten`.
//!
//! Invariant: each such field has a valid name that no other field has. Any other object stays one JSON column.

use std::collections::HashMap;

use super::names::NameAllocator;
use super::sample::{SampledField, fields};
use crate::config::naming::{FieldNaming, lower_case};
use crate::ddl::columns::is_worth_flattening;
use crate::decode::schema::Encoding;
use crate::dialect::SqlDialect;

pub(super) const SEPARATOR: &str = "_";

/// Replaces the suitable objects among the top-level fields with their own fields.
pub(super) fn flattened<'b>(
    top: &[SampledField<'b>],
    naming: FieldNaming,
    dialect: &SqlDialect,
) -> Vec<SampledField<'b>> {
    let name = |field: &SampledField<'_>| lower_case(&naming.column_name(&field.path.join(SEPARATOR)));
    let mut current = top.to_vec();
    // The names of opened objects count too, because a column of that name would take the whole object.
    let mut uses = HashMap::<String, usize>::new();
    top.iter().for_each(|field| *uses.entry(name(field)).or_default() += 1);

    let mut position = 0;
    while let Some(field) = current.get(position) {
        let inner = inner_fields(field);
        let mut valid = NameAllocator::for_columns(dialect);
        let is_free = |name: String| !uses.contains_key(&name) && valid.reserve(&name);
        if is_worth_flattening(field.path.len(), inner.len())
            && uses.get(&name(field)) == Some(&1)
            && inner.iter().map(name).all(is_free)
        {
            uses.extend(inner.iter().map(|field| (name(field), 1)));
            current.splice(position..=position, inner);
        } else {
            position += 1;
        }
    }
    current
}

/// Returns whether the joined name of a field looks like that of a field in an object which does not contain
/// it, as `user_agent` does beside an object `user`. Its column needs a field path, or a null `user` would
/// clear it.
pub(super) fn resembles_nested(
    field: &SampledField<'_>,
    all: &[SampledField<'_>],
    naming: FieldNaming,
) -> bool {
    let name = |path: &[String]| lower_case(&naming.column_name(&path.join(SEPARATOR)));
    let own = name(&field.path);

    let mut objects = all.iter().flat_map(|other| (1..other.path.len()).map(|length| &other.path[..length]));
    objects.any(|object| !field.path.starts_with(object) && own.starts_with(&(name(object) + SEPARATOR)))
}

/// Returns the fields of a field that is always an object, and not a map.
pub(super) fn inner_fields<'b>(field: &SampledField<'b>) -> Vec<SampledField<'b>> {
    let is_struct = field.present().all(|node| {
        node.raw.starts_with('{')
            && node.schema.is_none_or(|schema| matches!(schema.encoding, Encoding::Struct(_)))
    });
    let mut inner = if is_struct { fields(&field.values) } else { Vec::new() };
    inner.iter_mut().for_each(|inner| inner.path = [&field.path[..], &inner.path].concat());
    inner
}
