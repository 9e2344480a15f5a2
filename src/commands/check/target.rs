//! The part of `check` that examines a sink's database: its connection, tables, mappings and stored offsets.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::entries::TargetCheck;
use oncesink::internal::store::events::TableAccess;
use oncesink::internal::store::halts::{HaltKind, IF_RENAMED, UNDO_OR_OWN_GROUP};
use oncesink::internal::store::{StoredSinkName, StoredState};
use oncesink::internal::{DeliveryGuarantee, Explanation, TopicIdSupport};
use oncesink::plan::{Diagnostic, Severity};
use oncesink::store::operator_rules::{CommandError, StatusRow, StoreCheckReport};
use oncesink::{SinkError, command_hints};

use super::capacity::event_id_capacity;
use super::ddl::DdlCheck;
use super::mapping::MappingCheck;
use super::records::{event_ids, ids_shared_by_topics, read_window};
use super::report::{CheckFinding, CheckReport};
use super::stored_offsets;
use super::{fields, transactions};
use crate::commands::{CommandContext, operator_name};
use crate::exit::CliError;

/// A topic, and the name of the table that it is written to.
type TopicTarget = (Arc<str>, String);

/// The check of one sink's database.
pub(super) struct DatabaseCheck<'c> {
    pub(super) context: &'c CommandContext,
    pub(super) sink: &'c SinkSection,
    /// The topics that the sink would read.
    pub(super) topics: &'c [Arc<str>],
    /// The topics that match a pattern, but that the sink leaves out because it cannot write them.
    pub(super) left_out: &'c [Arc<str>],
    /// Whether the brokers report topic IDs. It is `None` if their check has failed, and no record is read
    /// then.
    pub(super) topic_ids: Option<TopicIdSupport>,
}

/// What the store says about its server and its internal tables.
struct StoreFacts {
    report: StoreCheckReport,
    /// The problem of the offsets table, without the table's name.
    offsets_problem: Option<String>,
    advice: TargetCheck,
}

