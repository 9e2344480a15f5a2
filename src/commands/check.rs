//! `check`: performs the startup checks of `run`, and prints one line with a result for each.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::entries::TargetCheck;
use oncesink::internal::config::warnings_about_copies;
use oncesink::internal::kafka::{Monitor, MonitorError, TopicState};
use oncesink::internal::store::halts::HaltKind;
use oncesink::internal::store::{StoredSinkName, StoredState};
use oncesink::internal::{DeliveryGuarantee, TopicIdSupport};
use oncesink::store::operator_rules::{CommandError, StatusRow};
use oncesink::{SinkError, Topics, command_hints};
use serde::Serialize;

use super::check_capacity::event_id_capacity;
use super::check_connections::ServerUsers;
use super::check_ddl::{DdlCheck, NeededDdl};
use super::check_fields::{self, PromotedFields};
use super::check_records::{event_ids, ids_shared_by_topics, mapping, read_sample};
use super::cluster::StoredTopicStatus;
use super::other_log::describe_other_cluster;
use super::{CommandContext, cluster, group_conflict, obstacles, operator_name};
use crate::exit::{CliError, Exit};
use crate::output::counted;
use crate::terminal::{Colour, Terminal};

/// The number of records that are sampled from each topic.
pub(super) const SAMPLED: usize = 20;

/// The result of one check, which is one line in the output of `check`.
#[derive(Debug, Serialize)]
pub(crate) struct CheckFinding {
    /// The subject of the check, such as `registry`, `kafka`, `target`, `mapping`, `dedupe` or `offsets`.
    what: &'static str,
    /// The brokers, database or table that was checked.
    place: String,
    ok: bool,
    /// Whether the check passed with a warning: the setup works, but is not known to be safe.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    warning: bool,
    says: String,
}

impl CheckFinding {
    pub(super) fn new(what: &'static str, place: impl Into<String>, verdict: Result<String, String>) -> Self {
        let ok = verdict.is_ok();
        let says = verdict.unwrap_or_else(|problem| problem);
        Self { what, place: place.into(), ok, warning: false, says }
    }

    /// Returns a finding for each note and each warning about a database.
    pub(super) fn from_advice(what: &'static str, place: &str, advice: TargetCheck) -> Vec<Self> {
        let notes = advice.notes.into_iter().map(|note| Self::new(what, place, Ok(note)));
        notes.chain(advice.warnings.into_iter().map(|text| Self::warning(what, place, text))).collect()
    }

    pub(super) fn warning_if(self, is_doubtful: bool) -> Self {
        Self { warning: self.ok && is_doubtful, ..self }
    }

    pub(super) fn warning(what: &'static str, place: impl Into<String>, says: String) -> Self {
        Self { warning: true, ..Self::new(what, place, Ok(says)) }
    }
}

/// The results of all checks, and the delivery guarantee of each sink that passed its checks.
#[derive(Debug, Default, Serialize)]
pub(crate) struct CheckReport {
    pub(super) checks: Vec<CheckFinding>,
    pub(super) promises: Vec<String>,
    #[serde(skip)]
    pub(super) servers: ServerUsers,
    pub(super) ddl: Vec<NeededDdl>,
    #[serde(skip)]
    pub(super) promoted: PromotedFields,
}

impl CheckReport {
    pub(crate) fn ok(&self) -> bool {
        self.checks.iter().all(|finding| finding.ok)
    }

    fn text(&self, terminal: Terminal) -> String {
        let rows: Vec<Vec<String>> = self
            .checks
            .iter()
            .map(|finding| {
                let verdict = match (finding.ok, finding.warning) {
                    (false, _) => terminal.paint(Colour::Red, "FIX"),
                    (true, true) => terminal.paint(Colour::Yellow, "WARN"),
                    (true, false) => terminal.paint(Colour::Green, "ok"),
                };
                vec![finding.what.to_owned(), finding.place.clone(), verdict, finding.says.clone()]
            })
            .collect();
        // The SQL is not wrapped, so that it can be pasted.
        let sql: String = self.ddl.iter().map(|needed| format!("\n{}", needed.sql)).collect();
        format!("{}{}{sql}", terminal.table(&rows), terminal.wrap(&self.promises.join("\n")))
    }
}

pub(crate) async fn run(context: &CommandContext, promoted: &[String]) -> Result<Exit, CliError> {
    let findings = check_all(context, promoted).await?;
    context.output.print(&findings, &findings.text(Terminal::stdout()))?;
    Ok(if findings.ok() { Exit::Done } else { Exit::Preflight })
}

