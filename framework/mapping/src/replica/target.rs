//! Warns about the definitions of a sink's target tables, above all those of a copy of another table.
//!
//! - A *copy* is a table that follows a source table through Debezium's change events.
//! - An *object* of a table is something that the catalog lists for it, such as a foreign key, a trigger, a
//!   unique index or a parent table.
//! - *Replica mode* is the option `replica = true`, which turns off foreign keys and triggers for the sink.
//!
//! What is certain to spoil rows is also a [hazard](super::hazards), which prevents a start.
//!
//! If SQL statements fix a problem, they follow `Run: ` at the end of the message.

use std::collections::BTreeSet;

use oncesink_engine::Diagnostic;
use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::names;
use oncesink_engine::internal::tables::NEEDS_REPLICA_MODE;

use crate::batch::encode::SinkMappings;
use crate::batch::order::{OrderRules, TopicOrder};
use crate::map::mapping::Mapping;
use crate::route::topic::TopicRoutes;
use crate::table::object::TableObject;

const USE_REPLICA_MODE: &str = "Set replica = true in the sink's target";

/// The fix for a Postgres source that publishes each partition of a table to a topic of its own.
pub(super) const PUBLISH_VIA_ROOT: &str = "On the source connector, set publish.via.partition.root=true and list the \
    partitions in table.exclude.list. Then remove their topics from the sink, and copy the table again";

impl SinkMappings {
    /// Returns all warnings about the tables of a topic. `written_tables` names every table that the sink
    /// writes. This implements [`Sink::table_warnings`](oncesink_engine::Sink::table_warnings).
    pub(crate) fn table_warnings(&self, topic: &str, written_tables: &BTreeSet<&str>) -> Vec<Diagnostic> {
        let Ok(routes) = self.topic(topic) else { return Vec::new() };
        let mut warnings = Vec::new();

        for mapping in routes.mappings() {
            warnings.extend(mapping.time_zone_warning().map(|text| mapping.table_warning("time_zone", text)));
            warnings.extend(
                mapping.option_warnings().map(|text| mapping.table_warning("timestamp_converter", text)),
            );
        }

        for mapping in routes.mappings().filter(|mapping| updates_existing_table(mapping)) {
            warnings.extend(object_warnings(mapping, written_tables));
            if let Some(message) = self.describe_separate_partitions(topic, mapping) {
                warnings.push(mapping.table_warning("separate_partitions", message));
            }
        }

        // An obstacle, such as a type that the role may not use, matters in every write mode.
        warnings.extend(routes.mappings().flat_map(Mapping::obstacles));
        warnings.extend(trigger_warnings(routes));
        warnings
    }

    /// Returns a message for each table of a topic that seems to lack the changes of its source's partitions.
    #[doc(hidden)]
    pub fn separate_partitions(&self, topic: &str) -> Vec<String> {
        let Ok(routes) = self.topic(topic) else { return Vec::new() };
        let describe = |mapping: &Mapping| {
            let message = self.describe_separate_partitions(topic, mapping)?;
            Some(format!("table {}: {message}", mapping.table.display()))
        };
        routes.mappings().filter_map(describe).collect()
    }

    /// Returns a message if the partitions of a source table seem to have become unrelated tables in the
    /// target, as they do with `create = true`.
    ///
    /// The events do not show partitioning, so this goes by names and columns. For the topic `orders`, it
    /// looks for topics such as `orders_2025` and `orders_2026` whose tables have the same columns.
    fn describe_separate_partitions(&self, topic: &str, mapping: &Mapping) -> Option<String> {
        if !mapping.section.is_copy() {
            return None;
        }

        // The topics are sorted, so those with the prefix are adjacent.
        let prefix = format!("{topic}_");
        let prefixed_topics =
            self.by_topic.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
        let similar_tables: BTreeSet<String> = prefixed_topics
            .flat_map(|(_, routes)| routes.mappings())
            .filter(|other| column_names(other) == column_names(mapping) && !has_parent_table(other))
            .map(|other| other.table.display())
            .collect();

        // A single similar table is more likely an archive than a partition.
        if similar_tables.len() < 2 {
            return None;
        }

        let names = names::list(similar_tables);
        Some(format!(
            "the tables {names} look like partitions of this table. If they are in the source, this table gets \
             no changes after its snapshot. {PUBLISH_VIA_ROOT}"
        ))
    }
}

/// Returns whether a mapping changes rows by their key, in a table that has already been created.
fn updates_existing_table(mapping: &Mapping) -> bool {
    let changes_rows_by_key = mapping.mode.folds();
    let table_exists = mapping.is_open();
    changes_rows_by_key && table_exists
}

fn column_names(mapping: &Mapping) -> BTreeSet<String> {
    mapping.table.columns().iter().map(|column| column.name.clone()).collect()
}

/// Returns whether the table of a mapping is a partition of another table, or inherits from one.
fn has_parent_table(mapping: &Mapping) -> bool {
    mapping.table.objects().iter().any(|object| matches!(object, TableObject::Ancestor { .. }))
}

