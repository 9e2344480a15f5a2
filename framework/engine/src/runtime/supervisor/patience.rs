//! How a start waits for Kafka or the database: with one line at the begin of the wait and one at its end, and only where waiting can mend something.

use std::time::{Duration, Instant};

use crate::model::error::{Class, Failure};
use crate::runtime::supervisor::claimer::AGAIN_AFTER;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::standstill::{Cause, Scope};
use crate::util::back_off::back_off;

/// How long one look may take; far above the limits that the server keeps.
const ATTEMPT_MAX: Duration = Duration::from_secs(60);

/// Who is waited for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Peer {
    Kafka,
    Database,
}

impl Peer {
    const fn name(self) -> &'static str {
        match self {
            Self::Kafka => "Kafka",
            Self::Database => "the database",
        }
    }
}

/// How long a start waits, and who is told.
#[derive(Clone, Copy)]
pub(crate) struct Patience<'l> {
    pub(crate) live: Option<&'l LiveSink>,
    pub(crate) until_end: bool,
}

impl Patience<'_> {
    /// Tries until it answers and is as it must be; what another configuration alone can mend ends the wait at once.
    pub(crate) async fn wait<T, F>(self, whom: Peer, mut attempt: impl FnMut() -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let began = Instant::now();
        let mut attempts = 0;
        loop {
            // A peer that takes the question and falls silent would be waited for without a word.
            let answer = tokio::time::timeout(ATTEMPT_MAX, attempt()).await.unwrap_or_else(|_| {
                Err(Failure::new(Class::Timeout, format!("no answer within {} s", ATTEMPT_MAX.as_secs())))
            });
            let failure = match (answer, self.live) {
                (Ok(answer), live) => {
                    if let Some(live) = live.filter(|_| attempts > 0) {
                        for cause in [Cause::Kafka, Cause::Topic, Cause::Database, Cause::Table] {
                            live.standstills().moves(&Scope::Sink, cause, Instant::now());
                        }
                        tracing::info!(
                            "{} answers after {:.1} s",
                            whom.name(),
                            began.elapsed().as_secs_f64()
                        );
                    }
                    return Ok(answer);
                }
                (Err(failure), None) => return Err(failure),
                (Err(failure), Some(live)) => match self.cause(whom, failure.class) {
                    Some(cause) => (failure, live, cause),
                    None => return Err(failure),
                },
            };
            let (failure, live, cause) = failure;
            attempts += 1;
            let kind = format!("{whom:?} {:?} {:?}", failure.class, failure.sql_state);
            live.stands(Scope::Sink, cause, &kind, &format!("waiting for {}: {failure}", whom.name()), "");
            tokio::time::sleep(back_off(AGAIN_AFTER, attempts)).await;
        }
    }

    /// Why it is waited for; none where waiting would mend nothing.
    fn cause(self, whom: Peer, class: Class) -> Option<Cause> {
        match (class, whom) {
            (Class::Transient | Class::Timeout | Class::WrongServer, Peer::Kafka) => Some(Cause::Kafka),
            (Class::Transient | Class::Timeout | Class::WrongServer, Peer::Database) => Some(Cause::Database),
            (Class::SickObject | Class::StaleCatalog, Peer::Kafka) => Some(Cause::Topic),
            (Class::SickObject | Class::StaleCatalog, Peer::Database) if !self.until_end => {
                Some(Cause::Table)
            }
            _ => None,
        }
    }
}