/// Runs all checks. A problem in one component does not hide the problems of the others.
pub(crate) async fn check_all(
    context: &CommandContext,
    promoted: &[String],
) -> Result<CheckReport, CliError> {
    let mut findings = CheckReport {
        checks: check_registry(context).await,
        promoted: PromotedFields::new(promoted),
        ..CheckReport::default()
    };

    for sink in &context.config.sinks {
        if let Some(relay) = sink.relay() {
            let found = super::relay::check(context, sink, relay, &mut findings.servers).await?;
            findings.checks.extend(found.checks);
            findings.promises.extend(found.promises);
            continue;
        }
        check_sink(context, sink, &mut findings).await?;
    }

    let copies = warnings_about_copies(&context.config.sinks);
    findings.checks.extend(copies.into_iter().map(|text| CheckFinding::warning("target", "all sinks", text)));
    findings.checks.extend(findings.servers.findings());
    findings.checks.extend(findings.promoted.findings());
    Ok(findings)
}

/// Checks the topics, the target and the start of a sink that is not a relay.
async fn check_sink(
    context: &CommandContext,
    sink: &SinkSection,
    findings: &mut CheckReport,
) -> Result<(), CliError> {
    let before = findings.checks.len();
    let (monitor, topics) = match cluster::monitor(&context.config.kafka) {
        Ok(monitor) => {
            let topics = cluster::topics(&monitor, sink).await;
            (Ok(monitor), topics)
        }
        Err(failed) => (Err(failed.message), Ok(Vec::new())),
    };
    let (brokers, ids) = check_kafka(context, sink, monitor, &topics).await;
    let topic_ids = brokers.ok.then_some(ids);
    findings.checks.push(brokers);

    // If the patterns could not be expanded, the explicitly named topics can still be checked.
    let mut topics = topics.unwrap_or_else(|_| {
        let named = sink.topics.iter().filter(|topic| !topic.starts_with('^'));
        named.map(|topic| topic.as_str().into()).collect()
    });

    // With a pattern, the startup check decides which topics `run` would read, so it has to come first.
    let mut startup = None;
    if topic_ids.is_some() && sink.topics.iter().any(|topic| topic.starts_with('^')) {
        startup = Some(check_startup(context, sink).await?);
    }
    let mut left_out = Vec::new();
    if let Some(Ok(checked)) = &startup {
        left_out.extend(checked.left_out.keys().cloned());
        topics.retain(|topic| !checked.left_out.contains_key(topic));
        findings.checks.extend(checked.left_out.iter().map(|(topic, reason)| {
            let says = format!("matches a pattern and is not read until this is fixed: {reason}");
            CheckFinding::warning("target", format!("topic {topic}"), says)
        }));
    }

    let promise = check_target(context, sink, &topics, &left_out, topic_ids, findings).await?;
    if findings.checks.iter().skip(before).all(|finding| finding.ok) {
        let startup = match startup {
            Some(startup) => startup,
            None => check_startup(context, sink).await?,
        };
        if let Ok(checked) = &startup
            && let Some(conflict) = group_conflict::find(context, &checked.monitor, sink).await
        {
            findings.checks.push(CheckFinding::new("group", &sink.name, Err(conflict)));
        }
        report_startup(sink, startup, findings);
    }

    if findings.checks.iter().skip(before).all(|finding| finding.ok) {
        findings.promises.extend(promise);
    }
    Ok(())
}

/// Checks each URL of the schema registry. One reachable URL is enough for a sink to run.
async fn check_registry(context: &CommandContext) -> Vec<CheckFinding> {
    let Some(sink) = context.config.sinks.first() else { return Vec::new() };
    let verdicts = sink.schemas.probe().await;
    let is_any_reachable = verdicts.iter().any(|(_, verdict)| verdict.is_ok());
    let finding = |(url, verdict): (String, Result<(), String>)| match verdict {
        Err(reason) if is_any_reachable => CheckFinding::warning("registry", url, reason),
        verdict => {
            let how = if url.starts_with("https") { "TLS" } else { "not encrypted" };
            CheckFinding::new("registry", url, verdict.map(|()| format!("reachable; {how}")))
        }
    };
    verdicts.into_iter().map(finding).collect()
}

type StartupCheckResult = Result<oncesink::StartupCheckReport, oncesink::Failure>;

/// Runs the startup checks of `run`, which refuse, for example, to fill a table that already has rows.
async fn check_startup(context: &CommandContext, sink: &SinkSection) -> Result<StartupCheckResult, CliError> {
    Ok(context.registry.connector(sink)?.check_startup(&context.config.kafka, sink, &operator_name()).await)
}

