//! Warns about an entry of `exclude` that misses the field which it seems to mean.
//!
//! Any text can be the name of a field, so only records can show that an entry is mistaken.

use std::borrow::Cow;

use oncesink_engine::Diagnostic;
use oncesink_engine::internal::names;

use crate::config::FieldPath;
use crate::config::exclusions::{Exclusions, Root};
use crate::decode::json_merge::object;
use crate::map::mapping::Mapping;

/// The code of the findings about an entry that matches no sampled field.
pub(super) const UNMATCHED_EXCLUSION: &str = "unmatched_exclusion";

/// The number of levels of nesting that are searched.
const DEPTH_MAX: usize = 8;

/// Returns a warning for each entry that matches no field of these rows, but resembles one.
pub(super) fn warnings<'r>(mapping: &Mapping, rows: impl Iterator<Item = &'r str>) -> Vec<Diagnostic> {
    let section = &mapping.section;
    if section.excluded.is_empty() {
        return Vec::new();
    }

    let mut paths = Vec::new();
    rows.for_each(|row| add_paths(&[], row, &mut paths));
    paths.sort_unstable();
    paths.dedup();

    let is_named = |excluded: &Exclusions, path: &[String]| {
        excluded.at(Root::Row, &Vec::from_iter(path.iter().map(Cow::from))).is_excluded
    };
    let warning = |entry: &String| {
        let unprefixed = entry.strip_prefix("value.").or(entry.strip_prefix("row.")).unwrap_or(entry);
        // With `rows`, an entry may mean a field outside the row. `row.NAME` says that no deeper field is meant.
        let may_be_elsewhere =
            section.rows.is_none() && (!entry.starts_with("row.") || unprefixed.contains('.'));
        let last_name = unprefixed.rsplit('.').next().filter(|_| may_be_elsewhere).map(letters);
        let mut similar = paths.iter().filter(|path| {
            letters(&path.concat()) == letters(unprefixed)
                || path.last().map(|name| letters(name)) == last_name
        });
        if similar.clone().any(|path| is_named(&section.excluded, path)) {
            return None;
        }

        let meant = FieldPath::Row(similar.next()?.clone()).to_string();
        let text = format!(
            "exclude: {entry:?} matches no sampled field, but resembles one. To exclude that field, write {}",
            names::field(&meant)
        );
        Some(Diagnostic::warning(UNMATCHED_EXCLUSION, text).about(format!("exclude {entry}")))
    };
    section.excluded.entries.iter().filter_map(warning).collect()
}

fn add_paths(parent: &[String], raw: &str, paths: &mut Vec<Vec<String>>) {
    for (name, raw) in object(raw).filter(|_| parent.len() < DEPTH_MAX).unwrap_or_default() {
        let path = [parent, &[name.into_owned()]].concat();
        add_paths(&path, raw, paths);
        paths.push(path);
    }
}

/// Returns a name in lower case and without separators.
fn letters(name: &str) -> String {
    name.to_lowercase().replace(|next: char| !next.is_alphanumeric(), "")
}
