//! Cuts the fields that `exclude` names out of larger values.
//!
//! Invariant: a value from which nothing is cut keeps its text. An array is transparent, so a path applies to
//! each of its elements, unless it selects one by its position. So is a string that contains JSON.

use std::borrow::Cow;

use oncesink_engine::internal::{Decision, Explanation};

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::projection::{UnmappedFieldPart, UnmappedFields};
use super::source::ColumnSource;
use crate::config::FieldPath;
use crate::config::exclusions::{AROUND_ROWS, Exclusion, Exclusions, Root, without_positions};
use crate::config::quoting::{extended_list, toml_key};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::text::TextFormat;
use crate::value::{self, ConversionError, Value};

/// The deepest nesting above an excluded field. It bounds the stack and the time.
const DEPTH_MAX: usize = 64;

/// A bare entry of a mapping with `rows`, which can match a field of a row and one outside the rows.
#[derive(Debug)]
pub(crate) struct TwofoldEntry {
    pub(crate) entry: String,
    pub(crate) in_row: Exclusions,
    pub(crate) outside: Exclusions,
}

impl Mapping {
    /// Sets `cuts`. Fails if a column would store an excluded field, or if an entry has two possible
    /// meanings.
    pub(super) fn choose_cut_columns(&mut self) -> Result<(), Explanation> {
        for (index, column) in self.table.columns().iter().enumerate() {
            let entry = self.section.columns.get(&column.name);
            let mistake = |why: &str| {
                let message = format!("columns.{}: {why}", toml_key(&column.name));
                entry.map_or(message.clone(), |entry| entry.mistake(&message))
            };

            let kept = entry.map_or(&[][..], |entry| &entry.value.keep);
            if let Some(name) = kept.iter().find(|name| !self.section.excluded.entries.contains(name)) {
                return Err(mistake(&format!("keep lists {name:?}, which is not an entry of exclude")).into());
            }

            let is_parameter = self.is_statement() || entry.is_some_and(|entry| entry.value.field.is_some());
            let excluded = self.section.excluded.without(kept);
            let places = self.sources[index].iter().flat_map(ColumnSource::each);
            let mut places = Vec::from_iter(places.flat_map(|source| self.spellings_of_place(source)));
            places.retain(|(root, path)| excluded.at(*root, path).is_above);
            if places.is_empty() || is_parameter || self.key.contains(&index) {
                continue;
            }

            let is_whole = places.iter().any(|(_, path)| path.is_empty());
            if let Some(why) = self.refusal_to_cut(index, is_whole, kept, &excluded) {
                return Err(why.embedded(mistake));
            }

            // A column with a path to a field beside the rows reads that field, so `value.*` must not empty it.
            let around = excluded.only(AROUND_ROWS, &[Root::Value]);
            let holds_rows = places.iter().any(|(root, path)| around.at(*root, path).is_above);
            self.cuts.push((index, if holds_rows { excluded } else { excluded.without(&around.entries) }));
        }
        Ok(())
    }

    /// `kept` is the column's option `keep`, and `excluded` has the other entries.
    fn refusal_to_cut(
        &self,
        column: usize,
        is_whole: bool,
        kept: &[String],
        excluded: &Exclusions,
    ) -> Option<Explanation> {
        if self.takes_bytes(column) || self.section.text == Some(TextFormat::Whole) {
            return Some(Decision::UncutValue.explain(format_args!(
                "the excluded fields cannot be cut out of bytes or plain text. Store the value as JSON, or set {} \
                 beside from, which stores those fields there",
                extended_list("keep", kept, &excluded.entries)
            )));
        }

        let is_column = |entry: &String| {
            self.table.columns().iter().any(|column| self.section.naming.matches(entry, &column.name))
        };
        let unclear = Vec::from_iter(excluded.entries.iter().filter(|entry| is_column(entry)).cloned());
        let first = unclear.first().filter(|_| is_whole && self.table.dialect().is_some())?;

        let in_row = |entry: &String| match unclear.contains(entry) {
            true => FieldPath::Row(vec![entry.clone()]).to_string(),
            false => entry.clone(),
        };
        Some(Decision::ExcludedColumn.explain(format_args!(
            "{first:?} in exclude also names a column, so it is not clear whether this column should store that \
             field. If it should, set {} beside from. Otherwise, set {}",
            extended_list("keep", kept, &unclear),
            extended_list("exclude", &[], &Vec::from_iter(self.section.excluded.entries.iter().map(in_row)))
        )))
    }

