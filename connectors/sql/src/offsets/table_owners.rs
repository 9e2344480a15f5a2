//! Reads and records which consumer group has filled which table, for topics that several groups read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::internal::members::has_pattern;
use oncesink_engine::internal::note_progress;
use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::internal::store::{StoredIdentity, StoredSinkName};
use oncesink_engine::internal::tables::{GroupTargetTable, OtherGroupOffset, TableOwners};
use oncesink_engine::position::Interval;
use oncesink_engine::{Failure, TopicPartition};

use super::events::{EventQuery, write_event_of_group};
use super::members::TablesInUse;
use super::{OwnTables, Session, SqlTransaction};

/// The stored offset of one group in one partition.
struct GroupOffset {
    group: String,
    place: TopicPartition,
    offset: i64,
    topic_id: Option<String>,
    /// The sink's name and its tables.
    sink: Option<String>,
}

/// See [`Tables::owners`](oncesink_engine::tables::Tables::owners).
pub(super) async fn owners(
    store: &dyn OwnTables,
    configured: &[(String, String)],
) -> Result<TableOwners, Failure> {
    let mut transaction = store.begin_read().await?;
    let owners = read(store.group(), &mut *transaction, configured).await?;
    store.finish(transaction).await?;
    Ok(owners)
}

/// See [`Tables::other_writers`](oncesink_engine::tables::Tables::other_writers).
pub(super) async fn other_writers(
    store: &dyn OwnTables,
    topic: &str,
    target: &str,
) -> Result<BTreeSet<String>, Failure> {
    let mut transaction = store.begin_read().await?;
    let configured = [(topic.to_owned(), target.to_owned())];
    let (_, others) = offsets_of_shared_topics(store.group(), &mut *transaction, &configured).await?;
    store.finish(transaction).await?;
    let has_target = |other: &GroupOffset| {
        other.sink.as_deref().and_then(StoredSinkName::parse).is_some_and(|sink| sink.has_table(target))
    };
    Ok(others.into_iter().filter(has_target).map(|other| other.group).collect())
}

/// See [`Tables::has_other_readers`](oncesink_engine::tables::Tables::has_other_readers).
pub(super) async fn has_other_readers(
    store: &dyn OwnTables,
    topics: &BTreeSet<String>,
) -> Result<bool, Failure> {
    let query = "SELECT DISTINCT topic FROM @offsets@ WHERE consumer_group <> $1";
    let mut transaction = store.begin_read().await?;
    let rows = transaction.fetch(query, &[store.group().into()]).await?;
    store.finish(transaction).await?;

    let of_others = rows.iter().map(|row| row.text(0)).collect::<Result<BTreeSet<String>, _>>()?;
    Ok(!of_others.is_disjoint(topics))
}

/// See [`Tables::other_offsets`](oncesink_engine::tables::Tables::other_offsets).
pub(super) async fn other_offsets(
    store: &dyn OwnTables,
    topics: &BTreeSet<Arc<str>>,
) -> Result<Vec<OtherGroupOffset>, Failure> {
    const OUR_TOPICS: &str = "SELECT topic FROM @offsets@ WHERE consumer_group = $1";
    let mut transaction = store.begin_read().await?;

    let query = format!(
        "SELECT consumer_group, topic, partition_id, last_offset, topic_id, cluster_id, sink FROM @offsets@
         WHERE last_offset > 0 AND topic NOT IN ({OUR_TOPICS})"
    );
    let (mut rows, mut has_patterns) = (Vec::new(), false);
    for row in transaction.fetch(&query, &[store.group().into()]).await? {
        if topics.contains(&row.partition(1)?.topic) {
            has_patterns |= row.maybe_text(6)?.as_deref().is_some_and(has_pattern);
            rows.push(row);
        }
    }

    let in_use = TablesInUse::of_patterns(&mut Session::Locked(&mut *transaction), has_patterns).await?;
    let mut others = Vec::new();
    for row in rows {
        let (group, place, mut sink) = (row.text(0)?, row.partition(1)?, row.maybe_text(6)?);
        in_use.add_members(&group, &place.topic, &mut sink);
        let identity = StoredIdentity::new(place, row.maybe_text(5)?, sink);
        others.push(OtherGroupOffset::new(group, identity, row.maybe_text(4)?, row.int(3)?));
    }

    if !others.is_empty() {
        let query = format!("SELECT DISTINCT consumer_group FROM @offsets@ WHERE topic IN ({OUR_TOPICS})");
        let rows = transaction.fetch(&query, &[store.group().into()]).await?;
        let sharing: BTreeSet<String> = rows.iter().map(|row| row.text(0)).collect::<Result<_, _>>()?;

        let declarations = EventQuery::of(&[EventKind::TableAccess]).read(&mut *transaction).await?;
        for other in &mut others {
            other.shares_topics = sharing.contains(&other.group);
            for logged in declarations.iter().filter(|logged| logged.place.topic == other.row.place.topic) {
                if let Event::TableAccess(access) = &logged.event
                    && logged.group == other.group
                {
                    other.access.push(access.clone());
                }
            }
        }
    }

    store.finish(transaction).await?;
    Ok(others)
}