impl DatabaseCheck<'_> {
    /// Adds the findings to the report. Returns the guarantee that the sink can give, if it has topics and
    /// its tables and offsets are usable.
    pub(super) async fn run(&self, report: &mut CheckReport) -> Result<Option<String>, CliError> {
        // All steps use its store and its session. If there is none, `connect` reports the reason.
        let _inspector = self.context.registry.inspector(self.sink);
        let store = match self.connect().await {
            Ok(store) => store,
            Err(problem) => {
                report.checks.push(CheckFinding::new("target", self.sink.target.shown(), Err(problem)));
                return Ok(None);
            }
        };

        let targets = self.check_tables(&store.report, store.advice, report).await?;
        let can_read_records = self.topic_ids.is_some();
        if can_read_records {
            let writable = if targets.is_some() { self.topics } else { &[] };
            self.check_mappings(writable, report).await;
        }
        if can_read_records && targets.is_some() {
            self.check_dedupe(report).await;
        }

        let known_targets = targets.as_deref().unwrap_or_default();
        let first_offsets_check = report.checks.len();
        report.checks.push(self.check_offsets(&store.report, store.offsets_problem, known_targets).await);
        if can_read_records && let Some(kafka) = self.sink.target.cluster() {
            report.checks.extend(transactions::checklist_for_sink(kafka, self.sink, known_targets).await);
        }

        if !report.is_ok_since(first_offsets_check) || self.topics.is_empty() {
            return Ok(None);
        }
        Ok(targets.and_then(|targets| self.guarantee(&store.report.offsets, &targets)))
    }

    async fn connect(&self) -> Result<StoreFacts, String> {
        let store = self.context.store(self.sink).map_err(|error| error.message)?;
        let (report, cause) = store.preflight_with_cause().await.map_err(|failure| failure.to_string())?;
        let advice = store.advice().await.map_err(|failure| failure.to_string())?;
        Ok(StoreFacts { report, offsets_problem: cause.map(|problem| problem.to_string()), advice })
    }

    /// Opens the sink, and reports on its server and its tables. Returns the table of each topic, or `None`
    /// if the sink cannot be opened.
    async fn check_tables(
        &self,
        store: &StoreCheckReport,
        advice: TargetCheck,
        report: &mut CheckReport,
    ) -> Result<Option<Vec<TopicTarget>>, CliError> {
        let sink = self.sink;
        let inspected =
            self.context.registry.connector(sink)?.inspect(sink, self.topics, &operator_name()).await;
        let sharing = inspected.as_ref().map(|found| found.sharing).unwrap_or_default();
        report.servers.add(sink, sharing, advice.capacity.clone());

        let mut targets = None;
        let (mut warnings, mut written) = (BTreeSet::new(), Vec::new());
        let database = sink.target.shown();
        report.checks.push(match inspected {
            Ok(found) => {
                (warnings, written) = (found.warnings, found.written);
                let server = describe_server(self.context, store, targets.insert(found.targets));
                CheckFinding::new("target", &database, Ok(server))
            }
            Err(SinkError::Failed(failure)) => {
                CheckFinding::problem("target", &database, &failure.of_sink(&sink.name))
            }
            Err(error) => CheckFinding::problem("target", &database, &error),
        });

        // The problems of the store are reported with the offsets.
        for problem in advice.problems.iter().filter(|problem| !store.problems.contains(problem)) {
            report.checks.push(CheckFinding::new("target", &database, Err(problem.clone())));
        }
        report.checks.extend(CheckFinding::from_advice("target", &database, advice));
        report.checks.extend(warnings.into_iter().map(table_finding));
        if sink.on_bad_record == OnBadRecord::DeadLetter && store.problems.is_empty() {
            report.checks.extend(self.check_dead_letters(&written).await?);
        }
        Ok(targets)
    }

    /// Checks that the sink can save dead letters, and who can read them.
    async fn check_dead_letters(&self, written: &[TableAccess]) -> Result<Vec<CheckFinding>, CliError> {
        let database = self.sink.target.shown();
        let problem = |problem: String| CheckFinding::new("target", &database, Err(problem));

        Ok(match self.context.store(self.sink)?.check_dead_letters(written).await {
            Ok(found) => {
                let problems = Vec::from_iter(found.problems.iter().cloned().map(problem));
                problems.into_iter().chain(CheckFinding::from_advice("target", &database, found)).collect()
            }
            Err(failure) => vec![problem(failure.to_string())],
        })
    }

    /// Checks the mappings of the `writable` topics against their records, and finds the DDL for all topics.
    async fn check_mappings(&self, writable: &[Arc<str>], report: &mut CheckReport) {
        let Self { context, sink, .. } = *self;
        let all_topics = [self.topics, self.left_out].concat();
        let mut ddl = DdlCheck::begin(context, sink, &all_topics).await;
        report.checks.extend(ddl.iter().flat_map(DdlCheck::template_findings));
        let fields = match &mut ddl {
            Some(ddl) => fields::check(context, sink, &mut *ddl.plan, writable, &mut report.promoted).await,
            None => CheckReport::default(),
        };

        let sampled_topics = if ddl.is_some() { &all_topics } else { writable };
        for topic in sampled_topics {
            let is_writable = writable.contains(topic);
            let sample = match read_window(context, sink, topic).await {
                Ok(Some(sample)) => sample,
                Err(error) if is_writable => {
                    report.checks.push(CheckFinding::new("mapping", &**topic, Err(error.message)));
                    continue;
                }
                Ok(None) | Err(_) => continue,
            };

            // The verdict on a bad record depends on whether there is SQL for it.
            let column_warnings = match &mut ddl {
                Some(ddl) => ddl.add_topic(topic, &sample).await,
                None => Vec::new(),
            };
            let plan = ddl.as_ref().map(|ddl| &*ddl.plan);
            let mapping = MappingCheck { context, sink, topic, sample: &sample, plan };

            if is_writable {
                report.checks.extend(mapping.run().await);
                if let Some(message) = &sample.failed_batch {
                    report.checks.push(CheckFinding::new("mapping", &**topic, Err(message.clone())));
                }
            } else if !self.left_out.contains(topic) {
                report.checks.extend(mapping.run_with_planned_tables().await);
            }
            report.checks.extend(column_warnings);
        }

        if let Some((finding, needed)) = ddl.and_then(DdlCheck::finish) {
            report.checks.push(finding);
            report.ddl.push(needed);
        }
        report.checks.extend(fields.checks);
        report.ddl.extend(fields.ddl);
    }

    async fn check_dedupe(&self, report: &mut CheckReport) {
        let Self { context, sink, topics, .. } = *self;
        for topic in topics {
            report.checks.extend(event_ids(context, sink, topic).await);
        }
        report.checks.extend(ids_shared_by_topics(context, sink, topics).await);
        report.checks.extend(event_id_capacity(context, sink, topics).await);
    }

    /// Checks the internal tables, and that the stored offsets belong to this sink and its tables.
    async fn check_offsets(
        &self,
        store: &StoreCheckReport,
        offsets_problem: Option<String>,
        targets: &[TopicTarget],
    ) -> CheckFinding {
        let Self { context, sink, .. } = *self;
        let finding = |verdict| CheckFinding::new("offsets", &store.offsets, verdict);

        if !store.problems.is_empty() {
            return finding(Err(offsets_problem.unwrap_or_else(|| store.problems.join("; "))));
        }
        if let Some(refusal) = find_renamed_target(context, sink, targets).await {
            return finding(Err(refusal));
        }

        let rows = match stored_offsets(context, sink).await {
            Err(unsupported @ CommandError::Unsupported(_)) => {
                return finding(Ok(format!("group {}; {unsupported}", sink.group)));
            }
            rows => rows.unwrap_or_default(),
        };

        // Partitions that wait for an operator do not prevent a start, so they are only a warning.
        let halted = describe_halted(&rows);
        finding(Ok(format!("group {}{halted}", sink.group))).warning_if(!halted.is_empty())
    }

    fn guarantee(&self, offsets_table: &str, targets: &[TopicTarget]) -> Option<String> {
        let tables: Vec<&str> = targets.iter().map(|(_, table)| table.as_str()).collect();
        let guarantee = DeliveryGuarantee {
            sink: &self.sink.name,
            group: &self.sink.group,
            offsets: offsets_table,
            targets: &tables,
            policy: self.sink.on_bad_record,
            ids: self.topic_ids?,
        };
        Some(guarantee.to_string())
    }
}

