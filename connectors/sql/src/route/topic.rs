//! A record taken apart by the sections of its topic: which of them take it, and what each is to do with which part of it.
//!
//! Invariant: a record gives no step only where the file or its format says that it is nothing to write. Must not: look into a row.

use oncesink_engine::{BadRecord, Reason, Record, names};

use crate::compat::column::Table;
use crate::compat::table_config::Mode;
use crate::config::{FieldPath, RecordFilter, TruncateAction};
use crate::decode::arena::Arena;
use crate::decode::debezium::Event;
use crate::decode::document::{Document, Envelopes, Node};
use crate::decode::json::{self, Refusal};
use crate::decode::key::Key;
use crate::decode::text::Texts;
use crate::map::mapping::{Mapping, Tombstones, Unknown};
use crate::map::source::Source;
use crate::map::used::{Used, places};
use oncesink_engine::path::Path;

/// What a section is, once its table is known.
#[derive(Debug)]
pub(crate) enum Taker<T> {
    Write(Box<Mapping<T>>),
    /// Keeps the records that fit from the sections behind it.
    Skip(RecordFilter),
}

impl<T> Taker<T> {
    pub(crate) fn mapping(&self) -> Option<&Mapping<T>> {
        match self {
            Self::Write(mapping) => Some(mapping),
            Self::Skip(_) => None,
        }
    }

    fn when(&self) -> &RecordFilter {
        match self {
            Self::Write(mapping) => &mapping.section.when,
            Self::Skip(when) => when,
        }
    }
}

/// The sections of a topic.
#[derive(Debug)]
pub(crate) struct Topic<T> {
    pub(crate) sections: Vec<Taker<T>>,
    /// By section: the index of its target, if it writes.
    pub(crate) targets: Vec<usize>,
}

/// What a section is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Write,
    Delete,
    /// The rows of the record's key make way for those that follow.
    Clear,
    Truncate,
    /// The value has no rows at their place.
    Nothing,
}

/// A record, or one of several objects in its value, with the sections that take it.
pub(crate) struct Input<'i, 'b, T> {
    topic: &'i Topic<T>,
    takers: &'i [usize],
    pub(crate) record: &'i Record<'b>,
    pub(crate) value: Option<&'i Document<'b>>,
    pub(crate) key: &'i Result<Key<'b>, Refusal>,
    /// Its place among several objects.
    pub(crate) nth: Option<usize>,
}

/// One thing that a section does for an input.
pub(crate) struct Step<'s, 'b, T> {
    pub(crate) input: &'s Input<'s, 'b, T>,
    pub(crate) section: usize,
    pub(crate) mapping: &'s Mapping<T>,
    pub(crate) action: Action,
    pub(crate) row: Option<&'s Node<'b>>,
    /// The row's place in the array of `rows`.
    pub(crate) element: Option<usize>,
}

pub(crate) type Outcome = Result<(), Box<BadRecord>>;

impl<T: Table> Topic<T> {
    pub(crate) fn mappings(&self) -> impl Iterator<Item = &Mapping<T>> {
        self.sections.iter().filter_map(Taker::mapping)
    }

    fn conditions(&self) -> impl Iterator<Item = &FieldPath> {
        self.sections.iter().flat_map(|section| section.when().places())
    }

    /// Whether envelopes are opened, around values and around keys. A plain section that takes an envelope as it stands means just that.
    fn opens(&self) -> (bool, bool) {
        const MEMBERS: [&str; 2] = ["schema", "payload"];
        let [Taker::Write(mapping)] = self.sections.as_slice() else { return (true, true) };
        if !mapping.section.is_plain() {
            return (true, true);
        }
        let known = MEMBERS.into_iter().filter(|name| mapping.slot_for(name).is_some()).count();
        let takes_value = match mapping.unknown {
            Unknown::Error => known == MEMBERS.len(),
            Unknown::Ignore => known > 0 || mapping.has(&Source::Value(Vec::new())),
            Unknown::Column(_) => true,
        };
        (!takes_value, !MEMBERS.into_iter().any(|name| mapping.key_used.asks(name)))
    }

