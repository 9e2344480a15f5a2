//! Starts the tasks that write a batch or settle a commit in doubt.

use super::*;

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    pub(super) fn start_attempt(&mut self, parts: Vec<Part>, steps: Vec<Step>, suspected: bool) {
        self.buffered_counts.run(&parts);
        // Any earlier commit in doubt has been resolved, or is left to the partitions' next owners.
        (self.settle_token, self.in_doubt_batch) = (None, None);
        // During a retry, the prepared batch may be a later one. In that case it is kept.
        let ours = self.next.take_if(|next| next.parts() == parts);
        let mut batch = ours.unwrap_or_else(|| Batch::new(parts));
        if suspected {
            batch.suspect();
        }
        if let Some(sink) = &self.sink {
            // An error occurs again in the attempt, which handles it in the right order.
            let _ = sink.encode::<S>(&mut batch);
        }
        let attempt =
            WriteAttempt { reread: std::mem::take(&mut self.reread), ..self.new_attempt(batch, steps) };
        let connection = self.connection.take();
        self.attempt = Some(self.runtime.spawn(attempt.run(connection).in_current_span()));
    }

    pub(super) fn new_attempt(&mut self, batch: Batch, steps: Vec<Step>) -> WriteAttempt<S, K> {
        self.sinks_opened += 1;
        self.gate = Arc::new(CommitGate::default());
        WriteAttempt {
            store: Arc::clone(&self.store),
            config: Arc::clone(&self.config),
            batch,
            steps,
            gate: Arc::clone(&self.gate),
            policy: self.settings.policy,
            inbox: self.settings.inbox.clone(),
            reread: false,
            call_max: self.settings.call_max,
            next_number: self.sinks_opened,
            sink: None,
            took: PhaseDurations::default(),
        }
    }

    /// Keeps a connection for the next attempt. Until then, the store may use it for another writer.
    pub(super) fn keep_connection(&mut self, connection: Option<SinkConnection<S, K>>) {
        self.connection = connection;
        if let Some(connection) = &mut self.connection {
            self.store.set_idle(&mut connection.session);
        }
    }

    pub(super) fn settle(&mut self, steps: Vec<Step>) {
        let token = self.settle_token.unwrap_or_else(Uuid::new_v4);
        if self.settle_token.replace(token).is_none() {
            // Announce the token before writing it, or the supervisor would mistake our write for somebody
            // else's.
            self.send_message(WriterMessage::SettleToken(token));
        }
        // Close the old connection. Resolving the commit fences its session.
        self.connection = None;
        let (store, call_max) = (Arc::clone(&self.store), self.settings.call_max);
        self.settle = Some(self.runtime.spawn(async move {
            match tokio::time::timeout(call_max, store.settle(&steps, token)).await {
                Ok(answer) => answer,
                Err(_) => Err(Failure::new(
                    Class::Timeout,
                    "checking the result of a commit: the database did not answer in time",
                )),
            }
        }));
    }

    pub(super) fn settled(&mut self, answer: Result<Result<Vec<Settled>, Failure>, tokio::task::JoinError>) {
        self.settle = None;
        match answer {
            Ok(Ok(verdicts)) => {
                self.settle_token = None;
                self.step(WriterEvent::Settled { verdicts });
            }
            Ok(Err(failure)) => {
                self.report_database_down(&failure);
                self.step(WriterEvent::SettleFailed);
            }
            Err(error) => {
                tracing::error!("the task that checks the result of a commit failed: {error}");
                self.step(WriterEvent::SettleFailed);
            }
        }
    }
}
