//! The table mappings of a connector that is not part of oncesink.
//!
//! Invariant: every option either has the same effect as in a bundled connector, or is refused at startup.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::Failure;
use oncesink_engine::internal::Explanation;

use super::encode::SinkMappings;
use crate::config::template::TableName;
use crate::config::{TableMappingSection, TableSinkConfig, TruncateAction, WriteMode};
use crate::dialect::capability::Class;
use crate::map::mapping::{Mapping, refuse_options};
use crate::route::topic::TableRoute;
use crate::table::column::{AcceptedValueKind, Table};

impl SinkMappings {
    /// See [`TopicMappings::compile`](crate::plan::TopicMappings::compile).
    pub(crate) fn compile(
        config: &impl TableSinkConfig,
        topics: &[String],
        tables: &HashMap<TableName, Arc<dyn Table>>,
    ) -> Result<Self, Failure> {
        if let Some(option) = config.session_option() {
            let message = format!("this connector does not support {option}; remove that option");
            return Err(Failure::configuration(format!("[{}.target]: {message}", Failure::SINK_SECTION)));
        }

        // The connector decides whether an update finds its row.
        let mut mappings = Self::default();
        mappings.leaves_missing_rows_to_database = true;
        for topic in topics {
            let routes = config.sections(topic).into_iter().map(|(name, section)| {
                route(section, topic, tables).map_err(|why| why.context(name).into_configuration_error())
            });
            mappings.add_sections(topic, routes.collect::<Result<_, _>>()?);
        }
        Ok(mappings)
    }
}

fn route(
    section: TableMappingSection,
    topic: &str,
    tables: &HashMap<TableName, Arc<dyn Table>>,
) -> Result<TableRoute, Explanation> {
    if section.write_mode == WriteMode::Skip {
        return Ok(TableRoute::Skip(section.when));
    }
    refuse_options(&[
        ("sql", section.sql.is_some()),
        ("a field in table", section.table_pattern().is_some()),
        ("create_like", section.create_like.is_some()),
        ("create", section.creates),
        ("unknown_fields = \"add\"", section.adds_columns),
        // Only a bundled store can tell whether other partitions have written to the table.
        ("truncate = \"apply\"", section.truncate == Some(TruncateAction::Apply)),
    ])?;

    let name = section.table(topic)?;
    let table =
        tables.get(&name).ok_or_else(|| format!("the connector has not read table {}", name.display()))?;
    check_classes(&**table)?;

    // Text versions have an order of their own, which only the bundled connectors implement.
    let mut mapping = Mapping::compile(section, Arc::clone(table))?;
    let has_text_version =
        mapping.merge.version.is_some_and(|column| table.class(column) == Some(Class::Text));
    refuse_options(&[("newer with a text column", has_text_version)])?;

    mapping.can_find_rows = false;
    mapping.check_moved_rows()?;
    Ok(mapping.into())
}

/// Without its class, a column would store the encoded form of a time or a decimal.
fn check_classes(table: &dyn Table) -> Result<(), String> {
    for (index, column) in table.columns().iter().enumerate() {
        let is_written =
            !matches!(column.takes, AcceptedValueKind::Unsupported | AcceptedValueKind::Generated);
        if is_written && table.class(index).is_none() && !table.detail(index).is_parsed {
            return Err(format!(
                "the connector gives no class for column {}.{}; its author must implement Table::class",
                table.display(),
                column.name
            ));
        }
    }
    Ok(())
}
