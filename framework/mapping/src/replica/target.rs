//! Warns about the foreign keys, triggers, unique indexes and partitions of a copied table.
//!
//! If statements fix a problem, they follow `Run: ` at the end of the message.

use std::collections::BTreeSet;

use oncesink_engine::internal::tables::TableWarning;

use crate::batch::encode::TopicMappings;
use crate::batch::order::OrderRules;
use crate::map::mapping::Mapping;
use crate::table::column::Table;
use crate::table::object::TableObject;

const USE_REPLICA_MODE: &str = "Set replica = true in the sink's target";

const PUBLISH_VIA_ROOT: &str = "On the source connector, set publish.via.partition.root=true and list the \
    partitions in table.exclude.list. Then remove their topics from the sink, and copy the table again";

impl<T: Table> TopicMappings<T> {
    /// See [`Sink::table_warnings`](oncesink_engine::Sink::table_warnings).
    pub(crate) fn table_warnings(&self, topic: &str, written: &BTreeSet<&str>) -> Vec<TableWarning> {
        let mappings = self.all_of(topic).unwrap_or_default();
        let mut warnings = Vec::new();
        for mapping in &mappings {
            let messages = mapping.time_zone_warning().into_iter().chain(mapping.option_warnings());
            let messages = messages.chain(self.describe_deleted_children(mapping));
            warnings
                .extend(messages.map(|message| TableWarning::new(&mapping.table.display(), message, false)));
        }
        for mapping in mappings.iter().filter(|mapping| mapping.mode.folds() && mapping.absent.is_none()) {
            let table = mapping.table.display();
            // The objects of a partition are already listed for its table, if the sink writes that too.
            let is_written_root = |object: &TableObject| match object {
                TableObject::Ancestor { name, is_partitioned } => {
                    *is_partitioned && written.contains(name.as_str())
                }
                _ => false,
            };
            let has_root = mapping.table.objects().iter().any(is_written_root);
            for object in mapping.table.objects().iter().filter(|object| !has_root || is_written_root(object))
            {
                let needs_replica_mode =
                    matches!(object, TableObject::ForeignKey { .. } | TableObject::Trigger { .. });
                let message = describe(object, mapping, written);
                warnings
                    .extend(message.map(|message| TableWarning::new(&table, message, needs_replica_mode)));
            }
            let message = self.describe_separate_partitions(topic, mapping);
            warnings.extend(message.map(|message| TableWarning::new(&table, message, false)));
        }
        warnings.extend(mappings.iter().flat_map(|mapping| mapping.obstacles()));

        if let Ok(routes) = self.topic(topic) {
            for mapping in mappings {
                warnings.extend(mapping.describe_triggers(OrderRules::new(routes, mapping).may_merge_rows));
            }
        }
        warnings
    }

    /// Returns a message for each table of a topic that seems to lack the changes of its source's partitions.
    #[doc(hidden)]
    pub fn separate_partitions(&self, topic: &str) -> Vec<String> {
        let describe = |mapping: &Mapping<T>| {
            Some(format!(
                "table {}: {}",
                mapping.table.display(),
                self.describe_separate_partitions(topic, mapping)?
            ))
        };
        self.all_of(topic).into_iter().flatten().filter_map(describe).collect()
    }

    /// Recognizes a partitioned source table whose partitions have become unrelated tables, as they do with
    /// `create = true`. The events do not show partitioning, so this goes by names and columns.
    fn describe_separate_partitions(&self, topic: &str, mapping: &Mapping<T>) -> Option<String> {
        let columns = |mapping: &Mapping<T>| -> BTreeSet<String> {
            mapping.table.columns().iter().map(|column| column.name.clone()).collect()
        };
        let is_partition = |object: &TableObject| matches!(object, TableObject::Ancestor { .. });
        let prefix = format!("{topic}_");
        let similar: BTreeSet<String> = self
            .by_topic
            .range(prefix.clone()..)
            .take_while(|(name, _)| mapping.section.is_copy() && name.starts_with(&prefix))
            .flat_map(|(_, routes)| routes.mappings())
            .filter(|other| {
                columns(other) == columns(mapping) && !other.table.objects().iter().any(is_partition)
            })
            .map(|other| other.table.display())
            .collect();

        // A single similar table is more likely an archive.
        (similar.len() > 1).then(|| {
            format!(
                "the tables {} look like partitions of this table. If they are in the source, this table gets \
                 no changes after its snapshot. {PUBLISH_VIA_ROOT}",
                similar.into_iter().collect::<Vec<_>>().join(", ")
            )
        })
    }
}

/// Returns the warning for an object, or `None` if it is harmless for this mapping.
fn describe<T: Table>(
    object: &TableObject,
    mapping: &Mapping<T>,
    written: &BTreeSet<&str>,
) -> Option<String> {
    let has_key = |columns: &[String]| {
        mapping.key.iter().all(|key| columns.contains(&mapping.table.columns()[*key].name))
    };

    Some(match object {
        TableObject::ForeignKey { name, parent } => format!(
            "foreign key {name} to {parent} can stop the sink or lose rows, because changes do not arrive in \
             the order that it needs. {USE_REPLICA_MODE}"
        ),
        // This depends on the source, which only the records show.
        TableObject::DisabledAction { .. } => return None,
        // This applies to every mapping, and has its own warning.
        TableObject::OtherTimeZone { .. } => return None,
        TableObject::UnvalidatedConstraint { name, fix } => format!(
            "constraint {name} is NOT VALID, so old rows of the source can violate it and stop the sink. Run: {fix}"
        ),
        TableObject::Trigger { name } => {
            format!("trigger {name} fires for copied rows, and can change the copy. {USE_REPLICA_MODE}")
        }
        TableObject::PersistentTrigger { name, fix } => format!(
            "trigger {name} fires even with replica = true, and can change the copy. Keep it only if it was \
             written for the copy. Run: {fix}"
        ),
        // These are not specific to a copy. See `Mapping::obstacles`.
        TableObject::WastedSequence { .. }
        | TableObject::UnusableSequence { .. }
        | TableObject::MissingPolicy { .. }
        | TableObject::CommittingProcedure { .. }
        | TableObject::UnusableType { .. } => return None,
        TableObject::HiddenTriggers { fix } => format!(
            "triggers fire even with replica = true, and this account cannot see whether there are any. Run: {fix}"
        ),
        TableObject::UniqueIndex { name, columns, .. }
            if has_key(columns) || mapping.merge.accepted_indexes.contains(name) =>
        {
            return None;
        }
        TableObject::UniqueIndex { name, fix, .. } => format!(
            "index {name} rejects conflicting rows, so it can stop the sink when a value moves to another row. {}",
            fix.as_ref().map_or_else(
                || "Create the table without that UNIQUE constraint".to_owned(),
                |fix| format!("Run: {fix}")
            )
        ),
        TableObject::Ancestor { name, .. } if !written.contains(name.as_str()) => return None,
        TableObject::Ancestor { name, is_partitioned: true } => format!(
            "it is a partition of {name}, which the sink also writes, so an old snapshot can undo updates and \
             bring back deleted rows. {PUBLISH_VIA_ROOT}"
        ),
        TableObject::Ancestor { name, is_partitioned: false } => format!(
            "it inherits from {name}, which the sink also writes, so its rows can be copied twice. Remove the \
             topic of {name} from the sink, or snapshot that table with SELECT * FROM ONLY in \
             snapshot.select.statement.overrides"
        ),
    })
}
