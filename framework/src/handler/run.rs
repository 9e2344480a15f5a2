//! Runs a consumer and its relay, and replays its dead letters.

use std::io::IsTerminal;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::join_all;
use oncesink_engine::config::{Config, SinkSection};
use oncesink_engine::internal::host_name;
use oncesink_engine::internal::relay::create_ledger;
use oncesink_engine::letters::{self, AcceptedRisks, DeadLetterFilter, RecordReadSettings, ReplayReport};
use oncesink_engine::relay::LEDGER_PREFIX;
use oncesink_engine::store::operator_rules::CommandError;
use oncesink_engine::{Failure, SinkSettings, SinkTask, inbox};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tracing_subscriber::EnvFilter;

use super::consumer::Consumer;
use super::consumer_error::{ConsumerError, ConsumerErrorKind};
use super::database::HandlerDatabase;
use super::sink::HandlerSink;

impl<D: HandlerDatabase, S: Send + Sync + 'static> Consumer<D, S> {
    /// Runs until the process receives SIGINT or SIGTERM. If the program has not installed a `tracing`
    /// subscriber, this installs one that logs to standard error.
    ///
    /// # Errors
    /// Fails like [`run_until`](Self::run_until).
    pub async fn run(&self) -> Result<(), ConsumerError> {
        let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info,sqlx=error"));
        // The driver's warning about a malformed line of `.pgpass` quotes the password.
        let hidden = "sqlx_postgres::options::pgpass[{line}]=off".parse();
        let filter = hidden.into_iter().fold(filter, EnvFilter::add_directive);
        let log = tracing_subscriber::fmt().with_env_filter(filter).with_target(false);
        // This fails only if the program has its own subscriber.
        let _ = log.with_ansi(std::io::stderr().is_terminal()).with_writer(std::io::stderr).try_init();
        let listen =
            |kind| signal(kind).map_err(|error| refused(format!("cannot listen for signals: {error}")));
        let (mut interrupt, mut terminate) =
            (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
        self.run_until(async {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
            }
        })
        .await
    }

    /// Runs until `shutdown` completes. It then finishes the open transactions and leaves the consumer group.
    /// It needs a multi-threaded tokio runtime.
    ///
    /// # Errors
    /// Fails if an option is invalid, if a migration fails, or if the consumer or its relay cannot continue.
    /// An outage or a stopped partition does not end the consumer, and [`Health`](super::Health) reports it.
    pub async fn run_until(&self, shutdown: impl Future<Output = ()>) -> Result<(), ConsumerError> {
        let mut shutdown = std::pin::pin!(shutdown);
        let tasks = tokio::select! {
            biased;
            tasks = self.tasks(false) => tasks?,
            () = &mut shutdown => return Ok(()),
        };
        self.run_together(tasks, shutdown).await
    }

    /// Handles the records that the topics have now, publishes the outbox if there is a relay, and returns.
    ///
    /// # Errors
    /// Fails like [`run_until`](Self::run_until), and also if a partition stops before its end.
    pub async fn run_to_end(&self) -> Result<(), ConsumerError> {
        for task in self.tasks(true).await? {
            self.run_together(vec![task], std::future::pending()).await?;
        }
        Ok(())
    }

    /// Passes the selected dead letters to the handlers again. The consumer may be running at the same time.
    /// The default values of both parameters select all pending dead letters and accept no risk.
    ///
    /// # Errors
    /// Fails if the replay could not try all dead letters. It is safe to call this again.
    pub async fn replay(
        &self,
        filter: &DeadLetterFilter,
        risks: AcceptedRisks,
    ) -> Result<ReplayReport, ConsumerError> {
        let config = self.config()?;
        let sink = &config.sinks[0];
        let (store, settings) = (Arc::new(self.store(sink)?), SinkSettings::for_store(&config.kafka, sink));
        let stored = store.letters().map_err(failure_of)?;
        let mut reading = RecordReadSettings::default();
        (reading.dedupe, reading.schemas) = (sink.dedupe.clone(), sink.schemas.clone());
        let handlers = self.handlers();
        let mut report = letters::replay::<D, HandlerSink<D>>(
            &settings, &reading, &store, &*stored, &handlers, filter, risks,
        )
        .await;
        report.failure.take().map_or(Ok(report), |failure| Err(failure.into()))
    }

    pub(crate) fn store(&self, section: &SinkSection) -> Result<D, ConsumerError> {
        self.stores()(section, &section.group, &author(section)).map_err(ConsumerError::of_options)
    }

    /// Creates the internal tables, including those of the inbox and the outbox if they are used.
    pub(crate) async fn create_tables(&self, config: &Config) -> Result<(), ConsumerError> {
        let store = self.store(&config.sinks[0])?;
        self.migrate_store(&store, config).await.map_err(ConsumerError::of_start)
    }

    async fn migrate_store(&self, store: &D, config: &Config) -> Result<(), Failure> {
        let mut done = store.migrate(None).await.map_err(failure_of)?;
        if config.sinks[0].dedupe.is_some() {
            done.extend(inbox::of(store)?.migrate().await?);
        }
        if let Some((support, relay)) = self.relay.zip(config.sinks.get(1).and_then(SinkSection::relay)) {
            let sink = &config.sinks[0];
            done.extend(support.create_tables(sink, &author(sink), &relay.outbox).await?);
        }
        done.iter().for_each(|line| tracing::info!("{line}"));
        Ok(())
    }

    async fn tasks(&self, until_end: bool) -> Result<Vec<SinkTask>, ConsumerError> {
        let config = self.config()?;
        if self.migrates {
            self.create_tables(&config).await?;
        }
        let (kafka, sink) = (&config.kafka, &config.sinks[0]);
        let store = Arc::new(self.store(sink)?);
        let task = SinkTask::from_section_with::<D, HandlerSink<D>>(
            kafka,
            sink,
            Arc::clone(&store),
            self.handlers(),
        );
        let mut tasks = vec![task.until_end(until_end).controlled_through(store)];
        if let Some((support, relay)) = self.relay.zip(config.sinks.get(1)) {
            if self.migrates {
                create_ledger(kafka, &format!("{LEDGER_PREFIX}{}", relay.name)).await.map_err(refused)?;
            }
            let task = support.task(kafka, relay, &author(relay), until_end);
            tasks.push(task.map_err(ConsumerError::of_options)?);
        }
        Ok(tasks)
    }

    /// Runs the tasks until the shutdown. If one of them ends, the others stop too.
    async fn run_together(
        &self,
        tasks: Vec<SinkTask>,
        shutdown: impl Future<Output = ()>,
    ) -> Result<(), ConsumerError> {
        *self.health.sinks() = tasks.iter().map(SinkTask::live).collect();
        let stop = watch::Sender::new(false);
        let stopped = || {
            let mut receiver = stop.subscribe();
            async move { receiver.wait_for(|stop| *stop).map(drop).await }
        };

        let mut runs = Vec::new();
        for task in tasks {
            runs.push(async {
                let ended = crate::run(vec![task.record_gauges()], stopped()).await;
                stop.send_replace(true);
                ended
            });
        }

        let forward_shutdown = async {
            tokio::select! {
                () = shutdown => {}
                () = stopped() => {}
            }
            stop.send_replace(true);
        };

        let (ended, ()) = tokio::join!(join_all(runs), forward_shutdown);
        ended.into_iter().flatten().try_for_each(|(_, outcome)| ConsumerError::check_outcome(outcome))?;
        self.health.sinks().clear();
        Ok(())
    }
}

fn refused(message: String) -> ConsumerError {
    ConsumerError::new(ConsumerErrorKind::StartRefused, message)
}

fn failure_of(error: CommandError) -> Failure {
    match error {
        CommandError::Failed(failure) => failure,
        other => Failure::fatal(other.to_string()),
    }
}

/// Returns the name with which a consumer or its relay signs its entries in `oncesink_events`.
fn author(section: &SinkSection) -> String {
    format!("{}@{}", section.name, host_name().unwrap_or_default())
}
