//! The part of `check` that maps the records of one topic.
//!
//! All records of the window are judged. The next few are also previewed, because they decide whether the sink
//! can start.

use std::collections::BTreeSet;

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::internal::Explanation;
use oncesink::internal::offline::{DdlPlan, UNDECIDED_DELETES};
use oncesink::internal::sink::RecordJudgement;
use oncesink::plan::{Account, Diagnostic, FieldPathMatch, Severity, Shown};
use oncesink::{Class, Part, Record, SinkError};

use super::causes::{TopicCauses, stops_partition};
use super::report::CheckFinding;
use super::target::route;
use crate::commands::CommandContext;
use crate::commands::shared::sample::{self, SAMPLED, TopicSample};
use crate::commands::shared::{cluster, tables};
use crate::output::counted;
use crate::registry::{RecordOutcome, TopicJudgement};

/// The codes of the warnings that no sampled record has some field. A larger sample can disprove them.
const ABSENCE_CODES: [&str; 3] = ["missing_condition_path", "always_omitted", "unmatched_exclusion"];

/// The check of one topic's mappings.
pub(super) struct MappingCheck<'c> {
    pub(super) context: &'c CommandContext,
    pub(super) sink: &'c SinkSection,
    pub(super) topic: &'c str,
    pub(super) sample: &'c TopicSample,
    /// The SQL that `check` prints, if the sink has tables.
    pub(super) plan: Option<&'c dyn DdlPlan>,
}