fn report_startup(sink: &SinkSection, startup: StartupCheckResult, findings: &mut CheckReport) {
    match startup {
        Ok(checked) => {
            findings
                .checks
                .extend(checked.start.map(|says| CheckFinding::new("start", &sink.name, Ok(says))));
            let expired = checked.expired_history.into_iter();
            findings
                .checks
                .extend(expired.map(|(topic, says)| CheckFinding::warning("topic", &*topic, says)));
            findings.checks.extend(checked.mirror.map(|verdict| match verdict {
                Err(says) => CheckFinding::warning("mirror", &sink.group, says),
                exact => CheckFinding::new("mirror", &sink.group, exact),
            }));
        }
        Err(failure) => {
            findings.checks.push(CheckFinding::new("start", &sink.name, Err(failure.to_string())))
        }
    }
}

/// Returns the stored offsets of a sink, or an empty list if its store cannot be created.
async fn stored_offsets(
    context: &CommandContext,
    sink: &SinkSection,
) -> Result<Vec<StatusRow>, CommandError> {
    match context.store(sink) {
        Ok(store) => store.status(&sink.group).await,
        // The database check reports this error.
        Err(_) => Ok(Vec::new()),
    }
}

/// Checks the brokers and the sink's topics, including whether a topic was recreated after its offsets were
/// stored. Also returns whether the brokers report topic ids.
async fn check_kafka(
    context: &CommandContext,
    sink: &SinkSection,
    monitor: Result<Monitor, String>,
    topics: &Result<Vec<Arc<str>>, MonitorError>,
) -> (CheckFinding, TopicIdSupport) {
    let section = &context.config.kafka;
    let monitor = match monitor {
        Ok(monitor) => monitor,
        Err(error) => {
            return (CheckFinding::new("kafka", section.brokers(), Err(error)), TopicIdSupport::Untold);
        }
    };

    let mut ids = TopicIdSupport::Told;
    let verdict = async {
        let topics = topics.as_ref().map_err(|error| monitor.explain(error, section.brokers()))?;
        let cluster = monitor.cluster().await;
        let cluster = cluster.map_err(|error| monitor.explain(&error, section.brokers()))?;
        let mut parts = vec![format!(
            "{}; {}",
            counted(cluster.brokers, "broker"),
            if section.is_encrypted() { "TLS" } else { "not encrypted" }
        )];
        if cluster.id.is_empty() {
            parts.push("no cluster ID".to_owned());
        }

        if let Some(message) = describe_other_cluster(context, sink, &cluster.id, topics).await {
            return Err(message);
        }

        let facts = monitor.topics(topics).await.map_err(|error| error.to_string())?;
        let stored = stored_offsets(context, sink).await.unwrap_or_default();
        for facts in facts {
            let name = facts.name.clone();
            let stored_status =
                StoredTopicStatus::new(&facts.state, stored.iter().find(|row| row.place.topic == name));
            let count = match facts.state {
                _ if stored_status == StoredTopicStatus::Recreated => {
                    return Err(stored_status.advice(&sink.name, &name));
                }
                TopicState::Exists { id, partitions } => {
                    if id.is_none() {
                        ids = TopicIdSupport::Untold;
                    }
                    partitions
                }
                TopicState::Unknown if stored_status == StoredTopicStatus::Absent => {
                    parts.push(stored_status.advice(&sink.name, &name));
                    continue;
                }
                TopicState::Unknown => return Err(obstacles::absent(&monitor, &name).await),
                TopicState::Error(reason) => return Err(format!("topic {name}: {reason}")),
            };
            let records = counted(count_offsets(&monitor, &name, count).await?, "record");
            let partitions = counted(count, "partition");
            parts.push(format!("topic {name}: {partitions}, up to {records}"));
        }

        if let Some(refusal) = obstacles::group(&monitor, section, sink).await {
            return Err(refusal);
        }

        let patterns = sink.topics.iter().filter(|topic| topic.starts_with('^'));
        for pattern in patterns.filter_map(|text| Topics::parse([text]).ok()?.patterns().first().cloned()) {
            if !topics.iter().any(|topic| pattern.matches(topic)) {
                parts.push(format!("no topic matches {} yet", pattern.text()));
            }
        }
        Ok(parts.join("; "))
    };

    let verdict = verdict.await;
    (CheckFinding::new("kafka", section.brokers(), verdict), ids)
}

