//! What a connector would do with sample records.

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::internal::attempt::OpenSink;
use oncesink::internal::sink::RecordJudgement;
use oncesink::plan::{Account, MappingSummary, Preview};
use oncesink::tables::{Managed, TableAlteration};
use oncesink::{BadRecord, Failure, Record, SinkError};

/// Sample records of a topic, and the names of the top-level fields in their values.
pub(crate) struct SampledRecords<'r> {
    pub(crate) records: Vec<Record<'r>>,
    pub(crate) fields: Vec<String>,
}

/// What a record would write to each target, which is nothing if it is skipped.
pub(crate) type RecordOutcome = Result<Vec<(String, Preview)>, BadRecord>;

/// What a sink would do with the sample records of one topic.
pub(crate) struct TopicPreview {
    pub(crate) target: String,
    /// A summary of how the fields map to columns, or `None` if the connector cannot provide one.
    pub(crate) outlook: Option<MappingSummary>,
    /// Which of the field paths in the configuration were found in the records.
    pub(crate) account: Account,
    /// For each record, the rows that it writes or deletes, or the reason why it is bad.
    pub(crate) becomes: Vec<RecordOutcome>,
    /// For each record and each of its rows, the columns whose values are added to the stored values.
    pub(crate) sums: Vec<Vec<Vec<String>>>,
    /// The current state of the tables that the sink creates or extends automatically.
    pub(crate) managed: Vec<Managed>,
    /// The statements that the sink would run on its tables first. The other fields assume that they have
    /// run.
    pub(crate) alterations: Vec<TableAlteration>,
    /// What the operator should know about these statements.
    pub(crate) alteration_warnings: Vec<String>,
}

/// Asks an opened sink what it would do with the records.
pub(super) fn previewed(
    opened: &dyn OpenSink,
    sink: &SinkSection,
    topic: &str,
    sampled: &SampledRecords<'_>,
) -> Result<TopicPreview, SinkError> {
    let (managed, foreseen) = (opened.managed(topic), opened.foresee(&sampled.records)?);
    let (opened, alterations) = foreseen
        .as_ref()
        .map_or((opened, Vec::new()), |foreseen| (&*foreseen.sink, foreseen.alterations.clone()));
    let fields: Vec<&str> = sampled.fields.iter().map(String::as_str).collect();

    let becomes = sampled.records.iter().map(|record| {
        let outcome = previews(opened, record)?;
        Ok(match (refusal(sink, record), outcome) {
            (Some(bad), _) => Err(bad),
            (None, outcome) => outcome.map_err(|bad| with_unsaved_headers(sink, record, bad)),
        })
    });

    Ok(TopicPreview {
        managed,
        alteration_warnings: alterations
            .iter()
            .filter_map(|one| Some(opened.facts().alteration_warning(one)?.to_string()))
            .collect(),
        alterations,
        target: opened.target(topic),
        outlook: opened.outlook(topic, &fields),
        account: opened.account(topic, &sampled.records).unwrap_or_default(),
        sums: sampled.records.iter().map(|record| opened.sums(record)).collect(),
        becomes: becomes.collect::<Result<_, SinkError>>()?,
    })
}

/// All problems of the records of one topic.
pub(crate) struct TopicJudgement {
    pub(crate) records: Vec<RecordJudgement>,
    pub(crate) account: Account,
}

/// Asks an opened sink for all problems of the records, as if it had made its changes to its tables.
pub(super) fn judged(
    opened: &dyn OpenSink,
    sink: &SinkSection,
    topic: &str,
    records: &[Record<'_>],
) -> Result<TopicJudgement, SinkError> {
    let foreseen = opened.foresee(records)?;
    let opened = foreseen.as_ref().map_or(opened, |foreseen| &*foreseen.sink);

    let by_preview = |record| {
        let outcome = previews(opened, record)?;
        Ok(outcome.map_or_else(RecordJudgement::from, |rows| RecordJudgement::good(!rows.is_empty())))
    };
    let mut judgements = match opened.facts().judge(topic, records) {
        Some(judgements) => judgements,
        None => records.iter().map(by_preview).collect::<Result<_, SinkError>>()?,
    };

    for (record, judgement) in records.iter().zip(&mut judgements) {
        if let Some(bad) = refusal(sink, record) {
            *judgement = bad.into();
        } else if let RecordJudgement::Bad { reason, problems } = judgement
            && let Some(first) = problems.first_mut().filter(|_| loses_headers(sink, record))
        {
            *first = first.clone().with_unsaved_headers();
            *reason = first.reason;
        }
    }
    Ok(TopicJudgement { records: judgements, account: opened.account(topic, records).unwrap_or_default() })
}

/// Returns the rows of a record, or why it is bad. Fails if the sink cannot tell.
fn previews(opened: &dyn OpenSink, record: &Record<'_>) -> Result<RecordOutcome, SinkError> {
    match opened.previews(record) {
        Ok(rows) => Ok(Ok(rows)),
        Err(SinkError::Bad(bad)) => match bad.into_iter().next() {
            Some(bad) => Ok(Err(bad)),
            None => Err(Failure::fatal("the connector rejected a record without giving a reason").into()),
        },
        Err(failed) => Err(failed),
    }
}

/// Returns why the engine rejects a record, whatever its sink says. Call it after the sink has read the record,
/// because unreadable headers matter only if they were requested.
fn refusal(sink: &SinkSection, record: &Record<'_>) -> Option<BadRecord> {
    let without_id = sink.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(record));
    record.header_error().or(without_id.map(|bad| with_unsaved_headers(sink, record, bad)))
}

fn loses_headers(sink: &SinkSection, record: &Record<'_>) -> bool {
    sink.on_bad_record == OnBadRecord::DeadLetter && record.readable_headers().is_none()
}

fn with_unsaved_headers(sink: &SinkSection, record: &Record<'_>, bad: BadRecord) -> BadRecord {
    if loses_headers(sink, record) { bad.with_unsaved_headers() } else { bad }
}