    /// Whether keys are only taken as bytes. Such a key may begin like one that names a schema, and no registry is asked for that.
    fn takes_keys_raw(&self) -> bool {
        let mut is_raw = false;
        for source in
            self.mappings().flat_map(|mapping| mapping.sources.iter().flatten()).flat_map(Source::each)
        {
            match source {
                Source::KeyBytes => is_raw = true,
                Source::Key(_) | Source::KeyColumn { .. } => return false,
                _ => {}
            }
        }
        is_raw && !self.conditions().any(|place| matches!(place, FieldPath::Record(Path::Key(_))))
    }

    fn refused(&self, record: &Record<'_>, (reason, message): Refusal) -> Box<BadRecord> {
        Box::new(match self.sections.as_slice() {
            [Taker::Write(mapping)] => mapping.bad(record, reason, message, None),
            _ => record.bad_record(reason, message),
        })
    }

    /// Whether a record is skipped before anybody asks for its value.
    fn skips_unread(&self, record: &Record<'_>, key: &Result<Key<'_>, Refusal>) -> bool {
        let first = self.sections.iter().find(|section| section.when().fits(record, None, key) != Ok(false));
        matches!(first, Some(Taker::Skip(when)) if !when.reads_value() && when.fits(record, None, key).is_ok())
    }

    fn unknown_record(&self, record: &Record<'_>) -> Box<BadRecord> {
        let places: std::collections::BTreeSet<String> = self.conditions().map(ToString::to_string).collect();
        let message = format!(
            "{}: it matches the when condition of no table mapping (they test {}). Add a mapping for it, or \
             a final one with mode = \"skip\" for all other records",
            BadRecord::UNKNOWN_RECORD,
            names::list(places.iter().map(String::as_str))
        );
        Box::new(record.bad_record(Reason::UnknownField, message))
    }
}

/// Takes the records of a topic apart, one after the other.
pub(crate) struct Walker<'t, 'b, T> {
    topic: &'t Topic<T>,
    values: Envelopes<'b>,
    texts: Option<Texts<'t>>,
    /// None where nobody asks for keys.
    keys: Option<Envelopes<'b>>,
    takes_keys_raw: bool,
    /// Whether an array is so many values, and not the `rows` of one.
    splits: bool,
    takers: Vec<usize>,
}

impl<'t, 'b, T: Table> Walker<'t, 'b, T> {
    pub(crate) fn new(topic: &'t Topic<T>, arena: &'b Arena) -> Self {
        let (opens_value, opens_key) = topic.opens();
        let reads_key = topic.mappings().any(|mapping| mapping.reads_key || mapping.section.is_debezium)
            || topic.conditions().any(|place| matches!(place, FieldPath::Record(Path::Key(_))));
        let splits =
            !topic.mappings().any(|mapping| mapping.section.rows.as_ref().is_some_and(Vec::is_empty));
        Self {
            topic,
            values: Envelopes::new(opens_value, arena),
            texts: topic.texts(),
            keys: reads_key.then(|| Envelopes::new(opens_key, arena)),
            takes_keys_raw: topic.takes_keys_raw(),
            splits,
            takers: Vec::new(),
        }
    }

