//! What a connector would do with sample records.

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::plan::{Account, MappingSummary, Preview};
use oncesink::tables::{Managed, TableAlteration};
use oncesink::{BadRecord, Failure, OperableStore, Record, Sink, SinkError};

/// Sample records of a topic, and the names of the top-level fields in their values.
pub(crate) struct SampledRecords<'r> {
    pub(crate) records: Vec<Record<'r>>,
    pub(crate) fields: Vec<String>,
}

/// What a sink would do with the sample records of one topic.
pub(crate) struct TopicPreview {
    pub(crate) target: String,
    /// A summary of how the fields map to columns, or `None` if the connector cannot provide one.
    pub(crate) outlook: Option<MappingSummary>,
    /// Which of the field paths in the configuration were found in the records.
    pub(crate) account: Account,
    /// For each record, the rows that it writes or deletes, or the reason why it is bad.
    pub(crate) becomes: Vec<Result<Vec<(String, Preview)>, BadRecord>>,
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
pub(super) fn previewed<S: OperableStore, K: Sink<S>>(
    opened: &K,
    sink: &SinkSection,
    topic: &str,
    sampled: &SampledRecords<'_>,
) -> Result<TopicPreview, SinkError> {
    let (managed, foreseen) = (opened.managed(topic), opened.foresee(&sampled.records)?);
    let (opened, alterations) = foreseen
        .as_ref()
        .map_or((opened, Vec::new()), |foreseen| (&foreseen.sink, foreseen.alterations.clone()));
    let fields: Vec<&str> = sampled.fields.iter().map(String::as_str).collect();

    let previews = |record| match sink.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(record)) {
        Some(bad) => Err(bad.into()),
        None => opened.previews(record),
    };
    let loses_headers = |record: &Record<'_>| {
        sink.on_bad_record == OnBadRecord::DeadLetter && record.readable_headers().is_none()
    };
    let becomes = sampled.records.iter().map(|record| match (previews(record), record.header_error()) {
        (_, Some(bad)) => Ok(Err(bad)),
        (Ok(becomes), None) => Ok(Ok(becomes)),
        (Err(SinkError::Bad(bad)), None) => match bad.into_iter().next() {
            Some(bad) if loses_headers(record) => Ok(Err(bad.with_unsaved_headers())),
            Some(bad) => Ok(Err(bad)),
            None => Err(Failure::fatal("the connector rejected a record without giving a reason").into()),
        },
        (Err(failed), None) => Err(failed),
    });

    Ok(TopicPreview {
        managed,
        alteration_warnings: alterations
            .iter()
            .filter_map(|one| Some(opened.built_in().alteration_warning(one)?.to_string()))
            .collect(),
        alterations,
        target: opened.target(topic),
        outlook: opened.outlook(topic, &fields),
        account: opened.account(topic, &sampled.records).unwrap_or_default(),
        sums: sampled.records.iter().map(|record| opened.sums(record)).collect(),
        becomes: becomes.collect::<Result<_, SinkError>>()?,
    })
}
