//! What a copy needs from the source database and its connector.

use oncesink_engine::Diagnostic;
use oncesink_engine::internal::Decision;
use oncesink_engine::internal::manual::{COPYING_A_DATABASE, MYSQL_SOURCE};
use oncesink_engine::internal::names;

use crate::decode::debezium::{SourceDatabase, source_database};
use crate::map::cascades::DECIDE_CASCADES;
use crate::route::step::RowStep;

/// The code of the warning about lost cascades, if every delete is a bad record until they are decided.
pub const UNDECIDED_DELETES: &str = "undecided_deletes";

/// Returns the settings to check for a source, or those of all sources if the events do not name theirs.
pub(crate) fn settings(source: Option<SourceDatabase>) -> Vec<String> {
    let replica_identity = format!(
        "REPLICA IDENTITY FULL on tables with large values, or a changed key or a resent event stops the sink. \
         Set it with the script in {COPYING_A_DATABASE}, because Postgres 18 can otherwise reject UPDATE and \
         DELETE on a table with a generated column"
    );

    let mut settings = vec![
        "skipped.operations=none, or a TRUNCATE is not copied",
        "value.converter.replace.null.with.default=false, or the JSON converter turns NULL into the column's \
         default. Confluent's converters need ignore.default.for.nullables=true instead. Those of AWS Glue \
         have no such setting, so drop the defaults of nullable columns",
        "transforms.NAME.replace.null.with.default=false for an ExtractNewRecordState transform, which otherwise \
         turns NULL into the default itself",
    ];
    if matches!(source, None | Some(SourceDatabase::Postgres)) {
        settings.extend([
            "publish.via.partition.root=true, with the partitions in table.exclude.list, or a partitioned table \
             gets no changes",
            "a publication of only the copied tables. Debezium's default publishes all tables, and Postgres then \
             rejects UPDATE and DELETE on those without a primary key",
            replica_identity.as_str(),
        ]);
    }
    if matches!(source, None | Some(SourceDatabase::Mysql)) {
        settings.push(
            "no ON DELETE or ON UPDATE actions in foreign keys, unless the server writes their changes to the \
             binlog or the application changes the child rows first. Say which with source_cascades in the table \
             mapping",
        );
    }
    settings.into_iter().map(str::to_owned).collect()
}

/// Returns a warning if neither the source of this event nor the target carries out cascades. It comes
/// before the first delete, and also covers the actions for updates.
pub(crate) fn lost_cascades(step: &RowStep<'_, '_>) -> Option<Diagnostic> {
    let mapping = step.mapping;
    let keys = Vec::from_iter(mapping.undecided_cascades().map(|(key, _)| key));
    if keys.is_empty() || source_database(step.input.value?)? != SourceDatabase::Mysql {
        return None;
    }

    let table = mapping.table.display();
    let (code, stop) = match mapping.has_mysql_source {
        Some(_) => (UNDECIDED_DELETES, ". Until then, a delete is a bad record"),
        None => ("lost_cascades", ""),
    };
    let text = format!(
        "table {table}: the copy misses the changes of cascading foreign keys ({}), because replica = true turns \
         them off and MySQL may not log them",
        names::list(&keys)
    );
    let warning = Diagnostic::explained(code, Decision::LostCascade.explain(text))
        .about(format!("cascades of {table}"));
    Some(warning.with_advice(format!("{DECIDE_CASCADES}. See {MYSQL_SOURCE}{stop}")))
}
