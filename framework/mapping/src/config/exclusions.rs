//! The option `exclude`, whose entries are the literal names, the flattened names or the paths of fields.

use std::borrow::Cow;

use oncesink_engine::internal::path::{Path, element_index};

use super::FieldPath;
use super::naming::FieldNaming;
use super::quoting::extended_list;

/// The fields of a change event of Debezium. Any other field of such a value belongs to a flattened row.
const EVENT_FIELDS: [&str; 8] = ["before", "after", "source", "op", "transaction", "ts_ms", "ts_us", "ts_ns"];

/// The entry that stands for every field of the value outside `rows`.
pub(crate) const AROUND_ROWS: &str = "value.*";

/// The fields in which Maxwell and Canal send the rows of an event, and the earlier values of those rows.
const NEW_ROWS: &str = "data";
const OLD_ROWS: &str = "old";

/// Where a path begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Root {
    Row,
    Value,
}

impl Root {
    pub(crate) fn field_path(self, path: Vec<String>) -> FieldPath {
        match self {
            Self::Row => FieldPath::Row(path),
            Self::Value => FieldPath::Record(Path::Value(path)),
        }
    }
}

/// How the field at a path relates to the excluded fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Exclusion {
    /// Whether an entry names this very field.
    pub(crate) is_excluded: bool,
    /// Whether an entry names a field inside it.
    pub(crate) is_above: bool,
}

impl FromIterator<Self> for Exclusion {
    fn from_iter<I: IntoIterator<Item = Self>>(all: I) -> Self {
        all.into_iter().fold(Self::default(), |one, other| Self {
            is_excluded: one.is_excluded || other.is_excluded,
            is_above: one.is_above || other.is_above,
        })
    }
}

/// One field that an entry can mean.
#[derive(Clone, Debug)]
struct ExcludedField {
    entry: String,
    root: Root,
    /// The names on the path, as the option `names` compares them.
    path: Vec<String>,
    /// Whether the entry begins with `value.` or `row.`.
    has_root: bool,
    /// Whether the entry means all fields except the one at this path.
    is_inverted: bool,
}

/// The fields that one table mapping excludes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Exclusions {
    pub(crate) entries: Vec<String>,
    /// The names by which the excluded fields of a row would fill columns.
    pub(crate) field_names: Vec<String>,
    fields: Vec<ExcludedField>,
    /// The paths in the value at which a row can be.
    row_paths: Vec<Vec<String>>,
    naming: FieldNaming,
    separator: Option<String>,
}

impl Exclusions {
    /// The arguments after `entries` are the options `rows`, `format`, `flatten` and `names`.
    pub(super) fn new(
        entries: Vec<String>,
        rows: Option<&[String]>,
        is_debezium: bool,
        separator: Option<String>,
        naming: FieldNaming,
    ) -> Self {
        let rows = if is_debezium { vec!["after".to_owned()] } else { rows.unwrap_or_default().to_vec() };
        let mut exclusions = Self { naming, separator, ..Self::default() };

        for entry in &entries {
            if entry == AROUND_ROWS && !rows.is_empty() && !is_debezium {
                let (entry, path) = (entry.clone(), exclusions.comparable(&rows));
                exclusions.fields.push(ExcludedField {
                    entry,
                    root: Root::Value,
                    path,
                    has_root: true,
                    is_inverted: true,
                });
                continue;
            }

            exclusions.add(entry, Root::Row, std::slice::from_ref(entry), false);
            exclusions.add(entry, Root::Value, std::slice::from_ref(entry), false);
            if rows.is_empty() {
                exclusions.add_old_value(entry, std::slice::from_ref(entry), false);
            }

            let (root, path, has_root) = match FieldPath::try_from(entry.clone()) {
                Ok(FieldPath::Row(path)) if !path.is_empty() => (Root::Row, path, true),
                Ok(FieldPath::Record(Path::Value(path))) if !path.is_empty() => (Root::Value, path, true),
                _ => match Path::parse(&format!("value.{entry}")) {
                    Ok(Path::Value(path)) if path.len() > 1 => (Root::Value, path, false),
                    _ => continue,
                },
            };

            exclusions.add(entry, root, &path, has_root);
            if rows.is_empty() {
                exclusions.add_old_value(entry, &path, has_root);
            }
            if root == Root::Row {
                continue;
            }

            if !has_root || (is_debezium && !EVENT_FIELDS.contains(&path[0].as_str())) {
                exclusions.add(entry, Root::Row, &path, has_root);
            }
            for rows in without_positions(&rows) {
                if let Some(in_row @ [_, ..]) = path.strip_prefix(rows.as_slice()) {
                    exclusions.add(entry, Root::Row, in_row, has_root);
                }
            }
        }

        let other_rows = [vec!["before".to_owned()], Vec::new()].into_iter().filter(|_| is_debezium);
        let old_rows = (rows == [NEW_ROWS]).then(|| vec![OLD_ROWS.to_owned()]);
        exclusions.row_paths = other_rows.chain(old_rows).chain([exclusions.comparable(&rows)]).collect();
        Self { entries, ..exclusions }
    }