/// See [`Tables::earlier_readers`](oncesink_engine::tables::Tables::earlier_readers).
pub(super) async fn earlier_readers(
    store: &dyn OwnTables,
) -> Result<Vec<(String, TopicPartition, Interval)>, Failure> {
    let query = "SELECT consumer_group, topic, partition_id, last_offset FROM @offsets@
                 WHERE last_offset > 0 AND topic NOT IN (SELECT topic FROM @offsets@ WHERE consumer_group = $1)";
    let mut transaction = store.begin_read().await?;
    let mut ranges = BTreeMap::new();
    for row in transaction.fetch(query, &[store.group().into()]).await? {
        ranges.insert((row.text(0)?, row.partition(1)?), Interval { from: 0, to: row.int(3)? });
    }
    if !ranges.is_empty() {
        // If a group has started several times, its first start counts.
        for start in EventQuery::of(&[EventKind::Started]).read(&mut *transaction).await?.into_iter().rev() {
            if let Some(range) = ranges.get_mut(&(start.group, start.place)) {
                range.from = start.new_offset.unwrap_or(0);
            }
        }
    }
    store.finish(transaction).await?;
    Ok(ranges.into_iter().map(|((group, place), range)| (group, place, range)).collect())
}

async fn read(
    group: &str,
    transaction: &mut dyn SqlTransaction,
    configured: &[(String, String)],
) -> Result<TableOwners, Failure> {
    let mut owners = TableOwners::default();
    let (ours, others) = offsets_of_shared_topics(group, transaction, configured).await?;
    if others.is_empty() {
        return Ok(owners);
    }
    let is_shared = |topic: &str| others.iter().any(|other| &*other.place.topic == topic);
    let stored_tables = |row: &'_ GroupOffset| -> Vec<(String, String, String)> {
        let sink = row.sink.as_deref().and_then(StoredSinkName::parse);
        let tables = sink.into_iter().flat_map(StoredSinkName::tables);
        tables.map(|table| (row.group.clone(), row.place.topic.to_string(), table.to_owned())).collect()
    };
    let mut written: BTreeSet<_> = others.iter().flat_map(stored_tables).collect();
    written.extend(configured.iter().map(|(topic, table)| (group.to_owned(), topic.clone(), table.clone())));
    written.extend(ours.iter().filter(|_| configured.is_empty()).flat_map(stored_tables));
    written.retain(|(_, topic, _)| is_shared(topic));

    let names: BTreeSet<&str> = written.iter().map(|(.., table)| table.as_str()).collect();
    let mut ids = BTreeMap::new();
    for name in names {
        ids.extend(transaction.table_id(name).await?.map(|id| (name, id)));
        note_progress();
    }
    for (group, topic, table) in &written {
        owners
            .current
            .extend(ids.get(table.as_str()).map(|id| GroupTargetTable::new(group, topic, table, id)));
    }

    for logged in EventQuery::of(&[EventKind::TableFilled]).read(transaction).await? {
        let Event::TableFilled { table, table_id } = &logged.event else { continue };
        let topic = &logged.place.topic;
        // A group whose offsets were deleted has given up its tables.
        if ours.iter().chain(&others).any(|row| row.group == logged.group && row.place.topic == *topic) {
            owners.recorded.push(GroupTargetTable::new(&logged.group, topic, table, table_id));
        }
    }

    let stored: BTreeMap<&TopicPartition, i64> = ours.iter().map(|row| (&row.place, row.offset)).collect();
    let ahead =
        others.iter().filter(|other| stored.get(&other.place).is_some_and(|ours| other.offset > *ours));
    owners.ahead = ahead.map(|other| (other.group.clone(), other.place.topic.to_string())).collect();
    Ok(owners)
}