    #[inline]
    fn key(&mut self, record: &Record<'b>) -> Result<Key<'b>, Refusal> {
        match (&mut self.keys, record.key()) {
            (Some(envelopes), Some(bytes)) if self.takes_keys_raw && record.has_registry() => {
                Key::read(bytes, envelopes).or(Ok(Key::None))
            }
            (Some(envelopes), Some(_)) => Key::of(record, envelopes),
            _ => Ok(Key::None),
        }
    }

    /// Hands over the step that writes a record by the topic's only section, without its value.
    #[inline(never)]
    pub(crate) fn beside(
        &mut self,
        record: &Record<'b>,
        take: impl FnOnce(&Step<'_, 'b, T>) -> Option<()>,
    ) -> Option<()> {
        let (topic, key) = (self.topic, &self.key(record));
        let input = &Input { topic, takers: &[0], record, value: None, key, nth: None };
        take(&Step {
            input,
            section: 0,
            mapping: topic.mappings().next()?,
            action: Action::Write,
            row: None,
            element: None,
        })
    }

    /// Hands over the steps of a record in their order, up to the first fault.
    #[inline]
    pub(crate) fn walk(
        &mut self,
        record: &Record<'b>,
        take: &mut impl FnMut(&Step<'_, 'b, T>) -> Outcome,
    ) -> Outcome {
        let key = self.key(record);
        let topic = self.topic;
        let unread = |refusal| {
            if topic.skips_unread(record, &key) { Ok(()) } else { Err(topic.refused(record, refusal)) }
        };
        let value = match &self.texts {
            None => self.values.value_of(record),
            Some(texts) => texts.value_of(record, &mut self.values),
        };
        let value = match value {
            Some(Err(refusal)) => return unread(refusal),
            Some(Ok(value)) if value.node.raw != "null" => value,
            _ => return self.one(record, None, &key, None, take),
        };
        let several = if self.splits && value.node.raw.starts_with('[') {
            match value.node.elements() {
                Ok(elements) => elements,
                Err(refusal) => return unread(refusal),
            }
        } else {
            // What stands behind the first object is noticed before any step is done, and costs other records nothing.
            let Err(bad) = self.one(record, Some(&value), &key, None, take) else { return Ok(()) };
            let several =
                (self.splits && bad.reason == Reason::InvalidJson).then(|| json::several(value.node.raw));
            several.flatten().ok_or(bad)?.into_iter().map(|raw| Node { raw, schema: None }).collect()
        };
        for (nth, node) in several.into_iter().enumerate() {
            let payload =
                self.values.payload(node.raw.as_bytes()).map_err(|refusal| topic.refused(record, refusal))?;
            self.one(record, Some(&payload.unwrap_or(Document::new(node))), &key, Some(nth), take)?;
        }
        Ok(())
    }

    fn one(
        &mut self,
        record: &Record<'b>,
        value: Option<&Document<'b>>,
        key: &Result<Key<'b>, Refusal>,
        nth: Option<usize>,
        take: &mut impl FnMut(&Step<'_, 'b, T>) -> Outcome,
    ) -> Outcome {
        let topic = self.topic;
        self.takers.clear();
        for (index, section) in topic.sections.iter().enumerate() {
            let when = section.when();
            // A section that chooses by the value takes a record without one only if it has a word on those.
            let is_mute = || {
                value.is_none()
                    && when.reads_value()
                    && section.mapping().is_none_or(|mapping| mapping.tombstones == Tombstones::Bad)
            };
            if when.is_empty()
                || (!is_mute()
                    && when.fits(record, value, key).map_err(|refusal| topic.refused(record, refusal))?)
            {
                self.takers.push(index);
                if section.mapping().is_none() {
                    break;
                }
            }
        }
        if self.takers.is_empty() {
            let is_other = topic.mappings().any(|mapping| mapping.section.is_debezium)
                && value
                    .is_some_and(|value| matches!(Event::read(value, key.as_ref().ok()), Ok(Event::Other)));
            return if is_other { Ok(()) } else { Err(topic.unknown_record(record)) };
        }
        if let (Some(texts), Some(value)) = (&self.texts, value)
            && topic.sections[self.takers[0]].mapping().is_some()
        {
            texts.refuse_header(value).map_err(|refusal| topic.refused(record, refusal))?;
        }
        if value.is_none() {
            // Children go before their parents.
            self.takers.reverse();
        }
        let input = Input { topic, takers: &self.takers, record, value, key, nth };
        input.mappings().try_for_each(|(section, mapping)| input.steps(section, mapping, take))
    }
}

impl<'i, 'b, T: Table> Input<'i, 'b, T> {
    fn mappings(&self) -> impl Iterator<Item = (usize, &'i Mapping<T>)> + use<'i, T> {
        let topic = self.topic;
        self.takers.iter().filter_map(|index| Some((*index, topic.sections[*index].mapping()?)))
    }

    fn steps(
        &self,
        section: usize,
        mapping: &Mapping<T>,
        take: &mut impl FnMut(&Step<'_, 'b, T>) -> Outcome,
    ) -> Outcome {
        let mut step = |action, row: Option<&Node<'b>>, element| {
            take(&Step { input: self, section, mapping, action, row, element })
        };
        let refused = |(reason, message): Refusal| Box::new(mapping.bad(self.record, reason, message, None));
        let bad = |reason, message: &str| Err(refused((reason, message.to_owned())));
        let deletes = mapping.tombstones == Tombstones::Delete;
        let events = mapping.section.events;
        let Some(value) = self.value else {
            return match mapping.tombstones {
                Tombstones::Bad => {
                    bad(Reason::Tombstone, "a record without a value (delete = \"none\" would skip it)")
                }
                Tombstones::Delete if !mapping.ignores_tombstones() && !events.skips_tombstones() => {
                    step(Action::Delete, None, None)
                }
                _ => Ok(()),
            };
        };
        if mapping.section.is_debezium {
            let is_column = |field: &str| mapping.slot_for(field).is_some();
            return match events.read(value, self.key.as_ref().ok(), &is_column).map_err(refused)? {
                Event::Bare(_) if deletes && mapping.ignores_tombstones() => bad(
                    Reason::Rejected,
                    "a flattened event without __deleted: its source signals deletes with tombstones, which \
                     have no value for when, newer and key_from to read. Set \
                     delete.tombstone.handling.mode=rewrite in the source connector, or set delete = \"none\"",
                ),
                Event::Row(row) | Event::Bare(row) => {
                    step(Action::Write, Some(&row), None)?;
                    match mapping.row_with_old_key(value, &row) {
                        Some(before) => step(Action::Delete, Some(&before), None),
                        None => Ok(()),
                    }
                }
                Event::Delete(Some(row)) if mapping.stores_delete_mark(value, &row) => {
                    step(Action::Write, Some(&row), None)
                }
                Event::Delete(before) if deletes => step(Action::Delete, before.as_ref(), None),
                Event::Delete(Some(before)) if mapping.mode == Mode::Insert => {
                    step(Action::Write, Some(&before), None)
                }
                Event::Delete(None) if mapping.mode == Mode::Insert => {
                    bad(Reason::MissingField, "a delete event without a row in its before field")
                }
                Event::Truncate => match mapping.section.truncate {
                    Some(TruncateAction::Apply) => step(Action::Truncate, None, None),
                    Some(TruncateAction::Skip) => Ok(()),
                    None => bad(
                        Reason::Rejected,
                        "the source's table was truncated: truncate = \"apply\" empties this one too, \"skip\" keeps its rows",
                    ),
                },
                Event::Delete(_) | Event::Other => Ok(()),
            };
        }
        let Some(path) = &mapping.section.rows else { return step(Action::Write, Some(&value.node), None) };
        let Some(rows) = value.at(path).map_err(refused)? else {
            step(Action::Nothing, None, None)?;
            return self.leaves_nothing(mapping, value, path);
        };
        if mapping.replaces() {
            step(Action::Clear, None, None)?;
        }
        match rows.raw.as_bytes() {
            b"null" | b"[]" => step(Action::Nothing, None, None),
            [b'{', ..] => step(Action::Write, Some(&rows), None),
            [b'[', ..] => rows
                .elements()
                .map_err(refused)?
                .iter()
                .enumerate()
                .try_for_each(|(nth, row)| step(Action::Write, Some(row), Some(nth))),
            _ => bad(
                Reason::WrongType,
                &format!(
                    "rows = \"{}\": that field is neither an object nor an array",
                    Path::Value(path.clone())
                ),
            ),
        }
    }