    /// If a path or a flattened name leads into the rows of Maxwell or Canal, excludes its earlier value.
    fn add_old_value(&mut self, entry: &str, path: &[String], has_root: bool) {
        let in_row = match (path, &self.separator) {
            ([first, rest @ ..], _) if first == NEW_ROWS && !rest.is_empty() => rest.to_vec(),
            ([name], Some(separator)) => match name.strip_prefix(&format!("{NEW_ROWS}{separator}")) {
                Some(rest) => vec![rest.to_owned()],
                None => return,
            },
            _ => return,
        };
        self.add(entry, Root::Row, &[vec![OLD_ROWS.to_owned()], in_row].concat(), has_root);
    }

    fn add(&mut self, entry: &str, root: Root, path: &[String], has_root: bool) {
        match (root, path, &self.separator) {
            (Root::Row, [name], _) => self.field_names.push(name.clone()),
            (Root::Row, _, Some(separator)) => self.field_names.push(path.join(separator)),
            _ => {}
        }
        self.fields.push(ExcludedField {
            entry: entry.to_owned(),
            root,
            path: self.comparable(path),
            has_root,
            is_inverted: false,
        });
    }

    fn comparable<S: AsRef<str>, N: From<String>>(&self, path: &[S]) -> Vec<N> {
        path.iter().map(|name| self.naming.column_name(name.as_ref()).into()).collect()
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    /// Returns the option with further entries, as a line of the configuration.
    pub(crate) fn line_with(&self, added: &[String]) -> String {
        extended_list("exclude", &self.entries, added)
    }

    /// Returns the *bare* entries, which begin with neither `value.` nor `row.`.
    pub(crate) fn bare_entries(&self) -> impl Iterator<Item = &String> {
        let has_root =
            |entry: &String| self.fields.iter().any(|field| field.entry == *entry && field.has_root);
        self.entries.iter().filter(move |entry| !has_root(entry))
    }

    /// Returns the exclusions of one entry that begin at these roots.
    pub(crate) fn only(&self, entry: &str, roots: &[Root]) -> Self {
        let mut own = self.clone();
        own.entries.retain(|other| other == entry);
        own.fields.retain(|field| field.entry == entry && roots.contains(&field.root));
        own
    }

    /// Returns the option as a line of the configuration, with other entries in place of one.
    pub(crate) fn line_replacing(&self, entry: &str, others: &[String]) -> String {
        let entries =
            self.entries.iter().flat_map(|one| if one == entry { others } else { std::slice::from_ref(one) });
        extended_list("exclude", &[], &Vec::from_iter(entries.cloned()))
    }

    /// Returns the exclusions of a column that keeps the fields of some entries.
    pub(crate) fn without(&self, kept: &[String]) -> Self {
        let mut rest = self.clone();
        rest.entries.retain(|entry| !kept.contains(entry));
        rest.fields.retain(|field| !kept.contains(&field.entry));
        rest
    }

    /// Returns how the field at a path relates to the excluded ones. The fields above it are not considered.
    pub(crate) fn at(&self, root: Root, path: &[Cow<'_, str>]) -> Exclusion {
        self.find(root, path, |_| true)
    }

    /// Like [`Exclusions::at`], but only for the entries that begin with `value.` or `row.`.
    pub(crate) fn at_rooted(&self, root: Root, path: &[Cow<'_, str>]) -> Exclusion {
        self.find(root, path, |field| field.has_root)
    }

    /// Like [`Exclusions::at`], but without the entry `value.*`.
    pub(crate) fn at_named(&self, root: Root, path: &[Cow<'_, str>]) -> Exclusion {
        self.find(root, path, |field| !field.is_inverted)
    }

    fn find(&self, root: Root, path: &[Cow<'_, str>], counts: fn(&ExcludedField) -> bool) -> Exclusion {
        if self.is_empty() {
            return Exclusion::default();
        }

        let path: Cow<'_, [Cow<'_, str>]> =
            if self.naming == FieldNaming::Exact { path.into() } else { self.comparable(path).into() };
        let relation = |field: &ExcludedField| match (root, field.root) {
            (Root::Row, Root::Row) => self.compare_in_row(&path, &field.path),
            (Root::Row, Root::Value) => Exclusion::default(),
            (Root::Value, Root::Value) if field.is_inverted => {
                let is_excluded = path.iter().zip(&field.path).any(|(name, kept)| name != kept);
                Exclusion { is_excluded, is_above: !is_excluded && path.len() < field.path.len() }
            }
            (Root::Value, Root::Value) => compare(&path, &field.path),
            (Root::Value, Root::Row) => {
                let below = |rows: &Vec<String>| match path.split_at_checked(rows.len()) {
                    Some((above, in_row)) if above == rows => self.compare_in_row(in_row, &field.path),
                    _ => compare(&path, &[rows.as_slice(), &field.path].concat()),
                };
                self.row_paths.iter().map(below).collect()
            }
        };
        self.fields.iter().filter(|field| counts(field)).map(relation).collect()
    }

    /// With `flatten`, two paths are the same if their joined names are.
    fn compare_in_row(&self, path: &[Cow<'_, str>], excluded: &[String]) -> Exclusion {
        let Some(separator) = self.separator.as_ref().filter(|_| !path.is_empty()) else {
            return compare(path, excluded);
        };

        let excluded = excluded.join(separator);
        let rest = excluded.strip_prefix(&path.join(separator));
        Exclusion {
            is_excluded: rest == Some(""),
            is_above: rest.is_some_and(|rest| rest.starts_with(separator)),
        }
    }
}

/// Returns a bare entry with a root in front of it.
pub(crate) fn with_root(root: Root, entry: &str) -> String {
    let path = match Path::parse(&format!("value.{entry}")) {
        Ok(Path::Value(path)) => path,
        _ => vec![entry.to_owned()],
    };
    root.field_path(path).to_string()
}

/// Returns a path, and each path that lacks some of its positions in arrays.
pub(crate) fn without_positions<S: AsRef<str> + Clone>(path: &[S]) -> Vec<Vec<S>> {
    let mut paths = vec![path.to_vec()];
    for nth in (1..path.len()).rev().filter(|nth| element_index(path[*nth].as_ref()).is_some()) {
        let shorter = Vec::from_iter(paths.iter().map(|path| [&path[..nth], &path[nth + 1..]].concat()));
        paths.extend(shorter);
    }
    paths
}

fn compare(path: &[Cow<'_, str>], excluded: &[String]) -> Exclusion {
    let is_prefix = excluded.get(..path.len()).is_some_and(|above| path == above);
    Exclusion {
        is_excluded: is_prefix && path.len() == excluded.len(),
        is_above: is_prefix && path.len() < excluded.len(),
    }
}