/// Returns the offsets of `group`, and those of other groups in the same topics. A pattern comes with its
/// members.
async fn offsets_of_shared_topics(
    group: &str,
    transaction: &mut dyn SqlTransaction,
    configured: &[(String, String)],
) -> Result<(Vec<GroupOffset>, Vec<GroupOffset>), Failure> {
    // A running sink asks often, and usually no other group reads its topics.
    let filter = match configured.is_empty() {
        true => {
            "WHERE topic IN (SELECT topic FROM @offsets@ WHERE consumer_group = $1)
               AND topic IN (SELECT topic FROM @offsets@ WHERE consumer_group <> $1)"
        }
        false => "WHERE topic IN (SELECT topic FROM @offsets@ WHERE consumer_group <> $1)",
    };
    let query = format!(
        "SELECT consumer_group, topic, partition_id, last_offset, topic_id, sink FROM @offsets@ {filter}"
    );

    let (mut ours, mut others) = (Vec::new(), Vec::new());
    for row in transaction.fetch(&query, &[group.into()]).await? {
        let row = GroupOffset {
            group: row.text(0)?,
            place: row.partition(1)?,
            offset: row.int(3)?,
            topic_id: row.maybe_text(4)?,
            sink: row.maybe_text(5)?,
        };
        if row.group == group { ours.push(row) } else { others.push(row) }
    }

    let has_patterns = ours.iter().chain(&others).any(|row| row.sink.as_deref().is_some_and(has_pattern));
    let in_use = TablesInUse::of_patterns(&mut Session::Locked(transaction), has_patterns).await?;
    for row in ours.iter_mut().chain(&mut others) {
        in_use.add_members(&row.group, &row.place.topic, &mut row.sink);
    }

    // A topic of the same name in another cluster has other records.
    let our_ids: BTreeMap<&str, &String> =
        ours.iter().filter_map(|row| Some((&*row.place.topic, row.topic_id.as_ref()?))).collect();
    others.retain(|other| {
        let topic = &*other.place.topic;
        let is_read = configured.is_empty() || configured.iter().any(|(name, _)| name == topic);
        is_read
            && other.topic_id.as_ref().zip(our_ids.get(topic)).is_none_or(|(theirs, ours)| theirs == *ours)
    });
    Ok((ours, others))
}

/// See [`Tables::record_owners`](oncesink_engine::tables::Tables::record_owners).
pub(super) async fn record(store: &dyn OwnTables, tables: &[GroupTargetTable]) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    for filled in tables {
        // The event concerns the whole topic, and every topic has partition 0.
        let place = TopicPartition::new(filled.topic.as_str(), 0);
        let event = Event::TableFilled { table: filled.table.clone(), table_id: filled.table_id.clone() };
        write_event_of_group(store, &mut *transaction, &filled.group, &place, &event).await?;
    }
    store.finish(transaction).await
}

/// Builds the identity of a table from its id in the catalog and from the names of its columns. The names
/// make it unlikely that a restore, which renumbers the tables, gives one table the identity of another.
pub fn table_id(catalog_id: &str, column_names: &str) -> String {
    // This is 32-bit FNV-1a. The result is stored, so the function must never change.
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    format!("{catalog_id}-{:08x}", column_names.bytes().fold(0x811c_9dc5, step))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_stored_identity_does_not_change() {
        assert_eq!(super::table_id("16384", "a"), "16384-e40c292c");
    }
}
