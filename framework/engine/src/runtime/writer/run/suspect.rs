//! The writer loop's side of the rule for suspicious errors: it starts examinations and logs the size limit.

use tokio::task::JoinError;
use tracing::Instrument;

use super::WriterLoop;
use super::outcome::describe_data_error;
use crate::model::batch::{Batch, Part};
use crate::model::error::Failure;
use crate::model::store::Step;
use crate::model::suspicion::SuspectedCause;
use crate::runtime::writer::examination::{ExaminationResult, examine};
use crate::runtime::writer::state::{DataErrorDescription, SuspectError, WriterEvent};

impl WriterLoop {
    /// Logs an error that a record may have caused, and turns it into an event.
    pub(super) fn event_for_suspect_error(
        &mut self,
        failure: Failure,
        suspicion: SuspectedCause,
        code: String,
    ) -> WriterEvent {
        (self.last_object_error, self.last_object_sql_state) =
            (failure.to_string(), failure.sql_state.clone());
        // The search provokes the error many times, and each of its results is logged separately.
        if suspicion == SuspectedCause::Unexplained && self.logged_errors.insert(code.clone()) {
            tracing::warn!(class = failure.class.label(), "{failure}; rolled back, looking for the cause");
        } else {
            tracing::debug!(class = failure.class.label(), "{failure}");
        }
        let record = failure.named_record();
        let description =
            DataErrorDescription { message: self.last_object_error.clone(), ..describe_data_error(failure) };
        WriterEvent::Suspect(SuspectError { suspicion, code, description, record })
    }

    pub(super) fn start_examination(&mut self, parts: Vec<Part>, steps: Vec<Step>, mut others: Vec<Part>) {
        // Every record that has been read can serve as a control.
        if self.batch_builder.due_at().is_some() {
            self.close_batch_into_backlog();
        }
        others.extend(self.backlog.parts().cloned());
        let attempt = self.new_attempt(Batch::new(parts), steps);
        self.examination_task =
            Some(self.runtime.spawn(examine(attempt, self.connection.take(), others).in_current_span()));
    }

    pub(super) fn on_examination_ended(&mut self, examined: Result<ExaminationResult, JoinError>) {
        self.examination_task = None;
        match examined {
            Ok((connection, findings)) => {
                self.keep_connection(connection);
                self.step(WriterEvent::Examined { findings });
            }
            Err(error) => self.on_connector_panic(&error),
        }
    }

    /// Logs when a size limit outlasts its batch, and when it is lifted.
    pub(super) fn log_size_limit(&mut self) {
        let limit = self.state.size_ceiling();
        if !self.state.is_idle() || limit.is_some() == self.has_logged_size_limit {
            return;
        }
        self.has_logged_size_limit = limit.is_some();
        match limit {
            Some(records) => tracing::warn!(
                "larger transactions failed and smaller ones committed, so this writer now commits at most \
                 {records} records at a time and raises that limit gradually. If this recurs, lower batch.rows"
            ),
            None => tracing::info!("this writer commits batches of the full size again"),
        }
    }
}
