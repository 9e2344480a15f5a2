//! Warns about the changes that a copy from Maxwell or Canal would miss: changed keys, cascades and TRUNCATE.

use crate::batch::encode::TopicMappings;
use crate::decode::json;
use crate::map::mapping::Mapping;
use crate::map::messages::NamedWarning;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

const IF_KEYS_ARE_FIXED: &str = "If these keys never change, remove the mapping with rows = \"value.old\", without which a changed key \
     leaves its old row behind";

/// A program that sends MySQL's binary log as plain JSON.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum BinlogReader {
    Maxwell,
    Canal,
}

impl BinlogReader {
    /// Recognizes the program by the fields around a row.
    pub(crate) fn of<T: Table>(step: &RowStep<'_, '_, T>) -> Option<Self> {
        let is_row =
            matches!(step.mapping.section.rows.as_deref()?, [field] if field == "data" || field == "old");
        let names = step.input.value.filter(|_| is_row)?.names().ok()?;
        let has = |field: &str| names.iter().any(|name| name == field);

        if !["database", "table", "type", "data"].into_iter().all(has) {
            return None;
        }
        if has("isDdl") { Some(Self::Canal) } else { has("ts").then_some(Self::Maxwell) }
    }
}

/// What the sampled events of one table mapping show.
#[derive(Default)]
pub(crate) struct SampledChanges {
    reader: Option<BinlogReader>,
    partition: Option<i32>,
    has_several_partitions: bool,
    has_changed_key: bool,
}

impl SampledChanges {
    pub(crate) fn note<T: Table>(&mut self, step: &RowStep<'_, '_, T>) {
        if !step.mapping.mode.folds() || step.element > Some(0) || step.mapping.deletes_old_keys() {
            return;
        }
        let Some(reader) = BinlogReader::of(step) else { return };

        let partition = step.input.record.partition();
        self.reader = Some(reader);
        self.has_several_partitions |= *self.partition.get_or_insert(partition) != partition;
        self.has_changed_key = self.has_changed_key || changes_key(step);
    }

    /// Returns the warnings, each with a name that identifies it.
    pub(crate) fn warnings<T: Table>(
        &self,
        topic: &TopicRoutes<T>,
        mapping: &Mapping<T>,
    ) -> Vec<NamedWarning> {
        let mut warnings = Vec::new();
        let Some(reader) = self.reader.filter(|_| !mapping.is_selection()) else { return warnings };
        let table = mapping.table.display();
        let mut warn = |name: &str, text: &str| {
            warnings.push(NamedWarning {
                name: format!("{name} of {table}"),
                text: format!("table {table}: {text}"),
            });
        };

        let follows_keys =
            topic.mappings().any(|other| other.deletes_old_keys() && other.table.display() == table);
        if follows_keys && self.has_several_partitions {
            let text = format!(
                "its events are in several partitions, so a changed key can leave an obsolete row. Partition them \
                 by table. {IF_KEYS_ARE_FIXED}"
            );
            warn("changed keys", &text);
        } else if !follows_keys && self.has_changed_key {
            let text = "a sampled update changes a key, and the row with the old key stays in the table. See \
                        docs/guides/other-change-events.md";
            warn("changed keys", text);
        }

        if reader == BinlogReader::Canal && topic.skips_the_rest() {
            let text = "the last mapping also skips a TRUNCATE of its source, so the table would keep its rows. \
                        Give that mapping a when that names the other tables";
            warn("truncation", text);
        }
        warnings
    }
}

/// Returns whether the first row of an event had another key, according to the field `old`.
fn changes_key<T: Table>(step: &RowStep<'_, '_, T>) -> bool {
    let mapping = step.mapping;
    let Some(old) = step.input.value.and_then(|event| event.field("old").ok()?) else { return false };
    let is_key = |field: &str| {
        let source = mapping.slot_for(field).map(ColumnSource::Field);
        source.is_some() && mapping.key.iter().any(|column| mapping.sources[*column] == source)
    };

    let new = step.row().map_or("", |row| row.raw);
    let old = match old.raw.as_bytes().first() {
        Some(b'{') => Some(old.raw),
        Some(b'[') => json::elements(old.raw).unwrap_or_default().first().copied(),
        _ => None,
    };
    let fields = old.and_then(|old| json::fields(old).ok()).unwrap_or_default();
    fields.iter().any(|(field, value)| is_key(field) && json::below(new, &[field]) != Some(*value))
}

impl<T: Table> Mapping<T> {
    /// Returns whether this mapping deletes the row with the former key of an update.
    fn deletes_old_keys(&self) -> bool {
        self.section.delete_when.is_some() && self.section.rows.as_deref().is_some_and(|path| path == ["old"])
    }
}

impl<T: Table> TopicMappings<T> {
    /// Returns a warning if a mapping deletes former keys, to which another table of the sink refers.
    pub(super) fn describe_deleted_children(&self, parent: &Mapping<T>) -> Option<String> {
        if !parent.deletes_old_keys() || !parent.section.deletes() {
            return None;
        }

        let mut mappings = self.by_topic.values().flat_map(|routes| routes.mappings());
        let child = mappings.find(|child| child.table.behaviour().may_refer_to(&*parent.table))?;
        Some(format!(
            "a changed key is a delete and an insert, so the foreign key of {} can delete that table's rows or \
             stop the sink. Drop that foreign key, and do not rely on cascades in the source, because the binary \
             log omits their changes. {IF_KEYS_ARE_FIXED}",
            child.table.display()
        ))
    }
}
