//! Shares the [login that shows the server's time zone](super::zone_login) among the stores of a process.
//!
//! There is one such login for each server, database and role, until the server loads its configuration
//! again.
//!
//! Invariant: the login has a place in the budget of connections. Its caller holds a connection for rows, so
//! it takes one from the reserve.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::pool::{PoolMember, Purpose};
use sqlx::postgres::PgConnectOptions;
use tokio::time::{sleep, timeout};

use super::connect_failure::connect_failure;
use super::sharing::{self, ConnectionFacts, PostgresDriver};
use super::{Postgres, PostgresConfig, url, zone_login};

/// The name under which the login appears in the server's log.
const APPLICATION_NAME: &str = "oncesink (time zone)";

/// The pauses between the attempts, if a failure may pass. A connection that has just been closed, for
/// example, still counts against a limit for a moment.
const PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(500)];

/// After a failure, the other sinks and writers do not try again for this long.
const FAILURE_KEPT: Duration = Duration::from_secs(60);
/// The same for those that wait, because no login has shown the zone yet.
const FAILURE_KEPT_WHILE_WAITING: Duration = Duration::from_secs(1);

/// What the logins to one server with one database and role have shown.
#[derive(Default)]
struct Knowledge {
    /// The zone, and the server's time before the login that showed it.
    zone: Option<(String, i64)>,
    /// The time and the message of the last failure, unless a login has succeeded since.
    failure: Option<(Instant, String)>,
}

/// What a session needs for the login.
pub(super) struct ZoneReader {
    config: PostgresConfig,
    pool: Arc<PoolMember<PostgresDriver>>,
    /// The text by which the pool recognizes the store's login. It contains secrets.
    pool_login: String,
    /// The index of the session's server among the hosts of the URL.
    server: usize,
    is_pooled: bool,
    /// The limit for all attempts, which leaves the caller time for its own work.
    time_max: Duration,
}

impl Postgres {
    /// Returns the reader for a session, unless the user has named a zone.
    pub(super) fn zone_reader(&self, pool_login: String, facts: &ConnectionFacts) -> Option<Arc<ZoneReader>> {
        self.settings.time_zone.is_none().then(|| {
            Arc::new(ZoneReader {
                config: self.config.clone(),
                pool: Arc::clone(&self.pool),
                pool_login,
                server: facts.server,
                is_pooled: facts.id.is_pooled(),
                time_max: self.settings.statement_timeout() / 2,
            })
        })
    }
}

impl ZoneReader {
    /// Returns how long the caller's transaction may be idle.
    pub(super) fn idle_max(&self) -> Duration {
        // Zero turns the server's limit off.
        Some(self.config.timeouts.idle_in_transaction)
            .filter(|limit| !limit.is_zero())
            .unwrap_or(self.time_max)
    }

    /// Returns the zone of a client that names none. If the login fails, that is the last zone that was read.
    /// `now` is the server's time, and `loaded` is when it last loaded its configuration.
    pub(super) async fn server_zone(&self, now: i64, loaded: i64, waits: bool) -> Result<String, Failure> {
        let shared = self.shared_knowledge()?;
        let mut known = shared.lock().await;

        let is_current = known.zone.as_ref().is_some_and(|(_, read)| loaded <= *read);
        let pause = if waits && known.zone.is_none() { FAILURE_KEPT_WHILE_WAITING } else { FAILURE_KEPT };
        let has_just_failed = known.failure.as_ref().is_some_and(|(time, _)| time.elapsed() < pause);
        if !is_current && !has_just_failed {
            match within(self.time_max, self.log_in_patiently()).await {
                Ok(zone) => {
                    tracing::debug!("the server announces the time zone {zone}");
                    *known = Knowledge { zone: Some((zone, now.max(loaded))), failure: None };
                }
                Err(failure) => {
                    if known.failure.is_none() {
                        warn_of_failure(&failure, known.zone.as_ref().map(|(zone, _)| zone.as_str()));
                    }
                    known.failure = Some((Instant::now(), failure.to_string()));
                }
            }
        }

        known.zone.as_ref().map(|(zone, _)| zone.clone()).ok_or_else(|| {
            Failure::new(Class::Transient, known.failure.as_ref().map_or("", |(_, message)| message))
        })
    }

    fn shared_knowledge(&self) -> Result<Arc<tokio::sync::Mutex<Knowledge>>, Failure> {
        static KNOWN: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<Knowledge>>>> =
            Mutex::new(BTreeMap::new());

        // In pooled mode, the options have only the words by which a proxy finds the database.
        let options = self.options(true)?;
        let server = (sharing::address(&options), url::host_address(&options), options.get_options());
        let key = format!("{:?}", (server, options.get_database(), options.get_username()));

        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(Arc::clone(known.entry(key).or_default()))
    }

    async fn log_in_patiently(&self) -> Result<String, Failure> {
        for pause in PAUSES {
            match self.log_in().await {
                Err(failure) if failure.class != Class::Fatal => sleep(pause).await,
                ended => return ended,
            }
        }
        self.log_in().await
    }

    async fn log_in(&self) -> Result<String, Failure> {
        // The place may come with an idle connection, which would count against the server's limits too.
        let mut place = self.pool.lease(Purpose::Control, self.pool_login.clone(), self.time_max).await?;
        drop(place.take());

        let options = self.options(self.is_pooled)?.application_name(APPLICATION_NAME);
        let options = url::with_token(&self.config, &options).await?;

        let login = async {
            match zone_login::announced_zone(&options).await {
                Ok(zone) => Ok(zone),
                Err(error) => Err(connect_failure(error, &options).await),
            }
        };
        within(self.config.timeouts.connect, login).await
    }

    /// Returns the options of the session's server, with the current secrets.
    fn options(&self, is_pooled: bool) -> Result<PgConnectOptions, Failure> {
        let servers = url::servers_in_mode(&self.config, "", is_pooled)?;
        let changed = || Failure::new(Class::Transient, "the target's url has just changed");
        servers.into_iter().nth(self.server).ok_or_else(changed)
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    timeout(limit, work)
        .await
        .map_err(|_| Failure::new(Class::Transient, format!("no answer in {limit:?}")))?
}

fn warn_of_failure(failure: &Failure, last_zone: Option<&str>) {
    let consequence = match last_zone {
        Some(zone) => format!("The zone is still taken to be {zone}"),
        None => "The tables that depend on it wait".to_owned(),
    };
    tracing::warn!(
        "the login that reads the database's time zone has failed: {failure}. {consequence}. With the target's \
         session_time_zone, that login is not needed"
    );
}
