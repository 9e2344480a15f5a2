//! `check` for a relay: checks its ledger topic, its tables, and the events that it would publish first.

use std::collections::BTreeSet;

use oncesink::config::{OnBadRecord, RelaySection, SinkSection};
use oncesink::internal::relay::{promise, transactional_id};
use oncesink::internal::store::{SessionSharing, StoredState};
use oncesink::relay::OutboxSnapshot;

use super::connections::ServerUsers;
use super::kafka::describe_other_cluster;
use super::report::{CheckFinding, CheckReport};
use super::transactions;
use crate::commands::CommandContext;
use crate::commands::shared::cluster::{self, StoredTopicStatus};
use crate::commands::shared::obstacles;
use crate::commands::shared::relay::{OutboxBacklog, ledger_topic};
use crate::exit::CliError;

/// The number of outbox events that are sampled.
const SAMPLED: usize = 1000;

pub(super) async fn check(
    context: &CommandContext,
    sink: &SinkSection,
    relay: &RelaySection,
    servers: &mut ServerUsers,
) -> Result<CheckReport, CliError> {
    let (mut found, database) = (CheckReport::default(), sink.target.shown());
    let ledger = obstacles::ledger(context, sink).await;
    let mut topics: BTreeSet<String> = relay.topic.fixed().into_iter().collect();
    found.checks.push(CheckFinding::new(
        "ledger",
        ledger_topic(sink),
        ledger.clone().map(|()| format!("group {}", sink.group)),
    ));
    found.checks.push(CheckFinding::new("source", &database, check_offsets(context, sink).await));

    // The previous check has reported a database that cannot be used.
    if found.ok() {
        let advice = context.store(sink)?.advice().await?;
        servers.add(sink, SessionSharing::Sink, advice.capacity.clone());
        found.checks.extend(CheckFinding::from_advice("source", &database, advice));
    }

    let outbox = context.relay(sink)?.inspect(SAMPLED).await;
    match &outbox {
        Ok(outbox) => {
            found.checks.push(check_events(sink, relay, outbox, &mut topics));
            found.checks.extend(
                outbox
                    .remarks
                    .iter()
                    .map(|remark| CheckFinding::warning("outbox", &outbox.table, remark.clone())),
            );
        }
        Err(failure) => {
            found.checks.push(CheckFinding::new("outbox", &relay.outbox.table, Err(failure.to_string())))
        }
    }

    if ledger.is_ok() {
        let topics: Vec<String> = [ledger_topic(sink)].into_iter().chain(topics).collect();
        let id = transactional_id(&sink.group);
        found.checks.extend(
            transactions::checklist(
                &context.config.kafka,
                oncesink::internal::kafka::TransactionContents::Records,
                &id,
                &sink.group,
                &topics,
            )
            .await,
        );
    }

    if let (true, Ok(outbox)) = (found.ok(), outbox) {
        found.guarantees.push(promise(relay, &outbox.table));
    }
    Ok(found)
}

/// Checks the internal tables, and the state in the offsets row of the ledger topic.
async fn check_offsets(context: &CommandContext, sink: &SinkSection) -> Result<String, String> {
    let store = context.store(sink).map_err(|failed| failed.message)?;
    let found = store.preflight().await.map_err(|failure| failure.to_string())?;
    if !found.problems.is_empty() {
        return Err(found.problems.join("; "));
    }
    let monitor = cluster::monitor(&context.config.kafka).map_err(|failed| failed.message)?;
    for row in store.status(&sink.group).await.map_err(|error| error.to_string())? {
        let cluster_id = monitor.cluster_id().await.map_err(|error| error.to_string())?;
        let ledger = std::slice::from_ref(&row.place.topic);
        if let Some(message) = describe_other_cluster(context, sink, &cluster_id, ledger).await {
            return Err(message);
        }

        let facts = monitor.topics(ledger).await;
        let facts = facts.map_err(|error| error.to_string())?;
        if facts
            .iter()
            .any(|facts| StoredTopicStatus::new(&facts.state, Some(&row)) == StoredTopicStatus::Recreated)
        {
            return Err(StoredTopicStatus::Recreated.advice(&sink.name, &row.place.topic));
        }
        if row.is_halted() || row.stored_state() == Some(StoredState::Blocked) {
            return Err(format!("the last attempt failed: {}", row.state_reason.unwrap_or_default()));
        }
    }
    let facts = [Some(found.server_version), found.encryption, Some(format!("offsets in {}", found.offsets))];
    Ok(facts.into_iter().flatten().collect::<Vec<_>>().join("; "))
}

/// Checks that the sampled events can be published, and adds their topics to `topics`.
fn check_events(
    sink: &SinkSection,
    relay: &RelaySection,
    outbox: &OutboxSnapshot,
    topics: &mut BTreeSet<String>,
) -> CheckFinding {
    let mut first_bad = None;
    for event in &outbox.events {
        match event.address(&relay.topic) {
            Ok(address) => drop(topics.insert(address.topic)),
            Err(why) => first_bad = first_bad.or(Some((event.position, why))),
        }
    }

    let Some((position, why)) = first_bad else {
        let unknown = if topics.is_empty() {
            "; its topics can be checked once the outbox contains events"
        } else {
            ""
        };
        return CheckFinding::new(
            "outbox",
            &outbox.table,
            Ok(format!("{}{unknown}", OutboxBacklog::new(sink, outbox))),
        );
    };

    let bad = format!("the event at position {position} cannot be published: {why}");
    match relay.on_bad_event {
        OnBadRecord::DeadLetter => CheckFinding::warning(
            "outbox",
            &outbox.table,
            format!("{bad}; it will be moved to oncesink_dead_events"),
        ),
        _ => CheckFinding::new("outbox", &outbox.table, Err(bad)),
    }
}
