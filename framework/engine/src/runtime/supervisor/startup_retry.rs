//! Retries the startup checks while Kafka or the database is unavailable. It logs one line when the wait
//! begins and one when it ends, and retries only errors that can go away.

use std::time::{Duration, Instant};

use crate::model::error::{Class, Failure};
use crate::runtime::supervisor::claimer::RETRY_DELAY;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::util::back_off::back_off;
use crate::util::progress::timeout_for_each_step;

/// The timeout of one attempt, or of each table if it reads several. It is much longer than the server's own
/// timeouts.
const ATTEMPT_MAX: Duration = Duration::from_secs(60);

/// The system that a startup check waits for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum AwaitedService {
    Kafka,
    /// The coordinator of the sink's own consumer group.
    Group,
    Database,
}

impl AwaitedService {
    const fn name(self) -> &'static str {
        match self {
            Self::Kafka | Self::Group => "Kafka",
            Self::Database => "the database",
        }
    }
}

/// Retries a startup check, and reports the wait in the sink's status. Without a status, it does not retry.
#[derive(Clone, Copy)]
pub(crate) struct StartupRetry<'l> {
    pub(crate) live: Option<&'l LiveSink>,
    pub(crate) until_end: bool,
}

impl StartupRetry<'_> {
    /// Makes one attempt, for a caller that has its own retries.
    pub(crate) const NEVER: StartupRetry<'static> = StartupRetry { live: None, until_end: false };

    /// Repeats a check that waits for the brokers. See [`Self::wait`].
    pub(crate) async fn kafka<T, F>(self, attempt: impl FnMut() -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        self.wait(AwaitedService::Kafka, attempt).await
    }

    /// Repeats a check that waits for the database. See [`Self::wait`].
    pub(crate) async fn database<T, F>(self, attempt: impl FnMut() -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        self.wait(AwaitedService::Database, attempt).await
    }

    /// Repeats a check until it succeeds. An error that only a change of the configuration can fix is
    /// returned at once.
    pub(crate) async fn wait<T, F>(
        self,
        service: AwaitedService,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let (began, mut failures) = (Instant::now(), 0);
        loop {
            // Without a timeout, a server that accepts a request and never answers would block the start with
            // no log line.
            let failure = match timeout_for_each_step(ATTEMPT_MAX, attempt()).await {
                Ok(Ok(answer)) => {
                    self.report_answer(service, began, failures);
                    return Ok(answer);
                }
                Ok(Err(failure)) => failure,
                Err(_) => no_answer(),
            };

            self.report_wait(service, failure)?;
            failures += 1;
            tokio::time::sleep(back_off(RETRY_DELAY, failures)).await;
        }
    }

    /// Ends the stall that earlier failures have raised.
    fn report_answer(self, service: AwaitedService, began: Instant, failures: u32) {
        let Some(live) = self.live.filter(|_| failures > 0) else { return };

        for cause in
            [StallCause::Kafka, StallCause::Group, StallCause::Topic, StallCause::Database, StallCause::Table]
        {
            live.stall_table().clear_stall(&StallScope::Sink, cause, Instant::now());
        }
        tracing::info!("{} answers after {:.1} s", service.name(), began.elapsed().as_secs_f64());
    }

    /// Raises a stall for a failure that is to be retried, and returns any other.
    fn report_wait(self, service: AwaitedService, failure: Failure) -> Result<(), Failure> {
        let Some((live, cause)) = self.live.zip(self.cause(service, failure.class)) else {
            return Err(failure);
        };

        let kind = format!("{service:?} {:?} {:?}", failure.class, failure.sql_state);
        live.raise_stall(
            StallScope::Sink,
            cause,
            &kind,
            &format!("waiting for {}: {failure}", service.name()),
            "",
        );
        Ok(())
    }

    /// Returns the stall cause to report while a failure is retried, or `None` if retrying cannot help.
    fn cause(self, service: AwaitedService, class: Class) -> Option<StallCause> {
        match (class, service) {
            (
                Class::Transient | Class::Timeout | Class::WrongServer,
                AwaitedService::Kafka | AwaitedService::Group,
            ) => Some(StallCause::Kafka),
            (Class::Transient | Class::Timeout | Class::WrongServer, AwaitedService::Database) => {
                Some(StallCause::Database)
            }
            (Class::SickObject, AwaitedService::Group) => Some(StallCause::Group),
            (Class::SickObject | Class::StaleCatalog, AwaitedService::Kafka) => Some(StallCause::Topic),
            (Class::SickObject | Class::StaleCatalog, AwaitedService::Database) if !self.until_end => {
                Some(StallCause::Table)
            }
            _ => None,
        }
    }
}

fn no_answer() -> Failure {
    Failure::new(Class::Timeout, format!("no answer within {} s", ATTEMPT_MAX.as_secs()))
}