impl MappingCheck<'_> {
    /// Returns a summary, followed by each cause of bad records and each warning. There is none if the connector
    /// cannot preview records.
    pub(super) async fn run(&self) -> Vec<CheckFinding> {
        self.findings().await.unwrap_or_else(|why| vec![CheckFinding::problem("mapping", self.topic, why)])
    }

    /// Returns the causes that would remain after the printed SQL, for a sink that cannot be opened without it.
    pub(super) async fn run_with_planned_tables(&self) -> Vec<CheckFinding> {
        let Self { sink, topic, sample, plan, .. } = *self;
        let records = sample.window();

        // The check of the target reports why the mappings or the schemas cannot be used.
        let judged = sink.schemas.answer(&records, || plan?.judge(topic, &records)).await;
        let Ok(Some(judgements)) = judged else { return Vec::new() };
        TopicCauses::new(sink, sample, plan, &records, judgements).findings(sink, topic, false)
    }

    async fn findings(&self) -> Result<Vec<CheckFinding>, Explanation> {
        let Self { context, sink, topic, sample, plan } = *self;

        // The next records show what the sink does first.
        let next = sample.records(SAMPLED.max(sample.waiting_partitions()));
        let (field_count, previewed) = match sample::previewed(context, sink, topic, next.clone()).await {
            Ok(previewed) => previewed,
            Err(SinkError::Failed(failure))
                if matches!(failure.class, Class::Transient | Class::SickObject) =>
            {
                return Err(Explanation::from(&failure));
            }
            Err(_) => return Ok(Vec::new()),
        };
        let (statements, mut warnings) =
            tables::check_pending_statements(context, sink, topic, &previewed).await?;
        let Some(outlook) = &previewed.outlook else { return Ok(Vec::new()) };

        // The whole window shows what it will meet later.
        let mut records = sample.window();
        let mut judged = sample::judged(context, sink, topic, &records).await.unwrap_or_else(|error| {
            warnings.push(format!(
                "only the next records were judged, because later ones cannot be mapped: {error}"
            ));
            records = next;
            TopicJudgement {
                records: previewed.becomes.iter().map(judgement).collect(),
                account: previewed.account.clone(),
            }
        });
        self.complete_account(&mut judged.account, &previewed.account).await;
        let account = judged.account;

        // For managed tables, the oldest and newest records have already decided this.
        if let Some(failure) = account.failure().filter(|_| previewed.managed.is_empty()) {
            return Err(failure.into());
        }

        let causes = TopicCauses::new(sink, sample, plan, &records, judged.records);
        let mut remarks = self.remarks(&account, &causes);
        remarks.extend(warnings.into_iter().map(|warning| CheckFinding::warning("mapping", topic, warning)));

        // The summary has the worst verdict of all.
        let mut summary = match (causes.records, causes.bad_records) {
            (0, _) => vec!["no records to sample yet".to_owned()],
            (all, 0) => {
                let (known, fields) = account.fields.unwrap_or((outlook.known, field_count));
                vec![
                    format!("{} sampled", counted(all, "record")),
                    self.describe_fields(&account, known, fields),
                ]
            }
            (all, _) => vec![format!("{} sampled, {}", counted(all, "record"), causes.describe_unwritten())],
        };
        summary.extend((causes.bad_records == 0).then(|| context.output.list(outlook.way.split("; "), "; ")));
        let summary = [Vec::from_iter(self.schemas_used(&records)), summary].concat().join("; ");

        let rejects_all = self.rejects_all(&previewed.becomes);
        let fails = rejects_all || causes.fail() || remarks.iter().any(|remark| !remark.ok);
        let verdict = if fails { Err(summary) } else { Ok(summary) };
        let summary = CheckFinding::new("mapping", route(context, topic, &previewed.target), verdict)
            .warning_if(causes.bad_records > 0 || remarks.iter().any(CheckFinding::is_warning));

        let statements = statements.into_iter().map(|text| CheckFinding::new("mapping", topic, Ok(text)));
        let causes = causes.findings(sink, topic, rejects_all);
        Ok([summary].into_iter().chain(causes).chain(remarks).chain(statements).collect())
    }

    /// Returns whether the next records show that the mapping does not fit the topic at all.
    fn rejects_all(&self, outcomes: &[RecordOutcome]) -> bool {
        let Self { sink, sample, .. } = *self;
        let bad = Vec::from_iter(outcomes.iter().filter_map(|outcome| outcome.as_ref().err()));

        let are_all_bad =
            bad.len() == outcomes.len() && !bad.iter().all(|bad| sample.is_in_dead_letter_range(bad));
        let writes_nothing = outcomes.iter().flatten().all(Vec::is_empty);
        let will_stop =
            sample.has_waiting() && bad.iter().any(|bad| stops_partition(sink, sample, bad.reason, bad));
        are_all_bad || (will_stop && writes_nothing)
    }

    /// Adds to the report on the window what only other records show.
    async fn complete_account(&self, account: &mut Account, of_next_records: &Account) {
        // A warning that most of the next records cause can go unnoticed among many earlier ones.
        for warning in of_next_records.diagnostics.iter().filter(|one| !ABSENCE_CODES.contains(&one.code)) {
            if account.diagnostics.iter().all(|known| known.name() != warning.name()) {
                account.diagnostics.push(warning.clone());
            }
        }
        if self.sink.start_group.is_none() {
            account.diagnostics.retain(|one| one.shown != Shown::AtTakeover);
        }

        self.find_rare_paths(&mut account.places).await;
    }

    /// Looks among the oldest records for the field paths that the window lacks. A path that is found there is
    /// rare, and not misspelled. If those records cannot be read, the paths are reported as missing.
    async fn find_rare_paths(&self, paths: &mut [FieldPathMatch]) -> Option<()> {
        let Self { context, sink, topic, .. } = *self;
        paths.iter().find(|path| path.is_missing())?;

        let kafka = &context.config.kafka;
        let monitor = cluster::monitor(kafka).ok()?;
        let parts = sample::oldest_and_newest(&monitor, kafka, sink, topic, tables::SAMPLED).await.ok()??;
        let records = Vec::from_iter(parts.iter().flat_map(Part::records));
        let older = sample::judged(context, sink, topic, &records).await.ok()?;

        for (path, again) in paths.iter_mut().zip(older.account.places) {
            if path.is_missing() && again.column == path.column && again.found > 0 {
                *path = again;
            }
        }
        Some(())
    }

    /// Returns a finding for each remark about the fields of the records.
    fn remarks(&self, account: &Account, causes: &TopicCauses) -> Vec<CheckFinding> {
        let Self { sink, topic, sample, .. } = *self;
        let is_reported = |remark: &Diagnostic| {
            remark.decision.is_some_and(|named| causes.has_decision(named, &remark.subject))
        };

        let fails = |remark: &Diagnostic| match remark.code {
            // A path that no record has is usually misspelled.
            "missing_path" => true,
            // A filter that selects rare records can match none of a sample, which must not block a working
            // sink.
            "unmatched_mapping" => !causes.has_written_record && !sample.has_stored_offsets(),
            UNDECIDED_DELETES => sink.on_bad_record != OnBadRecord::DeadLetter,
            _ => false,
        };

        let remarks = account.about_sample().into_iter().chain(account.shown(Shown::AtTakeover).cloned());
        let finding = |remark: Diagnostic| {
            let mut why = Explanation::from(&remark);
            why.text += advice_for_rare_field(&remark, &account.places);
            CheckFinding::explained("mapping", topic, !fails(&remark), why)
                .warning_if(remark.severity != Severity::Note)
        };
        remarks.filter(|remark| !is_reported(remark)).map(finding).collect()
    }

    /// Describes how many of the sampled fields are used, and which of the configured field paths were found.
    fn describe_fields(&self, account: &Account, known: usize, fields: usize) -> String {
        let has_columns = self.context.registry.sink_entry(self.sink).is_none_or(|entry| entry.has_columns);
        let used = match &account.unknown_fields_column {
            _ if !has_columns => "are used".to_owned(),
            Some(column) => format!("have a column or are kept in {column}"),
            None => "have a column".to_owned(),
        };
        let mut parts = vec![format!("{known} of {fields} fields {used}")];

        let found = account.places.iter().filter(|path| path.found > 0);
        let mut seen = BTreeSet::new();
        let found = Vec::from_iter(found.map(ToString::to_string).filter(|text| seen.insert(text.clone())));
        if !found.is_empty() {
            parts.push(self.context.output.list(found, ", "));
        }
        parts.join("; ")
    }

    /// Names the schemas with which these records were read.
    fn schemas_used(&self, records: &[Record<'_>]) -> Option<String> {
        let frames = records.iter().flat_map(|record| [record.framed_key(), record.framed_value()]);
        let ids: BTreeSet<_> = frames.filter_map(|framed| Some(framed.ok()??.0)).collect();
        let named = |id| Some(format!("schema {id} ({})", self.sink.schemas.known(id)?.language));
        let used: Vec<String> = ids.into_iter().filter_map(named).collect();
        (!used.is_empty()).then(|| self.context.output.list(used, ", "))
    }
}

fn judgement(outcome: &RecordOutcome) -> RecordJudgement {
    match outcome {
        Ok(rows) => RecordJudgement::good(!rows.is_empty()),
        Err(bad) => bad.clone().into(),
    }
}

/// Suggests `optional` after the remark that no sampled record has the field path of a column.
fn advice_for_rare_field(remark: &Diagnostic, paths: &[FieldPathMatch]) -> &'static str {
    let is_about =
        |path: &FieldPathMatch| path.option.is_none() && remark.subject == format!("columns.{}", path.column);
    if remark.code == "missing_path" && paths.iter().any(is_about) {
        "; if a field is only rare, set optional = true for its column, which then gets NULL from every record \
         without it"
    } else {
        ""
    }
}
