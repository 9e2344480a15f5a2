//! What a copy needs from the source database and its connector.

use crate::decode::debezium::{SourceDatabase, source_database};
use crate::map::cascades::DECIDE_CASCADES;
use crate::map::messages::NamedWarning;
use crate::route::step::RowStep;
use crate::table::column::Table;

/// Each setting, with the only source that needs it.
const SETTINGS: [(Option<SourceDatabase>, &str); 6] = [
    (None, "skipped.operations=none, or a TRUNCATE is not copied"),
    (
        None,
        "value.converter.replace.null.with.default=false, or the JSON converter turns NULL into the column's \
         default. Confluent's converters need ignore.default.for.nullables=true instead. Those of AWS Glue \
         have no such setting, so drop the defaults of nullable columns",
    ),
    (
        Some(SourceDatabase::Postgres),
        "publish.via.partition.root=true, with the partitions in table.exclude.list, or a partitioned table \
         gets no changes",
    ),
    (
        Some(SourceDatabase::Postgres),
        "a publication of only the copied tables. Debezium's default publishes all tables, and Postgres then \
         rejects UPDATE and DELETE on those without a primary key",
    ),
    (
        Some(SourceDatabase::Postgres),
        "REPLICA IDENTITY FULL on tables with large values, or a changed key or a resent event stops the sink. \
         Set it with the script in docs/guides/copying-a-database.md, because Postgres 18 can otherwise reject \
         UPDATE and DELETE on a table with a generated column",
    ),
    (
        Some(SourceDatabase::Mysql),
        "no ON DELETE or ON UPDATE actions in foreign keys, unless the server writes their changes to the binlog \
         or the application changes the child rows first. Say which with source_cascades in the table mapping",
    ),
];

/// Returns the settings to check for a source, or those of all sources if the events do not name theirs.
pub(crate) fn settings(source: Option<SourceDatabase>) -> Vec<&'static str> {
    let needed =
        SETTINGS.into_iter().filter(|(only, _)| only.is_none() || source.is_none() || *only == source);
    needed.map(|(_, setting)| setting).collect()
}

/// Returns a named warning if neither the source of this event nor the target carries out cascades. It comes
/// before the first delete, and also covers the actions for updates.
pub(crate) fn lost_cascades<T: Table>(step: &RowStep<'_, '_, T>) -> Option<NamedWarning> {
    let mapping = step.mapping;
    let keys = Vec::from_iter(mapping.undecided_cascades().map(|(key, _)| key));
    if keys.is_empty() || source_database(step.input.value?)? != SourceDatabase::Mysql {
        return None;
    }

    let table = mapping.table.display();
    let stop = if mapping.has_mysql_source.is_some() { ". Until then, a delete is a bad record" } else { "" };
    let text = format!(
        "table {table}: the copy misses the changes of cascading foreign keys ({}), because replica = true turns \
         them off and MySQL may not log them. {DECIDE_CASCADES}{stop}",
        keys.join(", ")
    );
    Some(NamedWarning { name: format!("cascades of {table}"), text })
}