/// Returns a text such as `PostgreSQL 18.1; TLS; role app; orders -> public.orders`.
fn describe_server(context: &CommandContext, store: &StoreCheckReport, targets: &[TopicTarget]) -> String {
    let routes = targets.iter().map(|(topic, tables)| route(context, topic, tables));
    let encryption = store.encryption.as_ref().map(|method| format!("; {method}")).unwrap_or_default();
    let role = store.role.as_ref().map(|role| format!("; role {role}")).unwrap_or_default();
    format!("{}{encryption}{role}; {}", store.server_version, context.output.list(routes, "; "))
}

/// Returns a text such as `orders -> public.orders, public.lines`.
pub(super) fn route(context: &CommandContext, topic: &str, tables: &str) -> String {
    format!("{topic} -> {}", context.output.list(tables.split(", "), ", "))
}

fn table_finding(warning: Diagnostic) -> CheckFinding {
    CheckFinding::explained("table", &warning.subject, true, Explanation::from(&warning))
        .warning_if(warning.severity != Severity::Note)
}

/// Describes the partitions that wait for an operator. The text is empty, or begins with a semicolon.
fn describe_halted(rows: &[StatusRow]) -> String {
    let is_paused = |row: &&StatusRow| {
        HaltKind::of(row.state.as_deref(), row.state_reason.as_deref()) == Some(HaltKind::Paused)
    };
    let is_waiting = |row: &&StatusRow| row.is_halted() || row.stored_state() == Some(StoredState::Paused);
    let paused = rows.iter().filter(is_paused).count();
    let stopped = rows.iter().filter(is_waiting).count() - paused;

    let describe = |count, state| match count {
        0 => String::new(),
        1 => format!("; 1 partition is {state}, see: {}", command_hints::command("status")),
        more => format!("; {more} partitions are {state}, see: {}", command_hints::command("status")),
    };
    describe(stopped, "stopped") + &describe(paused, "paused")
}

/// Returns an error message if offsets were stored for another sink or target, because a claim would refuse
/// them.
async fn find_renamed_target(
    context: &CommandContext,
    sink: &SinkSection,
    targets: &[TopicTarget],
) -> Option<String> {
    stored_offsets(context, sink).await.ok()?.into_iter().find_map(|row| {
        let (topic, target) = targets.iter().find(|(topic, _)| *topic == row.place.topic)?;
        let configured = StoredSinkName::new(&sink.name, target);
        let stored =
            row.sink.filter(|stored| !StoredSinkName::is_continued(stored, &configured.to_string()))?;
        let difference = match StoredSinkName::parse(&stored).and_then(|stored| stored.changes_in(configured))
        {
            Some(changes) => format!("belongs to other tables: this configuration {changes}"),
            None => format!("belongs to {stored:?}, but this configuration has {:?}", configured.to_string()),
        };

        let reset =
            command_hints::command(format!("reset {} {topic} --to stored --reason \"...\"", sink.name));
        Some(format!(
            "the offset of {} {difference}. {UNDO_OR_OWN_GROUP}. {IF_RENAMED}, run: {reset}",
            row.place
        ))
    })
}
