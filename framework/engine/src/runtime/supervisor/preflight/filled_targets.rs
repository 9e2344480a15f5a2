//! Refuses a first start that would write old records into a target that already has rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::config::SinkConfig;
use crate::model::error::{Class, Failure, SinkError};
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::model::topics::Topics;

/// The states for a privilege that is missing: Postgres's, and that of MySQL and MariaDB.
const DENIED: [&str; 2] = ["42501", "42000"];

/// The topics whose first claim would begin before the end: all of them, but for the policy `latest` only matches that came later than their pattern.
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

/// A first claim that does not begin at the end must not fill a target that has rows already: after a group was renamed, or another database was named,
/// everything would be there twice. `tables` is where the topics go, `past` those whose first claim would not begin at the end.
pub(super) async fn first_claims<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    sink: Option<&K>,
    partitions: &BTreeMap<Arc<str>, i32>,
    tables: &[(Arc<str>, String)],
    past: &BTreeSet<Arc<str>>,
) -> Result<(), Failure> {
    let Some(sink) = sink.filter(|_| !settings.into_rows) else { return Ok(()) };
    let mut topics: BTreeMap<&str, Vec<Arc<str>>> = BTreeMap::new();
    for (topic, table) in tables {
        topics.entry(table).or_default().push(Arc::clone(topic));
    }
    // Opened when a table has to be looked at, and dropped, which is a rollback.
    let mut looking = None;
    for (table, topics) in topics {
        if !topics.iter().any(|topic| past.contains(topic)) || begun(store, partitions, &topics).await? {
            continue;
        }
        let Some(topic) = topics.first() else { continue };
        store.may_begin(table).await?;
        let tx = match &mut looking {
            Some(tx) => tx,
            None => looking.insert(store.begin(store.connect().await?, K::STATEMENTS).await?),
        };
        let holds = sink.holds_rows(tx, topic).await;
        let name = &settings.name;
        let holds = holds.map_err(|error| {
            let failure = match error {
                SinkError::Failed(failure) => failure,
                SinkError::Bad(_) => Failure::fatal(
                    "the connector reported bad records while checking whether the table has rows",
                ),
            };
            let is_denied = failure.sql_state.as_deref().is_some_and(|state| DENIED.contains(&state));
            if failure.class == Class::SickObject && !is_denied {
                let failure = Failure { class: Class::Transient, ..failure };
                return failure.context(&format!(
                    "sinks.{name}: {table} is locked by another session or cannot be used"
                ));
            }
            failure.context(&format!(
                "sinks.{name}: cannot check whether {table} holds rows (GRANT SELECT on it, or set \
                 into_rows = \"accept\")"
            ))
        })?;
        if holds {
            return Err(Failure::fatal(format!(
                "sinks.{name}: {table} holds rows already, and group {:?} has no stored offset for it: \
                 reading from {} could duplicate rows that another group has written. If the group or the \
                 database was renamed, configure the old name. To continue where Kafka Connect or another \
                 consumer stopped, set sinks.{name}.start = \"group:connect-NAME\" to its group. If the \
                 rows come from elsewhere, set sinks.{name}.into_rows = \"accept\". To read only new \
                 records, set sinks.{name}.start = \"latest\"",
                settings.group, settings.start
            )));
        }
    }
    Ok(())
}

/// Whether any of these topics was claimed before in this group, or taken over from the old recipe.
async fn begun<S: Store>(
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