    /// A value that has no section's rows, and fields that nobody takes, would be lost whole: its rows may stand under another name.
    fn leaves_nothing(&self, mapping: &Mapping<T>, value: &Document<'b>, path: &[String]) -> Outcome {
        let has_rows = || {
            self.mappings()
                .filter_map(|(_, other)| other.section.rows.as_ref())
                .any(|path| matches!(value.at(path), Ok(Some(_))))
        };
        let used = self.outer().filter(|_| mapping.unknown != Unknown::Ignore && !has_rows());
        let left = used.and_then(|used| used.left_of(value.members().ok()?.clone()).ok()).unwrap_or_default();
        if left.is_empty() {
            return Ok(());
        }
        let fields: Vec<String> = places(&left).iter().map(|place| names::field(place)).collect();
        let message = format!(
            "rows = \"{}\" is missing, and no column is mapped to {} (unknown_fields = \"ignore\" skips \
             such records)",
            Path::Value(path.to_vec()),
            names::list(fields.iter().map(String::as_str))
        );
        Err(Box::new(mapping.unknown_field(self.record, &left, message)))
    }

    /// Whether several sections write it.
    pub(crate) fn is_shared(&self) -> bool {
        self.mappings().nth(1).is_some()
    }

    pub(crate) fn is_taken_by(&self, mapping: &Mapping<T>) -> bool {
        self.mappings().any(|(_, taker)| std::ptr::eq(taker, mapping))
    }

