//! Writes nothing, and reports a diagnostic for each rule of when it is shown.

use oncesink::plan::{Account, Diagnostic, MappingSummary, Preview, Severity, Shown};
use oncesink::postgres::{Postgres, Tx};
use oncesink::{Batch, Record, Sink, SinkError, Written, async_trait};
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Reporting {}

#[async_trait]
impl Sink<Postgres> for Reporting {
    const KIND: &'static str = "reporting";
    type Config = Self;

    async fn open(config: Self, _topics: &[String], _tx: &mut Tx) -> Result<Self, SinkError> {
        Ok(config)
    }

    fn target(&self, _topic: &str) -> String {
        "nothing".to_owned()
    }

    fn preview(&self, _record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        Ok(Some(Preview::Row(Vec::new())))
    }

    fn outlook(&self, _topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        Some(MappingSummary { known: fields.len(), way: "nothing is written".to_owned() })
    }

    /// The value of the first record chooses the severity.
    fn account(&self, _topic: &str, records: &[Record<'_>]) -> Option<Account> {
        let mut account = Account::default();
        account
            .diagnostics
            .push(Diagnostic::warning("takeover", "at a takeover").with_shown(Shown::AtTakeover));

        let Some(value) = records.first().and_then(Record::value) else { return Some(account) };
        let severity = match value {
            b"note" => Severity::Note,
            b"warning" => Severity::Warning,
            _ => Severity::FailsCheck,
        };
        let proven = Diagnostic::warning("proven", "one record proves it").with_advice("Fix it");
        let likely =
            Diagnostic::warning("likely", "many records suggest it").with_shown(Shown::WithLargeSample);
        account.diagnostics.extend([proven, likely].map(|one| one.with_severity(severity)));
        Some(account)
    }

    async fn write(&self, _tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        Ok(Written::records(batch.len()))
    }
}
