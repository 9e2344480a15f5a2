//! Starts the tasks that write a batch or settle a commit in doubt.

use std::sync::Arc;

use tokio::task::JoinError;
use tracing::Instrument;
use uuid::Uuid;

use super::{WriterLoop, WriterMessage};
use crate::model::batch::{Batch, Part};
use crate::model::error::{Class, Failure};
use crate::model::store::{Settled, Step, Store};
use crate::runtime::writer::attempt::{SinkConnection, WriteAttempt};
use crate::runtime::writer::gate::CommitGate;
use crate::runtime::writer::reopening::Reopening;
use crate::runtime::writer::state::WriterEvent;
use crate::runtime::writer::transaction::PhaseDurations;

impl WriterLoop {
    pub(super) fn start_attempt(&mut self, parts: Vec<Part>, steps: Vec<Step>, has_reopened_sink: bool) {
        self.buffered_counts.run(&parts);
        // Any earlier commit in doubt has been resolved, or is left to the partitions' next owners.
        self.settle_token = None;
        self.in_doubt_batch = None;

        // An earlier encoding is valid only for exactly the same parts.
        let reused = self.starting_batch.take_if(|batch| batch.parts() == parts);
        let mut batch = reused.unwrap_or_else(|| Batch::new(parts));
        if has_reopened_sink {
            // These records have failed before, so the sink may search them for the cause.
            batch.suspect();
        }
        if let Some(sink) = &self.sink {
            // An error occurs again in the attempt, which handles it in the right order.
            let _ = sink.encode(&mut batch);
        }

        let attempt =
            WriteAttempt { reopening: std::mem::take(&mut self.reopening), ..self.new_attempt(batch, steps) };
        let connection = self.connection.take();
        self.attempt_task = Some(self.runtime.spawn(attempt.run(connection).in_current_span()));
    }

    pub(super) fn new_attempt(&mut self, batch: Batch, steps: Vec<Step>) -> WriteAttempt {
        self.last_sink_number += 1;
        self.gate = Arc::new(CommitGate::default());
        WriteAttempt {
            store: Arc::clone(&self.store),
            config: self.config.clone(),
            batch,
            steps,
            gate: Arc::clone(&self.gate),
            policy: self.settings.policy,
            accepted_rows: self.settings.accepted_rows,
            inbox: self.settings.inbox.clone(),
            swaps: Some(Arc::clone(&self.settings.swaps)),
            gaps: Some(Arc::clone(&self.settings.gaps)),
            reopening: Reopening::Never,
            call_max: self.settings.call_max,
            next_sink_number: self.last_sink_number,
            sink: None,
            took: PhaseDurations::default(),
        }
    }

    /// Keeps a connection for the next attempt. Until then, the store may use it for another writer.
    pub(super) fn keep_connection(&mut self, connection: Option<SinkConnection>) {
        self.connection = connection;
        if let Some(connection) = &mut self.connection {
            self.store.set_idle(&mut connection.session);
        }
    }

    pub(super) fn start_settling(&mut self, steps: Vec<Step>) {
        let token = self.settle_token.unwrap_or_else(Uuid::new_v4);
        if self.settle_token.replace(token).is_none() {
            // Announce the token before writing it, or the supervisor would mistake our write for somebody
            // else's.
            self.send_message(WriterMessage::SettleToken(token));
        }
        // Close the old connection. Resolving the commit fences its session.
        self.connection = None;
        let (store, call_max) = (Arc::clone(&self.store), self.settings.call_max);
        self.settle_task = Some(self.runtime.spawn(async move {
            let answer = match tokio::time::timeout(call_max, store.settle(&steps, token)).await {
                Ok(answer) => answer,
                Err(_) => Err(Failure::new(Class::Timeout, "the database did not answer in time")),
            };
            answer.map_err(|failure| failure.context("checking the result of a commit"))
        }));
    }

    pub(super) fn on_settle_ended(&mut self, answer: Result<Result<Vec<Settled>, Failure>, JoinError>) {
        self.settle_task = None;
        match answer {
            Ok(Ok(verdicts)) => {
                self.settle_token = None;
                self.step(WriterEvent::Settled { verdicts });
            }
            Ok(Err(failure)) => {
                self.report_database_down(&failure, None);
                self.step(WriterEvent::SettleFailed);
            }
            Err(error) => {
                tracing::error!("the task that checks the result of a commit failed: {error}");
                self.step(WriterEvent::SettleFailed);
            }
        }
    }
}