    /// Returns the path of a source in the row or in the value.
    pub(super) fn place_of<'m>(&'m self, source: &'m ColumnSource) -> Option<(Root, Vec<Cow<'m, str>>)> {
        let (root, slot, below) = match source {
            ColumnSource::Field(slot) => (Root::Row, Some(slot), &[][..]),
            ColumnSource::Below(slot, path) => (Root::Row, Some(slot), path.as_slice()),
            ColumnSource::Row => (Root::Row, None, &[][..]),
            ColumnSource::Value(path) => (Root::Value, None, path.as_slice()),
            _ => return None,
        };
        Some((root, slot.map(|slot| &self.slots[*slot]).into_iter().chain(below).map(Cow::from).collect()))
    }

    /// Returns the path of a source with and without each of its positions, because an entry can omit them.
    fn spellings_of_place<'m>(&'m self, source: &'m ColumnSource) -> Vec<(Root, Vec<Cow<'m, str>>)> {
        let Some((root, path)) = self.place_of(source) else { return Vec::new() };
        without_positions(&path).into_iter().map(|path| (root, path)).collect()
    }

    /// Returns whether a column stores the field at a path as a part of a larger value, and does not `keep` an
    /// entry.
    pub(crate) fn stores_within(&self, root: Root, path: &[Cow<'_, str>], entry: &str) -> bool {
        let contains_field = |(own, above): &(Root, Vec<Cow<'_, str>>)| {
            let is_same =
                |(one, other): (&Cow<'_, str>, &Cow<'_, str>)| self.section.naming.matches(one, other);
            *own == root && above.len() < path.len() && path.iter().zip(above).all(is_same)
        };

        self.table.columns().iter().zip(&self.sources).enumerate().any(|(index, (column, sources))| {
            let options = self.section.columns.get(&column.name).map(|entry| &entry.value);
            let reads_everything = self.is_statement()
                || self.key.contains(&index)
                || options
                    .is_some_and(|own| own.field.is_some() || own.keep.iter().any(|kept| kept == entry));

            let sources = sources.iter().flat_map(ColumnSource::each);
            !reads_everything
                && sources.flat_map(|one| self.spellings_of_place(one)).any(|one| contains_field(&one))
        })
    }

    /// Sets `twofold_entries`. The columns with cuts must be known.
    pub(super) fn choose_twofold_entries(&mut self) {
        let may_store_outer_fields =
            !self.cuts.is_empty() || matches!(self.unknown, UnknownFieldPolicy::Column(_));
        if self.is_parent() || !may_store_outer_fields {
            return;
        }

        let excluded = &self.section.excluded;
        let twofold = |entry: &String| TwofoldEntry {
            entry: entry.clone(),
            in_row: excluded.only(entry, &[Root::Row]),
            outside: excluded.only(entry, &[Root::Value]),
        };
        self.twofold_entries = excluded.bare_entries().map(twofold).collect();
    }

    /// Returns whether a column takes the field at a path in the value, or something that contains it.
    pub(crate) fn stores_field_at(&self, path: &[&str]) -> bool {
        let rows = self.section.rows.as_deref().unwrap_or_default();
        let sources = self.sources.iter().flatten().flat_map(ColumnSource::each);

        sources.filter_map(|source| self.place_of(source)).any(|(root, below)| {
            let above = rows.iter().filter(|_| root == Root::Row).map(String::as_str);
            path.starts_with(&Vec::from_iter(above.chain(below.iter().map(|name| &**name))))
        })
    }

    /// Returns the cell that a source has given a column, without the excluded fields.
    pub(crate) fn cut_cell<'b>(
        &self,
        column: usize,
        source: &ColumnSource,
        cell: Value<'b>,
        arena: &'b RecordArena,
    ) -> Value<'b> {
        let Some((_, excluded)) = self.cuts.iter().find(|(other, _)| *other == column) else { return cell };
        self.spellings_of_place(source).into_iter().fold(cell, |cell, (root, path)| {
            Cutter::new(path, &|path| excluded.at(root, path)).value(cell, arena)
        })
    }
}

/// Walks through a value as far as it can contain excluded fields.
pub(crate) struct Cutter<'c> {
    path: Vec<Cow<'c, str>>,
    exclusion: &'c dyn Fn(&[Cow<'_, str>]) -> Exclusion,
}

