//! Warns about an entry of `exclude` that misses the field which it seems to mean.
//!
//! Any text can be the name of a field, so only records can show that an entry is mistaken.

use oncesink_engine::internal::names;

use crate::decode::json_merge::object;
use crate::map::mapping::Mapping;
use crate::map::messages::NamedWarning;
use crate::table::column::Table;

/// The number of levels of nesting that are searched.
const DEPTH_MAX: usize = 8;

/// Returns a named warning for each entry that matches no field of these rows, but resembles a field or a path.
pub(super) fn warnings<'r, T: Table>(
    mapping: &Mapping<T>,
    rows: impl Iterator<Item = &'r str>,
) -> Vec<NamedWarning> {
    let section = &mapping.section;
    if section.excluded.is_empty() {
        return Vec::new();
    }

    let mut paths = Vec::new();
    rows.for_each(|row| add_paths(&[], row, &mut paths));
    paths.sort_unstable();
    paths.dedup();

    let name_of = |path: &[String]| match path {
        [name] => Some(name.clone()),
        _ => Some(path.join(section.flatten.as_ref()?)),
    };
    let is_excluded = |path: &[String]| name_of(path).is_some_and(|name| section.excluded.contains(&name));
    let warning = |entry: &String| {
        if paths.is_empty() || paths.iter().any(|path| name_of(path).as_ref() == Some(entry)) {
            return None;
        }

        let unprefixed = entry.strip_prefix("value.").unwrap_or(entry);
        let spelled = Vec::from_iter(unprefixed.split('.').map(str::to_owned));
        let similar = paths.iter().find(|path| letters(&path.concat()) == letters(unprefixed));
        let meant = similar.or(entry.contains('.').then_some(&spelled)).filter(|path| !is_excluded(path))?;
        let fix = match name_of(meant) {
            Some(name) => format!("write {}", names::field(&name)),
            None => format!("set flatten = \"_\" and write {}", names::field(&meant.join("_"))),
        };
        let text = format!(
            "exclude: {entry:?} matches no sampled field, because an entry is an exact name and not a field path. \
             To exclude {}, {fix}",
            names::kept(&meant.join("."))
        );
        Some(NamedWarning { name: format!("exclude {entry}"), text })
    };
    section.excluded.iter().filter_map(warning).collect()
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
