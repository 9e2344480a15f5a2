//! The part of `check` that lists the fields in a column for unknown fields, and implements `--promote`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use oncesink::config::SinkSection;
use oncesink::internal::offline::{DdlPlan, FieldSurvey, TemplateColumn};
use oncesink::{Part, command_hints};

use super::ddl::NeededDdl;
use super::report::{CheckFinding, CheckReport};
use crate::commands::CommandContext;
use crate::commands::shared::{cluster, sample, tables};

/// How long a mere list of names may wait for its table, which may be locked.
const LISTING_TIMEOUT: Duration = Duration::from_secs(10);

/// The values of `--promote`, and those of them that some sink collects.
#[derive(Debug, Default)]
pub(super) struct PromotedFields {
    wanted: Vec<String>,
    found: BTreeSet<String>,
}

impl PromotedFields {
    pub(super) fn new(fields: &[String]) -> Self {
        Self { wanted: BTreeSet::from_iter(fields).into_iter().cloned().collect(), found: BTreeSet::new() }
    }

    /// Returns a problem for each field that was not found.
    pub(super) fn findings(&self) -> impl Iterator<Item = CheckFinding> {
        self.wanted.iter().filter(|field| !self.found.contains(*field)).map(|field| {
            let problem = format!(
                "no value of {field:?} was found among the collected fields; use a name that check lists"
            );
            CheckFinding::new("fields", "--promote", Err(problem))
        })
    }

    /// Returns the finding for a problem, which fails the check only if the user has asked for a promotion.
    fn problem(&self, place: &str, text: String) -> CheckFinding {
        if self.wanted.is_empty() {
            CheckFinding::warning("fields", place, text)
        } else {
            CheckFinding::new("fields", place, Err(text))
        }
    }
}

/// Examines the columns for unknown fields of one sink.
pub(super) async fn check(
    context: &CommandContext,
    sink: &SinkSection,
    plan: &mut dyn DdlPlan,
    topics: &[Arc<str>],
    promoted: &mut PromotedFields,
) -> CheckReport {
    let mut report = CheckReport::default();
    let (mut columns, mut templates) = (BTreeSet::new(), TemplateColumns::default());
    for topic in topics {
        match survey_records(context, sink, plan, topic, &promoted.wanted, &columns).await {
            Ok(surveys) => {
                for mut survey in surveys.into_iter().filter(|survey| columns.insert(survey.column())) {
                    let read = read_rows(context, sink, &mut *survey, promoted).await;
                    if read.is_ok() {
                        templates.add(&*survey, &promoted.wanted);
                    }
                    describe(sink, &*survey, read, promoted, &mut report);
                }
            }
            Err(why) => report.checks.push(promoted.problem(topic, why)),
        }
    }
    report.ddl.extend(templates.ddl(sink));
    report
}

/// The statements that can add a promoted field to a template, by the template and the field. Several
/// mappings can share a template, whose column must then suit the values of all of them.
#[derive(Default)]
struct TemplateColumns(BTreeMap<(String, String), Vec<String>>);

impl TemplateColumns {
    fn add(&mut self, survey: &dyn FieldSurvey, fields: &[String]) {
        for field in fields {
            let Some(TemplateColumn { template, statements }) = survey.template_column(field) else {
                continue;
            };
            let common = self.0.entry((template, field.clone())).or_insert_with(|| statements.clone());
            common.retain(|statement| statements.contains(statement));
        }
    }

    fn ddl(self, sink: &SinkSection) -> Option<NeededDdl> {
        let statement = |((template, field), statements): ((String, String), Vec<String>)| {
            statements.into_iter().next().unwrap_or_else(|| {
                format!(
                    "-- No column of {template:?} suits {field:?} in all tables, so new tables collect it.\n"
                )
            })
        };
        let statements = String::from_iter(self.0.into_iter().map(statement));

        let sql =
            format!("-- Sink {}. New tables get their columns from the template.\n{statements}", sink.name);
        (!statements.is_empty()).then(|| NeededDdl { sink: sink.name.clone(), sql })
    }
}

/// Begins the surveys for a topic with its oldest and newest records, unless all its columns are `known`.
async fn survey_records(
    context: &CommandContext,
    sink: &SinkSection,
    plan: &mut dyn DdlPlan,
    topic: &str,
    wanted: &[String],
    known: &BTreeSet<String>,
) -> Result<Vec<Box<dyn FieldSurvey>>, String> {
    if plan.field_surveys(topic, &[], &[])?.iter().all(|survey| known.contains(&survey.column())) {
        return Ok(Vec::new());
    }

    let kafka = &context.config.kafka;
    let monitor = cluster::monitor(kafka).map_err(|failed| failed.message)?;
    let parts = sample::oldest_and_newest(&monitor, kafka, sink, topic, tables::SAMPLED)
        .await
        .map_err(|failed| failed.message)?;
    let records = Vec::from_iter(parts.iter().flatten().flat_map(Part::records));

    let added = context.registry.add_named_tables(sink, plan, topic, &records).await;
    added.map_err(|error| error.to_string())?;

    let begin = || plan.field_surveys(topic, &records, wanted);
    sink.schemas.answer(&records, begin).await.map_err(|failure| failure.to_string())?
}

async fn read_rows(
    context: &CommandContext,
    sink: &SinkSection,
    survey: &mut dyn FieldSurvey,
    promoted: &PromotedFields,
) -> Result<(), String> {
    let limit = if promoted.wanted.is_empty() { LISTING_TIMEOUT } else { Duration::MAX };
    match tokio::time::timeout(limit, context.registry.read_fields(sink, survey)).await {
        Ok(read) => read.map_err(|failure| format!("the stored rows could not be read: {failure}")),
        Err(_) => Err("the stored rows could not be read in time".to_owned()),
    }
}

fn describe(
    sink: &SinkSection,
    survey: &dyn FieldSurvey,
    read: Result<(), String>,
    promoted: &mut PromotedFields,
    report: &mut CheckReport,
) {
    // Each name is a possible argument of `--promote`, so all are listed. A long line is broken at the
    // semicolons.
    let names = Vec::from_iter(survey.names().chunks(10).map(|names| names.join(", "))).join("; ");
    let column = survey.column();
    if !names.is_empty() {
        // A role that may only insert cannot read the table, which is no reason for a warning.
        let remark = read.clone().err().unwrap_or_else(|| {
            format!(
                "{} prints the SQL that gives one its own column",
                command_hints::command("check --promote FIELD")
            )
        });
        report.checks.push(CheckFinding::new("fields", &column, Ok(format!("collects {names}; {remark}"))));
    }

    let mut statements = String::new();
    for field in &promoted.wanted {
        let Some(promotion) = read.clone().err().map(Err).or_else(|| survey.promotion(field)) else {
            continue;
        };
        promoted.found.insert(field.clone());
        match promotion {
            Ok(sql) => statements += &sql,
            Err(why) => report.checks.push(promoted.problem(&column, format!("field {field:?}: {why}"))),
        }
    }

    if !statements.is_empty() {
        statements.extend(survey.guards(&promoted.wanted));
        let sql = format!(
            "-- Sink {}. The types fit the values that are stored now, so pause the sink until this has run.\n{statements}",
            sink.name
        );
        report.ddl.push(NeededDdl { sink: sink.name.clone(), sql });
    }
}
