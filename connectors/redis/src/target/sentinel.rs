//! Finds the current primary through Redis Sentinel. A background task polls each sentinel, so that one that
//! does not answer delays no batch.
//!
//! Correctness does not depend on the answers. A batch that reaches a former primary is lost together with
//! its offsets, and its records are read again.

use std::collections::HashMap;
use std::time::Duration;

use oncesink_engine::config::Secret;
use oncesink_engine::{Class, Failure};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::address::{Address, Endpoint};
use super::connection::{CallError, Connection, refused};

const POLL_EVERY: Duration = Duration::from_millis(500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// The primary that one sentinel names.
#[derive(Clone)]
struct NamedPrimary {
    /// The version of the sentinel's configuration, which every failover raises.
    epoch: u64,
    endpoint: Endpoint,
}

struct SentinelAnswers {
    /// The latest answer of each sentinel, or `None` before its first one.
    latest: Vec<Option<Result<NamedPrimary, Failure>>>,
    /// The primary with the highest epoch. It stays in use while no sentinel answers.
    primary: Option<Endpoint>,
    /// The epoch in which `primary` was named.
    epoch: u64,
}

impl SentinelAnswers {
    fn new(sentinels: usize) -> Self {
        Self { latest: (0..sentinels).map(|_| None).collect(), primary: None, epoch: 0 }
    }

    fn named(&self) -> impl Iterator<Item = &NamedPrimary> {
        self.latest.iter().flatten().flatten()
    }

    fn failures(&self) -> impl Iterator<Item = &Failure> {
        self.latest.iter().flatten().filter_map(|answer| answer.as_ref().err())
    }

    fn is_complete(&self) -> bool {
        self.latest.iter().all(Option::is_some)
    }

    fn record(&mut self, index: usize, answer: Result<NamedPrimary, Failure>) {
        if let (Some(Ok(_)), Err(failure)) = (&self.latest[index], &answer) {
            tracing::warn!("{failure}; trying again");
        }
        let has_answered = answer.is_ok();
        self.latest[index] = Some(answer);
        let Some(newest) = self.named().max_by_key(|named| named.epoch).cloned() else { return };
        // A minority may have missed a failover. A majority with a lower epoch has been set up again.
        let has_majority = 2 * self.named().count() > self.latest.len();
        let is_trusted = match self.primary {
            None => has_majority || self.is_complete(),
            Some(_) => has_answered && (has_majority || newest.epoch >= self.epoch),
        };
        if !is_trusted {
            return;
        }
        if let Some(old) = self.primary.as_ref().filter(|old| **old != newest.endpoint) {
            tracing::info!(
                "the sentinels report that the primary has moved from {old} to {}",
                newest.endpoint
            );
        }
        (self.primary, self.epoch) = (Some(newest.endpoint), newest.epoch);
    }
}

/// The sentinels of one primary. Dropping this value ends the polling.
pub(super) struct Sentinels {
    answers: watch::Sender<SentinelAnswers>,
    _pollers: JoinSet<()>,
}

impl Sentinels {
    pub(super) fn start(url: &Secret, endpoints: &[Endpoint]) -> Self {
        let answers = watch::Sender::new(SentinelAnswers::new(endpoints.len()));
        let mut pollers = JoinSet::new();
        for (index, endpoint) in endpoints.iter().cloned().enumerate() {
            let (url, answers) = (url.clone(), answers.clone());
            pollers.spawn(async move {
                let mut connection = None;
                loop {
                    let answer = timeout(ANSWER_TIMEOUT, ask(&url, &endpoint, &mut connection))
                        .await
                        .unwrap_or_else(|_| Err(Failure::new(Class::Transient, "it does not answer")))
                        .map_err(|failure| failure.context(&format!("sentinel {endpoint}")));
                    answers.send_modify(|answers| answers.record(index, answer));
                    sleep(POLL_EVERY).await;
                }
            });
        }
        Self { answers, _pollers: pollers }
    }

    pub(super) async fn primary(&self) -> Result<Endpoint, Failure> {
        self.wait_until(|answers| answers.primary.is_some() || answers.is_complete()).await;
        let answers = self.answers.borrow();
        answers.primary.clone().ok_or_else(|| {
            let reasons = Vec::from_iter(answers.failures().map(ToString::to_string)).join("; ");
            let mut failure =
                Failure::new(Class::Transient, format!("no sentinel names a primary: {reasons}"));
            failure.refused = answers.failures().all(|failure| failure.refused);
            failure
        })
    }

    pub(super) fn is_primary(&self, server: &Endpoint) -> bool {
        self.answers.borrow().primary.as_ref() == Some(server)
    }

    /// Completes when another server has become the primary.
    pub(super) async fn replaced(&self, server: &Endpoint) {
        self.wait_until(|answers| answers.primary.as_ref() != Some(server)).await;
    }

    /// Returns a message for each sentinel that cannot be used.
    pub(super) async fn problems(&self) -> Vec<String> {
        self.wait_until(SentinelAnswers::is_complete).await;
        self.answers.borrow().failures().map(ToString::to_string).collect()
    }

    async fn wait_until(&self, condition: impl FnMut(&SentinelAnswers) -> bool) {
        // The channel cannot close, because `self` has a sender.
        let _ = self.answers.subscribe().wait_for(condition).await;
    }
}

/// Asks one sentinel for the primary. The connection is put back into `idle` only after a valid answer.
async fn ask(
    url: &Secret,
    sentinel: &Endpoint,
    idle: &mut Option<Connection>,
) -> Result<NamedPrimary, Failure> {
    let address = Address::current(url)?;
    let options =
        address.sentinel.ok_or_else(|| refused("the scheme of url has changed; restart the sink"))?;
    let name = &options.primary_name;
    let explain = |error| match error {
        CallError::NotApplied(failure) if failure.refused => refused(format!(
            "it refuses to name the primary {name:?}. Check that this server is a sentinel that monitors this \
             name, that sentinel_user and sentinel_password in url are correct, and that this user has \
             +sentinel|master and +sentinel|get-master-addr-by-name"
        )),
        other => Failure::from(other),
    };

    let mut connection = match idle.take() {
        Some(connection) => connection,
        None => {
            let mut connection = Connection::open(sentinel, address.tls.as_ref()).await?;
            connection.log_in(&options.login).await.map_err(explain)?;
            connection
        }
    };

    // This reply also has an address, but that remains the old one until a failover has ended.
    let state: HashMap<String, String> =
        connection.call(redis::cmd("SENTINEL").arg("MASTER").arg(name)).await.map_err(explain)?;
    let epoch = state.get("config-epoch").and_then(|epoch| epoch.parse().ok()).unwrap_or(0);
    let (host, port) = connection
        .call(redis::cmd("SENTINEL").arg("GET-MASTER-ADDR-BY-NAME").arg(name))
        .await
        .map_err(explain)?;

    *idle = Some(connection);
    Ok(NamedPrimary { epoch, endpoint: Endpoint { host, port } })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_configuration_wins_and_outlasts_the_sentinels() {
        let mut answers = SentinelAnswers::new(3);
        let mut record = |index, epoch: Option<u16>| {
            let named =
                |port| NamedPrimary { epoch: u64::from(port), endpoint: Endpoint { host: "h".into(), port } };
            answers.record(index, epoch.map(named).ok_or_else(|| refused("down")));
            answers.primary.as_ref().map(|primary| primary.port)
        };
        assert_eq!([record(0, Some(1)), record(1, Some(2)), record(2, Some(1))], [None, Some(2), Some(2)]);
        assert_eq!([record(1, None), record(2, None), record(0, None)], [Some(2); 3]);
        assert_eq!([record(0, Some(1)), record(2, Some(1))], [Some(2), Some(1)]);
    }
}
