//! The checks that need no records: a partition and an offset must identify the rows, and deleting those rows
//! must not change any others.

use std::collections::BTreeMap;

use oncesink_engine::internal::manual::OTHER_WRITERS;
use oncesink_engine::store::operator_rules::CommandError;
use oncesink_engine::{Failure, Origin};

use super::obstacles::rows;
use super::{OffsetRanges, RowDeletion, TableWithSourceOffsets, condition, refused, topic_condition};
use crate::offsets::statement::verbatim;
use crate::offsets::writers::TableWriter;
use crate::offsets::{QueryParameter, Session};

/// Refuses unless deleting by offset affects exactly the rows of the ranges.
pub(super) async fn check(
    session: &mut Session<'_>,
    topic: &str,
    ranges: &OffsetRanges,
    deletion: RowDeletion<'_>,
    is_replica: bool,
) -> Result<(), CommandError> {
    for table in deletion.tables {
        if !deletion.write_again {
            refuse_untraced_rows(session, topic, table, ranges).await?;
        }
        if !is_replica {
            refuse_cascades(session, topic, table, deletion.tables, ranges).await?;
        }
    }
    Ok(())
}

/// Refuses if a foreign key would delete or change rows that are not written again.
async fn refuse_cascades(
    session: &mut Session<'_>,
    topic: &str,
    parent: &TableWithSourceOffsets,
    tables: &[TableWithSourceOffsets],
    ranges: &OffsetRanges,
) -> Result<(), CommandError> {
    let dialect = session.dialect();
    let Some(query) = dialect.cascading_keys else { return Ok(()) };
    let quote = |name: String| verbatim(&(dialect.quote)(&name));

    let mut keys = BTreeMap::<_, (Vec<String>, Vec<String>)>::new();
    for row in session.fetch(query, &[parent.name.as_str().into()]).await? {
        let (columns, referenced) = keys.entry((row.text(0)?, row.text(1)?, row.text(2)?)).or_default();
        columns.push(quote(row.text(3)?));
        referenced.push(quote(row.text(4)?));
    }

    for ((schema, table, _), (columns, referenced)) in keys {
        let child = verbatim(&dialect.qualified(&schema, &table));
        let name = if dialect.one_schema { table } else { format!("{schema}.{table}") };
        let (is_deleted, mut values) = condition(parent, topic, ranges);
        let mut is_affected = format!(
            "({}) IN (SELECT {} FROM {} WHERE {is_deleted})",
            columns.join(", "),
            referenced.join(", "),
            verbatim(&parent.origin.table)
        );
        if let Some(ours) = tables.iter().find(|table| table.name == name) {
            let (is_written_again, topic) = condition(ours, topic, ranges);
            is_affected = format!("{is_affected} AND ({is_written_again}) IS NOT TRUE");
            values = if values.is_empty() { topic } else { values };
        }

        let count = session.count(&child, &is_affected, &values).await;
        let count = count.map_err(|failure| {
            failure.context(&format!("reading {name}, which refers to {}", parent.name))
        })?;
        if count > 0 {
            return Err(refused(format!(
                "deleting from {} would also delete or change {} of {name} through a foreign key. Choose a \
                 later position with --to, or first remove those references",
                parent.name,
                rows(count)
            )));
        }
    }
    Ok(())
}

/// Refuses if a writer has another topic and no column tells the topics apart. A partition and an offset
/// identify a record only within one topic.
pub(super) fn refuse_other_topic(
    table: &TableWithSourceOffsets,
    topic: &str,
    writer: &TableWriter,
) -> Result<(), CommandError> {
    // The collation of the column may ignore case.
    let is_ambiguous = table.origin.topic.is_none() || writer.topic.eq_ignore_ascii_case(topic);
    // For such a writer, `refuse_updates` allows no row to be deleted, whichever topic it came from.
    let is_updater = writer.has_declared && writer.may_change_rows && !writer.is_predecessor;
    if writer.is_certain && *writer.topic != *topic && is_ambiguous && !is_updater {
        return Err(refused(format!(
            "topic {} is also written into {}, and no column tells its rows from those of {topic}",
            writer.topic, table.name
        )));
    }
    Ok(())
}

/// Refuses if a writer may have changed some of the `count` rows that are to be deleted.
pub(super) fn refuse_updates(table: &str, count: u64, writer: &TableWriter) -> Result<(), CommandError> {
    if count == 0 || !writer.may_change_rows || writer.is_predecessor {
        return Ok(());
    }
    let undeclared = if writer.has_declared {
        String::new()
    } else {
        format!(
            " That sink has not recorded how it writes. If it does not update this table, see {OTHER_WRITERS}."
        )
    };
    Err(CommandError::Refused(format!(
        "{writer} may have updated rows of {table} that --delete-rows would delete, and it would not repeat \
         those updates; nothing was changed.{undeclared} If you do not need the updates, delete the rows with \
         SQL and run the command again. Keep any rows that the other sink has created"
    )))
}

/// Refuses if rows without a partition or offset may belong to the range. They cannot be deleted, and would
/// be written again.
async fn refuse_untraced_rows(
    session: &mut Session<'_>,
    topic: &str,
    table: &TableWithSourceOffsets,
    ranges: &OffsetRanges,
) -> Result<(), CommandError> {
    let Origin { table: name, topic: topic_column, partition, offset } = &table.origin;
    let [name, partition, offset] = [name, partition, offset].map(|text| verbatim(text));
    let no_topic = topic_column.as_ref().map(|column| format!(" OR {} IS NULL", verbatim(column)));
    let untraced = format!("{partition} IS NULL OR {offset} IS NULL{}", no_topic.unwrap_or_default());
    if !exists(session, &name, &untraced, &[]).await? {
        return Ok(());
    }

    for (place, range) in ranges.iter().filter(|(_, range)| !range.is_empty()) {
        let (of_topic, values) = topic_condition(table, topic);
        let to = range.from;
        let earlier = format!("{of_topic}{partition} = {} AND {offset} <= {to}", place.partition);
        if !exists(session, &name, &earlier, &values).await? {
            return Err(refused(format!(
                "{} has rows without a partition or an offset. They cannot be deleted, and would be \
                 duplicated if they came from {place} at offset {to} or later. If they did not, add \
                 --write-again",
                table.name
            )));
        }
    }
    Ok(())
}

async fn exists(
    session: &mut Session<'_>,
    table: &str,
    condition: &str,
    values: &[QueryParameter<'_>],
) -> Result<bool, Failure> {
    let query = format!("SELECT 1 FROM {table} WHERE {condition} LIMIT 1");
    Ok(!session.fetch(&query, values).await?.is_empty())
}