/// Returns a warning for each table of a topic whose triggers affect how it is written.
fn trigger_warnings(routes: &TopicRoutes) -> impl Iterator<Item = Diagnostic> {
    let order = TopicOrder::new(routes);
    routes.sections.iter().enumerate().filter_map(move |(section, route)| {
        let mapping = route.mapping()?;
        mapping.describe_triggers(OrderRules::new(&order, section, mapping).may_merge_rows)
    })
}

/// Returns a warning for each object of a mapping's table that can stop the sink or change its rows.
fn object_warnings(mapping: &Mapping, written_tables: &BTreeSet<&str>) -> Vec<Diagnostic> {
    let objects = mapping.table.objects();
    let is_written_parent = |object: &TableObject| match object {
        TableObject::Ancestor { name, is_partitioned: true } => written_tables.contains(name.as_str()),
        _ => false,
    };
    let is_partition_of_written_table = objects.iter().any(is_written_parent);

    let mut warnings = Vec::new();
    for object in objects.iter().filter(|object| !mapping.accepts(object)) {
        // The other objects of such a partition are already reported for the partitioned table.
        if is_partition_of_written_table && !is_written_parent(object) {
            continue;
        }
        let Some(message) = describe_object(object, mapping, written_tables) else { continue };

        let code = match object {
            TableObject::ForeignKey { .. } | TableObject::Trigger { .. } => NEEDS_REPLICA_MODE,
            _ => "table_object",
        };
        warnings.push(mapping.table_warning(code, message));
    }
    warnings
}

/// Returns the message for an object, or `None` if it is harmless for this mapping or is reported elsewhere.
fn describe_object(
    object: &TableObject,
    mapping: &Mapping,
    written_tables: &BTreeSet<&str>,
) -> Option<Explanation> {
    let message = match object {
        TableObject::ForeignKey { name, parent } => format!(
            "foreign key {name} to {parent} can stop the sink or lose rows, because changes do not arrive in \
             the order that it needs. {USE_REPLICA_MODE}"
        ),
        TableObject::UnvalidatedConstraint { name, fix } => format!(
            "constraint {name} is NOT VALID, so old rows of the source can violate it and stop the sink. Run: {fix}"
        ),
        TableObject::Trigger { name, .. } | TableObject::PersistentTrigger { name, .. }
            if mapping.search_column_of(name).is_some() =>
        {
            return None;
        }
        TableObject::Trigger { name, .. } => {
            format!("trigger {name} fires for copied rows, and can change the copy. {USE_REPLICA_MODE}")
        }
        TableObject::PersistentTrigger { name, fix, .. } => format!(
            "trigger {name} fires even with replica = true, and can change the copy. Keep it only if it was \
             written for the copy. Run: {fix}"
        ),
        TableObject::HiddenTriggers { fix } => format!(
            "triggers fire even with replica = true, and this account cannot see whether there are any. Run: {fix}"
        ),
        TableObject::UniqueIndex { name, columns, fix } => {
            describe_unique_index(mapping, name, columns, fix.as_deref())?
        }
        TableObject::Ancestor { name, .. } if !written_tables.contains(name.as_str()) => return None,
        TableObject::Ancestor { name, is_partitioned } => {
            return Some(mapping.describe_overlap(name, *is_partitioned));
        }

        // Its foreign key has a warning.
        TableObject::DeleteAction { .. } => return None,
        // Turning off any other trigger is the purpose of replica mode.
        TableObject::DisabledTrigger { name, fix } => format!(
            "replica mode turns off trigger {name}, which computes column {}. If the events lack that column, \
             run: {}",
            mapping.search_column_of(name)?,
            fix.as_ref()?
        ),
        // It is also listed like any other trigger.
        TableObject::SearchTrigger { .. } => return None,
        // `lost_cascades` reports this, because it depends on the source database, which only records show.
        TableObject::DisabledAction { .. } => return None,
        // These are examined for every write mode, in `map::time_zone`.
        TableObject::OtherTimeZone { .. } | TableObject::UtcSession { .. } => return None,
        // `Mapping::obstacles` reports these for every write mode.
        TableObject::WastedSequence { .. }
        | TableObject::UnusableSequence { .. }
        | TableObject::MissingPolicy { .. }
        | TableObject::NondeterministicIndex { .. }
        | TableObject::CommittingProcedure { .. }
        | TableObject::UnusableType { .. } => return None,
    };
    Some(message.into())
}

/// Returns the message for a unique index, or `None` if it is harmless or the user has accepted it.
fn describe_unique_index(
    mapping: &Mapping,
    name: &str,
    columns: &[String],
    fix: Option<&str>,
) -> Option<String> {
    // Two rows always differ in their key, so they cannot conflict in an index that includes it.
    let includes_key = mapping.key.iter().all(|key| columns.contains(&mapping.table.columns()[*key].name));
    if includes_key || mapping.merge.accepted_indexes.iter().any(|accepted| accepted == name) {
        return None;
    }

    let advice = match fix {
        Some(statements) => format!("Run: {statements}"),
        None => "Create the table without that UNIQUE constraint".to_owned(),
    };
    Some(format!(
        "index {name} rejects conflicting rows, so it can stop the sink when a value moves to another row. \
         {advice}"
    ))
}