    /// Whether a field of the value is asked for beside the rows, or by a `when`.
    fn asks(&self, field: &str) -> bool {
        let begins = |place: &FieldPath| matches!(place, FieldPath::Record(Path::Value(names)) if names.first().is_some_and(|name| name == field));
        self.mappings().any(|(_, mapping)| {
            mapping.outer.asks(field) || self.outer_keys(mapping).any(|name| name == field)
        }) || self.topic.conditions().any(begins)
    }

    /// Returns the fields of the value that fill the key columns of a mapping whose rows are nested.
    fn outer_keys<'s>(&'s self, mapping: &'s Mapping<T>) -> impl Iterator<Item = &'s str> {
        let field =
            move |column: &usize| mapping.member_for_key(*column, self.value?.members().ok()?).ok()?;
        mapping.outer_keys.iter().filter_map(field)
    }

    /// What is asked for of the value around the rows; none where the value is some section's row, or kept whole, and so accounted for.
    pub(crate) fn outer(&self) -> Option<Used> {
        let mut used = Used::default();
        for (_, mapping) in self.mappings() {
            mapping
                .section
                .rows
                .as_ref()
                .filter(|path| !path.is_empty() && !mapping.has(&Source::Value(Vec::new())))?;
            used.join(&mapping.outer);
            self.outer_keys(mapping).for_each(|name| used.ask(&[name.to_owned()]));
        }
        for place in self.topic.conditions() {
            if let FieldPath::Record(Path::Value(names)) = place {
                used.ask(names);
            }
        }
        Some(used)
    }
}

impl<T: Table> Step<'_, '_, T> {
    /// Whether it is all that its record does.
    pub(crate) fn is_sole(&self) -> bool {
        self.input.nth.is_none()
            && self.element.is_none()
            && !self.mapping.replaces()
            && !self.mapping.deletes_by_before
            && self.input.mappings().nth(1).is_none()
    }

    /// Whether the row is the value itself.
    pub(crate) fn is_at_top(&self) -> bool {
        self.row.zip(self.input.value).is_some_and(|(row, value)| std::ptr::eq(row.raw, value.node.raw))
    }

    /// Whether a field of the row that this section has no column for is somebody else's.
    pub(crate) fn is_taken(&self, field: &str) -> bool {
        let own = &self.mapping.section;
        let takes = |(section, other): (usize, &Mapping<T>)| {
            section != self.section
                && !(own.adds_columns && other.section.adds_columns)
                && (&other.section.rows, other.section.is_debezium) == (&own.rows, own.is_debezium)
                && (other.slot_for(field).is_some()
                    || (other.flattens(field) && !self.mapping.flattens(field))
                    || (matches!(other.unknown, Unknown::Column(_))
                        && self.mapping.unknown == Unknown::Error))
        };
        self.input.mappings().any(takes)
            || (self.is_at_top() && (own.is_event_field(field) || self.input.asks(field)))
    }
}
