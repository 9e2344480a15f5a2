//! Refuses a first start that would write old records into a target that already has rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::config::SinkConfig;
use crate::model::error::{Class, Failure, SinkError};
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::store::built_in;
use crate::model::store::{Store, copies};
use crate::model::topics::Topics;
use crate::runtime::erased::{ErasedHandle, ErasedStore, OpenSink};
use crate::util::manual::FILLED_TABLES;

/// The SQLSTATEs for a missing privilege in Postgres, and in MySQL and MariaDB.
const DENIED: [&str; 2] = ["42501", "42000"];

/// Returns the topics whose first claim would start before the end of the log. That is all of them, except
/// with the policy `latest`, where it is only the matches that were created after their pattern's first
/// start.
pub(super) async fn claimed_from_the_past<S: Store>(
    settings: &SinkConfig,
    store: &Arc<S>,
    topics: &Topics,
    tables: &[(Arc<str>, String)],
) -> Result<BTreeSet<Arc<str>>, Failure> {
    let names = tables.iter().map(|(topic, _)| topic);
    if settings.start != StartPolicy::Latest {
        return Ok(names.cloned().collect());
    }
    let mut past = BTreeSet::new();
    for pattern in topics.patterns() {
        if store.recorded(&[Arc::clone(pattern.text())]).await?.iter().all(Option::is_none) {
            continue;
        }
        let matches = |topic: &&Arc<str>| !topics.is_named(topic) && pattern.matches(topic);
        past.extend(names.clone().filter(matches).cloned());
    }
    Ok(past)
}

/// Checks that no first claim would read old records into a target that already has rows. After a change of
/// the group's name or of the database, that would write everything twice.
///
/// `tables` has the target of each topic, and `past` has the topics whose first claim would start before the
/// end.
pub(super) async fn refuse_filled_targets(
    settings: &SinkConfig,
    store: &Arc<ErasedStore>,
    sink: Option<&dyn OpenSink>,
    partitions: &BTreeMap<Arc<str>, i32>,
    tables: &[(Arc<str>, String)],
    past: &BTreeSet<Arc<str>>,
) -> Result<(), Failure> {
    let Some(sink) = sink else { return Ok(()) };
    if settings.into_rows {
        return Ok(());
    }

    let mut topics: BTreeMap<&str, Vec<Arc<str>>> = BTreeMap::new();
    for (topic, table) in tables {
        topics.entry(table).or_default().push(Arc::clone(topic));
    }

    // The transaction is opened only if a table has to be checked. Dropping it rolls it back.
    let mut looking = None;
    for (table, topics) in topics {
        if !topics.iter().any(|topic| past.contains(topic))
            || was_claimed_before(store, partitions, &topics).await?
        {
            continue;
        }

        store.may_begin(table).await?;
        let tx = match &mut looking {
            Some(tx) => tx,
            None => looking.insert(store.begin(store.connect().await?, sink.connector().statements).await?),
        };
        let holds = any_holds_rows(sink, tx, &topics, past).await;
        let name = &settings.name;
        let holds = holds.map_err(|error| explain_failed_check(error, name, table))?;
        if holds {
            // The next query must not wait for this transaction.
            looking = None;
        }

        // Another process of this group may have started and written the rows in the meantime.
        if holds && !was_claimed_before(store, partitions, &topics).await? {
            // The check for copies misses one whose table was renamed during the move.
            let has_other_offsets = !built_in::group_identities(&**store).await?.is_empty();
            let copy_advice = if has_other_offsets {
                format!(". If the topic is a mirrored copy, run: {}", copies::move_command(name))
            } else {
                String::new()
            };

            let is_inferred = topics.iter().any(|topic| sink.facts().infers_rows(topic));
            let finding = if is_inferred { "may hold rows of another group" } else { "holds rows already" };

            return Err(Failure::fatal(format!(
                "sinks.{name}: {table} {finding}, and group {:?} has no stored offset for it, so reading from {} \
                 could duplicate them. If Kafka Connect or another consumer wrote them, set sinks.{name}.start = \
                 \"group:connect-NAME\" to its group, which skips the records before its last commit, and repeats \
                 any that it wrote later. For unrelated rows (into_rows), a renamed group, a moved topic or lost \
                 offsets, see {FILLED_TABLES}{copy_advice}",
                settings.group, settings.start
            )));
        }

        if !holds && !sink.connector().is_built_in() {
            looking = None;
            for topic in &topics {
                if past.contains(topic) {
                    refuse_other_writer(settings, &**store, topic, table).await?;
                }
            }
        }
    }
    Ok(())
}

/// Returns whether a statement has failed for lack of a privilege.
pub(super) fn is_denied(failure: &Failure) -> bool {
    failure.sql_state.as_deref().is_some_and(|state| DENIED.contains(&state))
}

/// Explains why the sink called `name` cannot check whether a table has rows.
fn explain_failed_check(error: SinkError, name: &str, table: &str) -> Failure {
    let failure = match error {
        SinkError::Failed(failure) => failure,
        SinkError::Bad(_) => {
            Failure::fatal("the connector reported bad records while checking whether the table has rows")
        }
    };

    if failure.class == Class::SickObject && !is_denied(&failure) {
        let failure = Failure { class: Class::Transient, ..failure };
        return failure
            .context(&format!("sinks.{name}: {table} is locked by another session or cannot be used"));
    }
    failure.context(&format!(
        "sinks.{name}: cannot check whether {table} holds rows (GRANT SELECT on it. If no row came from \
         these topics, into_rows = \"accept\" skips this check against duplicates)"
    ))
}

/// Refuses the first start of a custom sink whose target another group has written. Such a sink may be unable
/// to tell whether its target has rows.
async fn refuse_other_writer<S: Store>(
    settings: &SinkConfig,
    store: &S,
    topic: &str,
    target: &str,
) -> Result<(), Failure> {
    let Some(tables) = store.tables() else { return Ok(()) };
    let Some(other) = tables.other_writers(topic, target).await?.pop_first() else { return Ok(()) };
    let (name, group) = (&settings.name, &settings.group);
    Err(Failure::configuration(format!(
        "sinks.{name}: consumer group {other:?} already writes topic {topic} to the target {target:?}, so group \
         {group:?} would apply its records a second time. If the sink was renamed, use the old name. If this \
         sink writes something else, give it another target. To apply the records again on purpose, set \
         sinks.{name}.into_rows = \"accept\""
    )))
}

/// Asks about each topic in `past`, because one target can be a template that depends on the topic.
async fn any_holds_rows(
    sink: &dyn OpenSink,
    tx: &mut ErasedHandle,
    topics: &[Arc<str>],
    past: &BTreeSet<Arc<str>>,
) -> Result<bool, SinkError> {
    for topic in topics {
        if past.contains(topic) && sink.holds_rows(tx, topic).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether any of these topics has been claimed by this group before, or has adopted offsets.
async fn was_claimed_before<S: Store>(
    store: &Arc<S>,
    partitions: &BTreeMap<Arc<str>, i32>,
    topics: &[Arc<str>],
) -> Result<bool, Failure> {
    if store.recorded(topics).await?.iter().any(|count| count.is_some_and(|count| count > 0)) {
        return Ok(true);
    }
    let places: Vec<TopicPartition> = topics
        .iter()
        .flat_map(|topic| {
            let count = partitions.get(topic).copied().unwrap_or(0);
            (0..count).map(|partition| TopicPartition::new(Arc::clone(topic), partition))
        })
        .collect();
    Ok(!store.rows(&places).await?.is_empty())
}