/// Returns the number of offsets in all partitions of a topic, which is an upper limit for its records.
async fn count_offsets(monitor: &Monitor, topic: &str, partition_count: i32) -> Result<i64, String> {
    let partitions = cluster::partitions(topic, partition_count);
    let ends = monitor.ends(&partitions).await.map_err(|error| error.to_string())?;
    let mut offsets = 0;
    for (partition, ends) in partitions.iter().zip(ends) {
        let ends = ends.map_err(|reason| format!("{partition}: {reason}"))?;
        offsets += ends.high_watermark - ends.log_start;
    }
    Ok(offsets)
}

/// Describes the partitions that wait for an operator. They do not prevent a start, so this is a warning.
/// Fails only if the store cannot list its offsets at all.
async fn describe_halted(context: &CommandContext, sink: &SinkSection) -> Result<String, CommandError> {
    let rows = match stored_offsets(context, sink).await {
        Err(unsupported @ CommandError::Unsupported(_)) => return Err(unsupported),
        rows => rows.unwrap_or_default(),
    };
    let is_paused = |row: &&StatusRow| {
        HaltKind::of(row.state.as_deref(), row.state_reason.as_deref()) == Some(HaltKind::Paused)
    };
    let paused = rows.iter().filter(is_paused).count();
    let waiting =
        rows.iter().filter(|row| row.is_halted() || row.stored_state() == Some(StoredState::Paused));
    let stopped = waiting.count() - paused;
    let describe = |(count, state)| match count {
        0 => String::new(),
        1 => format!("; 1 partition is {state}, see: {}", command_hints::command("status")),
        more => format!("; {more} partitions are {state}, see: {}", command_hints::command("status")),
    };
    Ok([(stopped, "stopped"), (paused, "paused")].map(describe).concat())
}

/// Returns an error message if offsets were stored for another sink or target, because a claim would refuse
/// them.
async fn find_renamed_target(
    context: &CommandContext,
    sink: &SinkSection,
    targets: &[(Arc<str>, String)],
) -> Option<String> {
    stored_offsets(context, sink).await.ok()?.into_iter().find_map(|row| {
        let (topic, target) = targets.iter().find(|(topic, _)| *topic == row.place.topic)?;
        let here = StoredSinkName::new(&sink.name, target).to_string();
        let there = row.sink.filter(|there| *there != here)?;
        let reset =
            command_hints::command(format!("reset {} {topic} --to stored --reason \"...\"", sink.name));
        Some(format!(
            "the offset of {} belongs to {there:?}, but this configuration has {here:?}. A second sink \
             needs its own consumer group. If you renamed the sink or its table, run this with the new \
             configuration: {reset}",
            row.place
        ))
    })
}

/// Checks the mappings of the `writable` topics against their next records, and finds the DDL for all topics.
async fn check_mappings(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
    writable: &[Arc<str>],
    findings: &mut CheckReport,
) {
    let mut ddl = DdlCheck::begin(context, sink, topics).await;
    let fields = match &ddl {
        Some(ddl) => check_fields::check(context, sink, &*ddl.plan, writable, &mut findings.promoted).await,
        None => CheckReport::default(),
    };

    for topic in if ddl.is_some() { topics } else { writable } {
        let is_writable = writable.contains(topic);
        match read_sample(context, sink, topic, true).await {
            Ok(Some(sample)) => {
                if is_writable {
                    findings.checks.extend(mapping(context, sink, topic, &sample).await);
                }
                if let Some(ddl) = &mut ddl {
                    ddl.add_topic(topic, &sample).await;
                }
            }
            Err(failed) if is_writable => {
                findings.checks.push(CheckFinding::new("mapping", &**topic, Err(failed.message)))
            }
            _ => {}
        }
    }

    if let Some((finding, needed)) = ddl.and_then(DdlCheck::finish) {
        findings.checks.push(finding);
        findings.ddl.push(needed);
    }
    findings.checks.extend(fields.checks);
    findings.ddl.extend(fields.ddl);
}

