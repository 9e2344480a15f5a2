//! The checks of `check` that look at sample records: the mapping and the event ids.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::internal::offline::without_advice;
use oncesink::plan::{Account, FieldPathMatch, Preview, Severity, Shown};
use oncesink::{BadRecord, Class, Part, Reason, Record, SinkError, command_hints};

use super::report::CheckFinding;
use crate::commands::CommandContext;
use crate::commands::shared::cluster;
use crate::commands::shared::sample::{self, SAMPLED, TopicSample};
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::TopicPreview;

/// Which records of each partition a sample has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SampleExtent {
    /// The records that the sink reads next, or the newest ones if none is waiting.
    Next,
    NextAndNewest,
}

/// Returns `None` if the topic does not exist.
pub(super) async fn read_sample(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    extent: SampleExtent,
) -> Result<Option<TopicSample>, CliError> {
    let with_newest = extent == SampleExtent::NextAndNewest;
    let monitor = cluster::monitor(&context.config.kafka)?;
    let mut sample = TopicSample::read(context, &monitor, sink, topic, SAMPLED, with_newest).await?;
    if let Some(sample) = &mut sample {
        sample.read_operator_decisions(context, sink, topic).await;
    }
    Ok(sample)
}

/// Checks that the next records have the id that `dedupe` names. This works for every connector.
pub(super) async fn event_ids(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Option<CheckFinding> {
    let dedupe = sink.dedupe.as_ref()?;
    let sample = match read_sample(context, sink, topic, SampleExtent::Next).await {
        Ok(sample) => sample?,
        Err(failed) => return Some(CheckFinding::new("dedupe", topic, Err(failed.message))),
    };

    let records = sample.records(SAMPLED);
    let bad: Vec<BadRecord> = records.iter().filter_map(|record| dedupe.refuses(record)).collect();
    let (all, good) = (records.len(), records.len() - bad.len());

    let first = bad.first().map(|first| format!("; the first without an id is {first}")).unwrap_or_default();
    let mut text = format!("{dedupe}; {good} of {all} sampled records have an id{first}");
    let unlike = dedupe.unlike_copies(&records);
    if unlike > 0 {
        text += &format!(
            "; {unlike} would be dropped as duplicates although their values differ. Check that this \
             id identifies a single event"
        );
    }

    let nulls = dedupe.null_warnings(&records);
    for warning in &nulls {
        text += &format!("; {warning}");
    }

    let is_wrong = good == 0 && bad.iter().any(|bad| !sample.is_in_dead_letter_range(bad));
    let finding = CheckFinding::new("dedupe", topic, if is_wrong { Err(text) } else { Ok(text) });
    Some(finding.warning_if(good < all || unlike > 0 || !nulls.is_empty()))
}

/// Warns if different events in different topics have the same id, as when each producer counts from 1.
pub(super) async fn ids_shared_by_topics(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> Option<CheckFinding> {
    let dedupe = sink.dedupe.as_ref().filter(|_| topics.len() > 1)?;
    let mut samples = Vec::new();
    for topic in topics {
        // The mapping check reports why a topic cannot be read.
        samples.extend(read_sample(context, sink, topic, SampleExtent::Next).await.ok().flatten());
    }
    let samples: Vec<Vec<Record<'_>>> = samples.iter().map(|sample| sample.records(SAMPLED)).collect();
    let within_topics: usize = samples.iter().map(|records| dedupe.unlike_copies(records)).sum();
    let shared = dedupe.unlike_copies(&samples.concat()).saturating_sub(within_topics);
    let warning = format!(
        "{shared} sampled records have the id of a different record in another topic, and would be dropped. \
         If each topic has its own ids, add \"topic\" to dedupe, as in dedupe = [\"topic\", \"header:id\"], \
         with which an event that is in two topics is written twice"
    );
    (shared > 0).then(|| CheckFinding::warning("dedupe", &sink.name, warning))
}

/// Checks what the next records would become. Returns `None` if the connector cannot preview records.
pub(super) async fn mapping(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    sample: &TopicSample,
) -> Option<CheckFinding> {
    let records = sample.records(SAMPLED.max(sample.waiting_partitions()));
    let (fields, mut previewed) = match sample::previewed(context, sink, topic, records.clone()).await {
        Ok(previewed) => previewed,
        Err(SinkError::Failed(failure)) if matches!(failure.class, Class::Transient | Class::SickObject) => {
            return Some(CheckFinding::new("mapping", topic, Err(failure.to_string())));
        }
        // This connector cannot preview records.
        Err(_) => return None,
    };
    let (statements, after_statements) =
        match crate::commands::shared::tables::check_pending_statements(context, sink, topic, &previewed)
            .await
        {
            Ok(statements) => statements,
            Err(why) => return Some(CheckFinding::new("mapping", topic, Err(why))),
        };
    find_rare_paths(context, sink, topic, &mut previewed.account.places).await;
    let outlook = previewed.outlook?;

    let newest = preview_newest(context, sink, topic, sample).await;
    if let Some(Ok(newest)) = &newest {
        add_new_warnings(&mut previewed.account, &newest.account);
    }
    // For managed tables, the oldest and newest records have already decided this.
    if let Some(failure) = previewed.account.failure().filter(|_| previewed.managed.is_empty()) {
        return Some(CheckFinding::new("mapping", topic, Err(failure.to_string())));
    }

    let schemas = Vec::from_iter(schemas_used(sink, &records));
    let subject = format!("{topic} -> {}", previewed.target);
    let mut bad: Vec<&BadRecord> =
        previewed.becomes.iter().filter_map(|becomes| becomes.as_ref().err()).collect();
    // A record that will stop its partition matters more than one that will be skipped.
    bad.sort_by_key(|bad| sink.on_bad_record == OnBadRecord::Skip && bad.reason.is_skippable());
    let sampled = previewed.becomes.len();
    if sink.start_group.is_none() {
        previewed.account.diagnostics.retain(|one| one.shown != Shown::AtTakeover);
    }
    let takeover = Vec::from_iter(previewed.account.shown(Shown::AtTakeover).map(ToString::to_string));
    let has_warnings = previewed.account.diagnostics.iter().any(|one| one.severity == Severity::Warning);
    let records = match sampled {
        0 => {
            let text = [takeover, vec!["no records to sample yet".to_owned(), outlook.way]].concat();
            return Some(CheckFinding::new("mapping", subject, Ok(text.join("; "))).warning_if(has_warnings));
        }
        some => counted(some, "record"),
    };

    let (known, fields) = previewed.account.fields.unwrap_or((outlook.known, fields));
    let remarks: Vec<String> = previewed.account.remarks().into_iter().map(|(_, text)| text).collect();
    let text = match bad.first() {
        None => {
            let usage = describe_fields(context, sink, &previewed.account, known, fields);
            [format!("{records} sampled"), usage, outlook.way].join("; ")
        }
        Some(first) => {
            let count = bad.len();
            let first = describe_cause(first);
            format!(
                "{records} sampled, {count} of them bad ({} shows them); first {first}",
                command_hints::command("preview")
            )
        }
    };
    let stops = describe_stop(context, sink, topic, sample, &previewed.becomes).await;
    let at_the_end = newest.and_then(|newest| describe_newest_bad_records(newest, bad.first().copied()));

    let fit = MappingFit::of(sink, sample, &previewed.account, &previewed.becomes, stops.is_some());
    let is_doubtful =
        fit.matches_nothing || !bad.is_empty() || at_the_end.is_some() || !after_statements.is_empty();

    let if_rare = Vec::from_iter(advice_for_rare_fields(&previewed.account.places));
    let remarks = [remarks, if_rare, Vec::from_iter(at_the_end), takeover, schemas].concat();
    let summary = [vec![text], Vec::from_iter(stops)].concat();

    // The line begins with the cause of its verdict.
    let is_due_to_bad_records = fit.cannot_write || (!bad.is_empty() && !fit.has_wrong_option);
    let findings = if is_due_to_bad_records { [summary, remarks] } else { [remarks, summary] };
    let text = [findings.concat(), statements, after_statements].concat().join("; ");
    Some(
        CheckFinding::new("mapping", subject, if fit.is_wrong() { Err(text) } else { Ok(text) })
            .warning_if(is_doubtful || has_warnings),
    )
}

/// How well a mapping fits the sampled records.
struct MappingFit {
    /// No record is written, and at least one `when` matches none.
    matches_nothing: bool,
    /// A filter or a field path is probably misspelled.
    has_wrong_option: bool,
    /// Bad records would keep the sink from writing.
    cannot_write: bool,
}

impl MappingFit {
    /// `stops_at_once` says that a partition would stop at its next record.
    fn of(
        sink: &SinkSection,
        sample: &TopicSample,
        account: &Account,
        outcomes: &[RecordOutcome],
        stops_at_once: bool,
    ) -> Self {
        let writes_nothing = outcomes.iter().flatten().all(Vec::is_empty);
        let matches_nothing = writes_nothing && !account.unmet.is_empty();

        // A filter that selects rare records often matches none of a sample, which must not block a working
        // sink. A path that no record has is usually misspelled.
        let has_wrong_filter = matches_nothing && !sample.has_stored_offsets();
        let has_wrong_path = account.places.iter().any(FieldPathMatch::is_missing);

        // If all records are bad, the mapping does not fit them.
        let bad = Vec::from_iter(outcomes.iter().filter_map(|outcome| outcome.as_ref().err()));
        let rejects_all =
            bad.len() == outcomes.len() && !bad.iter().all(|bad| sample.is_in_dead_letter_range(bad));
        let will_stop = sample.has_waiting() && bad.iter().any(|bad| stops_partition(sink, sample, bad));

        Self {
            matches_nothing,
            has_wrong_option: has_wrong_filter || has_wrong_path,
            cannot_write: stops_at_once || rejects_all || (will_stop && writes_nothing),
        }
    }

    fn is_wrong(&self) -> bool {
        self.cannot_write || self.has_wrong_option
    }
}

/// Describes how many of the sampled fields are used, and which of the configured field paths were found.
fn describe_fields(
    context: &CommandContext,
    sink: &SinkSection,
    account: &Account,
    known: usize,
    fields: usize,
) -> String {
    let has_columns = context.registry.sink_entry(sink).is_none_or(|entry| entry.has_columns);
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
        parts.push(found.join(", "));
    }
    parts.join("; ")
}

/// What a record would write to each target, which is nothing if it is skipped.
type RecordOutcome = Result<Vec<(String, Preview)>, BadRecord>;

/// Describes the first partition that would stop at a bad record before it writes anything. `outcomes` are those
/// of the first records of the sample.
async fn describe_stop(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    sample: &TopicSample,
    outcomes: &[RecordOutcome],
) -> Option<String> {
    let is_skipped = |outcome: &RecordOutcome| outcome.as_ref().is_ok_and(Vec::is_empty);
    let records = sample.records(usize::MAX);

    // A skipped record decides nothing, so the records behind it have to be looked at too.
    let mut longer = None;
    if sample.has_waiting() && outcomes.iter().any(is_skipped) && outcomes.len() < records.len() {
        longer = sample::previewed(context, sink, topic, records.clone()).await.ok();
    }
    let outcomes = longer.as_ref().map_or(outcomes, |(_, previewed)| &previewed.becomes);

    let mut decided = BTreeSet::new();
    let bad = records
        .iter()
        .zip(outcomes)
        .filter(|(record, outcome)| !is_skipped(outcome) && decided.insert(record.partition()))
        .filter_map(|(_, outcome)| outcome.as_ref().err())
        .find(|bad| stops_partition(sink, sample, bad) && sample.has_certain_start(&bad.place))?;

    let BadRecord { place, offset, .. } = bad;
    let preview = command_hints::command(format_args!("preview {} {place}@{offset}", sink.name));
    let skip =
        command_hints::command(format_args!("skip {} {place} --expect {offset} --reason \"...\"", sink.name));
    Some(format!(
        "{place} cannot continue, because its next record is bad ({preview} shows it). Correct the table or \
         the mapping. If it is only a stray record that may be lost, let the sink stop there, and then run: {skip}"
    ))
}

/// Suggests `optional` if no sampled record has the field path of a column.
fn advice_for_rare_fields(paths: &[FieldPathMatch]) -> Option<String> {
    let may_be_rare =
        |path: &FieldPathMatch| path.is_missing() && !path.column.is_empty() && path.option.is_none();
    paths.iter().any(may_be_rare).then(|| {
        "if a field is only rare, set optional = true for its column, which then gets NULL from every \
         record without it"
            .to_owned()
    })
}

/// Looks in a larger sample for the field paths that the next records lack. A path that is found there is rare,
/// and not misspelled. If that sample cannot be read, the paths are reported as missing.
async fn find_rare_paths(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    paths: &mut [FieldPathMatch],
) -> Option<()> {
    paths.iter().find(|path| path.is_missing())?;
    let kafka = &context.config.kafka;
    let monitor = cluster::monitor(kafka).ok()?;
    let parts =
        sample::oldest_and_newest(&monitor, kafka, sink, topic, crate::commands::shared::tables::SAMPLED)
            .await
            .ok()??;
    let records = parts.iter().flat_map(Part::records).collect();
    let (_, larger) = sample::previewed(context, sink, topic, records).await.ok()?;
    for (path, again) in paths.iter_mut().zip(larger.account.places) {
        if path.is_missing() && again.column == path.column && again.found > 0 {
            *path = again;
        }
    }
    Some(())
}

fn stops_partition(sink: &SinkSection, sample: &TopicSample, bad: &BadRecord) -> bool {
    match sink.on_bad_record {
        _ if bad.reason == Reason::UnreadableHeaders => true,
        _ if sample.is_in_dead_letter_range(bad) => false,
        OnBadRecord::Stop => true,
        OnBadRecord::DeadLetter => false,
        OnBadRecord::Skip => {
            !bad.reason.is_skippable()
                || (bad.reason == Reason::UnknownSchema && sink.schemas.may_be_hidden())
        }
    }
}

/// Describes a bad record without the advice, which follows the results.
fn describe_cause(bad: &BadRecord) -> String {
    format!("{}@{}: {}", bad.place, bad.offset, without_advice(&bad.message))
}

/// Previews the newest records, unless they are the next ones. They show that a producer has changed what it
/// writes.
async fn preview_newest(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    sample: &TopicSample,
) -> Option<Result<TopicPreview, SinkError>> {
    let newest = Some(sample.newest(SAMPLED)).filter(|newest| sample.has_waiting() && !newest.is_empty())?;
    Some(sample::previewed(context, sink, topic, newest).await.map(|(_, previewed)| previewed))
}

/// Adds the warnings that a single one of the newest records proves, and that the next records lack.
fn add_new_warnings(next: &mut Account, newest: &Account) {
    for warning in newest.shown(Shown::Always) {
        if next.shown(Shown::Always).all(|known| known.name() != warning.name()) {
            next.diagnostics.push(warning.clone());
        }
    }
}

/// Describes the bad records among the newest ones. The cause of the record that is already `reported` is not
/// repeated.
fn describe_newest_bad_records(
    newest: Result<TopicPreview, SinkError>,
    reported: Option<&BadRecord>,
) -> Option<String> {
    match newest {
        Ok(previewed) => {
            let count = previewed.becomes.len();
            let bad: Vec<BadRecord> = previewed.becomes.into_iter().filter_map(Result::err).collect();
            let is_new = |bad: &&BadRecord| {
                reported.is_none_or(|known| (known.reason, &known.column) != (bad.reason, &bad.column))
            };
            let example = describe_cause(bad.iter().find(is_new)?);
            Some(format!("bad among the newest records: {} of {count}, such as {example}", bad.len()))
        }
        Err(error) => Some(format!("the newest records cannot be mapped: {error}")),
    }
}

/// Names the schemas with which these records were read.
fn schemas_used(sink: &SinkSection, records: &[Record<'_>]) -> Option<String> {
    let frames = records.iter().flat_map(|record| [record.framed_key(), record.framed_value()]);
    let ids: BTreeSet<_> = frames.filter_map(|framed| Some(framed.ok()??.0)).collect();
    let named = |id| Some(format!("schema {id} ({})", sink.schemas.known(id)?.language));
    let used: Vec<String> = ids.into_iter().filter_map(named).collect();
    (!used.is_empty()).then(|| used.join(", "))
}