impl<'c> Cutter<'c> {
    /// Creates a cutter for the values at a path.
    pub(crate) fn new(path: Vec<Cow<'c, str>>, exclusion: &'c dyn Fn(&[Cow<'_, str>]) -> Exclusion) -> Self {
        Self { path, exclusion }
    }

    /// Returns a converted value without the excluded fields.
    pub(crate) fn value<'b>(&mut self, cell: Value<'b>, arena: &'b RecordArena) -> Value<'b> {
        let raw = match cell {
            Value::Json(raw) | Value::Formatted { json: raw, .. } => raw,
            Value::Text(_) | Value::Quoted(_) => arena.json(cell),
            _ => return cell,
        };

        match (self.json(raw, 0), cell) {
            (Ok(None), _) => cell,
            (Ok(Some(cut)), Value::Formatted { reading, uses_zone, .. }) => {
                Value::Formatted { json: arena.keep(&cut), reading, uses_zone }
            }
            (Ok(Some(cut)), _) => Value::Json(arena.keep(&cut)),
            (Err(fault), _) => arena.invalid(fault),
        }
    }

    /// Returns whether JSON has an excluded field.
    pub(crate) fn finds_any(&mut self, raw: &str) -> bool {
        matches!(self.json(raw, 0), Ok(Some(_)))
    }

    /// Removes the excluded fields from unmapped ones, and the objects that had no others. `keeps_nulls` says
    /// whether a null stays in place of an object that could have excluded fields.
    pub(crate) fn unmapped<'b>(
        &mut self,
        fields: &mut UnmappedFields<'b>,
        keeps_nulls: bool,
        arena: &'b RecordArena,
    ) -> Result<(), ConversionError> {
        let mut result = Ok(());
        fields.retain_mut(|(name, part)| {
            self.path.push(name.to_string().into());
            let stays = self.unmapped_part(part, keeps_nulls, arena);
            self.path.pop();
            stays.map_err(|fault| result = Err(fault)) != Ok(false)
        });
        result
    }

    /// Returns whether anything is left of the current field.
    fn unmapped_part<'b>(
        &mut self,
        part: &mut UnmappedFieldPart<'b>,
        keeps_nulls: bool,
        arena: &'b RecordArena,
    ) -> Result<bool, ConversionError> {
        Ok(match ((self.exclusion)(&self.path), part) {
            (Exclusion { is_excluded: true, .. }, _) => false,
            (Exclusion { is_above: false, .. }, _) => true,
            (_, UnmappedFieldPart::Whole("null")) => keeps_nulls,
            (_, UnmappedFieldPart::Whole(raw)) => self.json(raw, 0)?.is_none_or(|cut| {
                *raw = arena.keep(&cut);
                cut != "{}"
            }),
            (_, UnmappedFieldPart::Fields(fields)) => {
                self.unmapped(fields, keeps_nulls, arena)?;
                !fields.is_empty()
            }
        })
    }

    /// Returns JSON without the excluded fields, or `None` if it has none.
    fn json(&mut self, raw: &str, depth: usize) -> Result<Option<String>, ConversionError> {
        if depth > DEPTH_MAX {
            let what = format!(
                "a value with more than {DEPTH_MAX} levels of nesting above an entry of exclude (to store every \
                 value with those fields, list the entry in the column's keep)"
            );
            return Err(ConversionError::undecided(Decision::DeepValue, what));
        }

        match raw.as_bytes().first() {
            Some(b'{') => self.object(raw, depth),
            Some(b'[') => self.array(raw, depth),
            Some(b'"') => match value::unescape(raw) {
                Ok(text) => Ok(self.json(text.trim_ascii(), depth + 1)?.map(|cut| json::string(&cut))),
                Err(_) => Ok(None),
            },
            _ => Ok(None),
        }
    }

    /// An excluded element becomes null, so that the others keep their positions.
    fn array(&mut self, raw: &str, depth: usize) -> Result<Option<String>, ConversionError> {
        let mut elements = Vec::from_iter(json::elements(raw).unwrap_or_default().into_iter().map(Cow::from));
        for (nth, element) in elements.iter_mut().enumerate() {
            if let Some(cut) = self.json(element, depth + 1)? {
                *element = cut.into();
            }

            self.path.push(nth.to_string().into());
            let cut = match (self.exclusion)(&self.path) {
                Exclusion { is_excluded: true, .. } => Ok(Some("null".to_owned())),
                Exclusion { is_above: true, .. } => self.json(element, depth + 1),
                _ => Ok(None),
            };
            self.path.pop();
            if let Some(cut) = cut? {
                *element = cut.into();
            }
        }

        let is_cut = elements.iter().any(|element| matches!(element, Cow::Owned(_)));
        Ok(is_cut.then(|| format!("[{}]", elements.join(","))))
    }

    fn object(&mut self, raw: &str, depth: usize) -> Result<Option<String>, ConversionError> {
        let (mut kept, mut is_cut) = (Vec::new(), false);
        for (name, raw) in json::fields(raw).unwrap_or_default() {
            self.path.push(name.to_string().into());
            let exclusion = (self.exclusion)(&self.path);
            let is_entered = exclusion.is_above && !exclusion.is_excluded;
            let cut = if is_entered { self.json(raw, depth + 1) } else { Ok(None) };
            self.path.pop();

            let cut = cut?;
            is_cut |= exclusion.is_excluded || cut.is_some();
            if !exclusion.is_excluded {
                kept.push((name, cut.map_or(raw.into(), Cow::from)));
            }
        }

        let member = |(name, raw): &(Cow<'_, str>, Cow<'_, str>)| format!("{}:{raw}", json::string(name));
        Ok(is_cut.then(|| format!("{{{}}}", Vec::from_iter(kept.iter().map(member)).join(","))))
    }
}