/// Checks the target and returns the guarantee that the sink can give. `topic_ids` says whether the
/// brokers report topic ids, and is `None` if their check failed.
async fn check_target(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
    left_out: &[Arc<str>],
    topic_ids: Option<TopicIdSupport>,
    findings: &mut CheckReport,
) -> Result<Option<String>, CliError> {
    let shown = sink.target.shown();
    let preflight = match context.store(sink) {
        Ok(store) => {
            let found = async { Ok((store.preflight_with_cause().await?, store.advice().await?)) };
            found.await.map_err(|failure: oncesink::Failure| failure.to_string())
        }
        Err(failed) => Err(failed.message),
    };
    let ((preflight, offsets_problem), advice) = match preflight {
        Ok(found) => found,
        Err(problem) => {
            findings.checks.push(CheckFinding::new("target", shown, Err(problem)));
            return Ok(None);
        }
    };

    let inspected = context.registry.connector(sink)?.inspect(sink, topics, &operator_name()).await;
    let sharing = inspected.as_ref().map(|found| found.sharing).unwrap_or_default();
    findings.servers.add(sink, sharing, advice.capacity.clone());

    let (targets, warnings) = match inspected {
        Ok(found) => (Ok(found.targets), found.warnings),
        Err(SinkError::Failed(failure)) => {
            (Err(SinkError::Failed(failure.of_sink(&sink.name))), BTreeSet::new())
        }
        Err(bad) => (Err(bad), BTreeSet::new()),
    };
    findings.checks.push(CheckFinding::new(
        "target",
        &shown,
        match &targets {
            Ok(targets) => {
                let rows: Vec<String> =
                    targets.iter().map(|(topic, target)| format!("{topic} -> {target}")).collect();
                let encryption = preflight.encryption.map(|how| format!("; {how}")).unwrap_or_default();
                let role = preflight.role.map(|role| format!("; role {role}")).unwrap_or_default();
                Ok(format!("{}{encryption}{role}; {}", preflight.server_version, rows.join(", ")))
            }
            Err(error) => Err(error.to_string()),
        },
    ));
    for problem in advice.problems.iter().filter(|problem| !preflight.problems.contains(problem)) {
        findings.checks.push(CheckFinding::new("target", &shown, Err(problem.clone())));
    }
    findings.checks.extend(CheckFinding::from_advice("target", &shown, advice));
    for warning in warnings {
        findings.checks.push(if warning.fails_check {
            CheckFinding::new("table", warning.table, Err(warning.message))
        } else {
            CheckFinding::new("table", warning.table, Ok(warning.message)).warning_if(!warning.is_note)
        });
    }
    if topic_ids.is_some() {
        let writable = if targets.is_ok() { topics } else { &[] };
        check_mappings(context, sink, &[topics, left_out].concat(), writable, findings).await;
    }
    if topic_ids.is_some() && targets.is_ok() {
        for topic in topics {
            findings.checks.extend(event_ids(context, sink, topic).await);
        }
        findings.checks.extend(ids_shared_by_topics(context, sink, topics).await);
        findings.checks.extend(event_id_capacity(context, sink, topics).await);
    }
    let offsets = preflight.offsets.clone();
    let mut halted = String::new();
    let verdict = match preflight.problems.as_slice() {
        [] => match find_renamed_target(context, sink, targets.as_deref().unwrap_or_default()).await {
            Some(refusal) => Err(refusal),
            None => match describe_halted(context, sink).await {
                Ok(found) => {
                    halted = found;
                    Ok(format!("group {}{halted}", sink.group))
                }
                Err(unsupported) => Ok(format!("group {}; {unsupported}", sink.group)),
            },
        },
        // The output line begins with the name of the offsets table, so its own problem does not repeat it.
        problems => Err(offsets_problem.map_or_else(|| problems.join("; "), |problem| problem.to_string())),
    };
    let checklist = match (topic_ids, sink.target.cluster()) {
        (Some(_), Some(kafka)) => {
            super::transactions::checklist_for_sink(kafka, sink, targets.as_deref().unwrap_or_default()).await
        }
        _ => Vec::new(),
    };
    let has_passed = verdict.is_ok() && checklist.iter().all(|finding| finding.ok);
    findings
        .checks
        .push(CheckFinding::new("offsets", offsets.clone(), verdict).warning_if(!halted.is_empty()));
    findings.checks.extend(checklist);

    if has_passed
        && !topics.is_empty()
        && let Some(ids) = topic_ids
        && let Ok(targets) = targets
    {
        let tables: Vec<&str> = targets.iter().map(|(_, target)| target.as_str()).collect();
        let promise = DeliveryGuarantee {
            sink: &sink.name,
            group: &sink.group,
            offsets: &offsets,
            targets: &tables,
            policy: sink.on_bad_record,
            ids,
        };
        return Ok(Some(promise.to_string()));
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_is_marked_and_listed() {
        let findings = CheckReport {
            servers: ServerUsers::default(),
            checks: vec![
                CheckFinding::new("kafka", "b:9092", Ok("1 broker".into())),
                CheckFinding::new("offsets", "public.kafka_offsets", Err("no such table".into())),
            ],
            promises: vec!["orders: exactly once".into()],
            ddl: Vec::new(),
            promoted: PromotedFields::default(),
        };
        assert!(!findings.ok());
        assert_eq!(
            findings.text(Terminal::default()),
            "kafka    b:9092                ok   1 broker\noffsets  public.kafka_offsets  FIX  no such table\norders: exactly once"
        );
    }
}
