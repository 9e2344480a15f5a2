//! Surrounds a deployment with the fixture of a production database, and measures what its other users pay.

use std::num::NonZeroU64;
use std::time::Duration;

use oncesink_test_support::eventually_within;
use oncesink_test_support::production::{
    Application, IdleConnections, KEY, PartitionLock, PartitionedTable, ReplicatedMysql, TableStatistics,
    has_jit, relation_locks,
};
use serde::Deserialize;

use crate::database::Database;
use crate::deployment::{Deployment, Kind};
use crate::outcome::{Check, Outcome};

/// The partitioned table. It is large, so it is kept out of the compared schema.
const TABLE: &str = "data.events";
const APPLICATION_CONNECTIONS: u64 = 8;
const ROWS_READ_NOISE: u64 = 50_000;
const DEADLINE: Duration = Duration::from_secs(120);

/// The section `[production]` of `deployment.toml`.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Production {
    table_partitions: Option<NonZeroU64>,
    lock_oldest_partition: bool,
    idle_connections: Option<NonZeroU64>,
    application: Option<ApplicationSettings>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct ApplicationSettings {
    table: String,
    key: String,
    counter: String,
    keys: NonZeroU64,
    rows_per_transaction: Option<NonZeroU64>,
}

impl ApplicationSettings {
    /// Returns a transaction that increments the counters of several rows, in the order of their keys.
    fn transaction(&self, rows: u64, kind: Kind) -> String {
        let Self { table, key, counter, keys, .. } = self;
        let update = |nth| {
            format!("UPDATE {table} SET {counter} = {counter} + 1 WHERE {key} = {KEY} + {nth} * {keys};")
        };
        let updates = String::from_iter((0..rows).map(update));

        // Postgres runs one request as one transaction. After BEGIN, an error would need a ROLLBACK.
        kind.choose(updates.clone(), format!("BEGIN; {updates} COMMIT"))
    }
}

impl Production {
    /// Refuses options that would have no effect in this deployment.
    pub(crate) fn validate(&self, deployment: &Deployment) -> Result<(), &'static str> {
        let has_incident = self.lock_oldest_partition || self.idle_connections.is_some();

        if self.table_partitions.is_some() && deployment.kind != Kind::Postgres {
            Err(r#"table_partitions needs databases = ["postgres"]"#)
        } else if self.lock_oldest_partition && self.table_partitions.is_none() {
            Err("lock_oldest_partition needs table_partitions")
        } else if self.idle_connections.is_some() && !deployment.has_session_pooler() {
            Err("idle_connections needs a pooler in session mode")
        } else if has_incident && !deployment.has_live_records() {
            Err("lock_oldest_partition and idle_connections need live records")
        } else {
            Ok(())
        }
    }
}

fn partitioned_table(deployment: &Deployment) -> Option<PartitionedTable> {
    let partitions = deployment.settings.production.as_ref()?.table_partitions?.get();
    Some(PartitionedTable { partitions, ..PartitionedTable::new(TABLE) })
}

/// Creates the partitioned table, if the deployment has one.
pub(crate) async fn create_table(deployment: &Deployment, database: &mut Database<'_>) {
    let Some(table) = partitioned_table(deployment) else { return };
    if !has_jit(&database.url).await {
        eprintln!("{}: this Postgres has no JIT, so its cost is not measured", deployment.label());
    }

    database.session.execute("CREATE SCHEMA data").await.expect("creating a schema");
    table.create(&database.url).await;
}

/// Starts the application, if the deployment has one.
pub(crate) async fn start_application(deployment: &Deployment, url: &str) -> Option<Application> {
    let settings = deployment.settings.production.as_ref()?.application.as_ref()?;
    let statements = match settings.rows_per_transaction {
        Some(rows) => vec![settings.transaction(rows.get(), deployment.kind)],
        None => Application::updates_and_deletes(&settings.table, &settings.key, &settings.counter),
    };

    Some(Application::start(url, APPLICATION_CONNECTIONS, statements, 0..=settings.keys.get() - 1).await)
}

/// Stops the application, and records its errors.
pub(crate) async fn check_application(application: Application, outcome: &mut Outcome) {
    let report = application.stop().await;

    let check = Check {
        has_passed: report.errors.is_empty(),
        summary: format!("{} of {}", report.errors.values().sum::<u64>(), report.statements),
        details: report.errors.iter().map(|(code, count)| format!("{count} with the code {code}")).collect(),
    };
    outcome.checks.insert("application errors".into(), check);
}

/// Lets the replica catch up, and records whether it has the primary's rows.
pub(crate) async fn check_replica(servers: &ReplicatedMysql, database: &str, outcome: &mut Outcome) {
    let (summary, details) = match servers.unequal_tables(database).await {
        Ok(tables) if tables.is_empty() => ("equal", Vec::new()),
        Ok(tables) => ("unequal", vec![format!("the checksums of {} differ", tables.join(", "))]),
        Err(error) => ("stopped", vec![error]),
    };

    let check = Check { has_passed: details.is_empty(), summary: summary.into(), details };
    outcome.checks.insert("replica's checksums".into(), check);
}

/// What others do to the database while the live records arrive. Dropping it ends the incident.
pub(crate) struct Incident {
    _lock: Option<PartitionLock>,
    _connections: Option<IdleConnections>,
}

impl Incident {
    /// Begins the deployment's incident, if it has one. It is in full effect when this returns.
    pub(crate) async fn begin(
        deployment: &Deployment,
        database: &mut Database<'_>,
        application_url: &str,
    ) -> Option<Self> {
        let production = deployment.settings.production.as_ref()?;

        let mut lock = None;
        if production.lock_oldest_partition {
            lock = Some(partitioned_table(deployment)?.lock_oldest_partition(&database.url).await);
        }

        let mut connections = None;
        if let Some(count) = production.idle_connections {
            connections = Some(IdleConnections::open(application_url, count.get()).await);

            let full = count.get().min(deployment.settings.pooler?.sessions.get().into());
            wait_for_sessions(database, |sessions| sessions >= full).await;
        }

        (lock.is_some() || connections.is_some()).then_some(Self { _lock: lock, _connections: connections })
    }
}

/// Waits until Postgres has the wanted number of sessions with the deployment's roles.
async fn wait_for_sessions(database: &mut Database<'_>, wanted: impl Fn(u64) -> bool) {
    let database = tokio::sync::Mutex::new(database);
    let count = async || database.lock().await.sessions_of_roles().await;

    eventually_within(DEADLINE, count, |sessions| wanted(*sessions)).await;
}

/// Counts the rows that the server reads, and its locks.
pub(crate) enum Meter {
    Off,
    Postgres { peak_locks: u64 },
    Mysql { rows_read_before: u64, lock_waits_before: u64 },
}

impl Meter {
    pub(crate) async fn start(deployment: &Deployment, database: &mut Database<'_>) -> Self {
        if partitioned_table(deployment).is_some() {
            Self::Postgres { peak_locks: 0 }
        } else if deployment.is_replicated() {
            let [rows_read_before, lock_waits_before] = mysql_counters(database).await;
            Self::Mysql { rows_read_before, lock_waits_before }
        } else {
            Self::Off
        }
    }

    /// Looks at the locks that are held now.
    pub(crate) async fn sample(&mut self, database: &mut Database<'_>) {
        if let Self::Postgres { peak_locks } = self {
            *peak_locks = relation_locks(&mut database.session).await.max(*peak_locks);
        }
    }

    /// Records the costs. The sinks must have ended, and the tables must not have been read yet.
    pub(crate) async fn finish(&self, database: &mut Database<'_>, outcome: &mut Outcome) {
        match self {
            Self::Off => {}
            Self::Postgres { peak_locks } => {
                // A session reports its statistics before it ends.
                wait_for_sessions(database, |sessions| sessions == 0).await;
                let statistics = TableStatistics::read(&mut database.session, TABLE).await;

                outcome.add_cost("rows read", statistics.rows_read, ROWS_READ_NOISE);
                outcome.add_cost("locks", *peak_locks, 100);
            }
            Self::Mysql { rows_read_before, lock_waits_before } => {
                let [rows_read, lock_waits] = mysql_counters(database).await;

                outcome.add_cost("rows read", rows_read - rows_read_before, ROWS_READ_NOISE);
                outcome.add_cost("lock waits", lock_waits - lock_waits_before, 1000);
            }
        }
    }
}

/// Returns the server's counts of rows read and of waits for a row lock.
async fn mysql_counters(database: &mut Database<'_>) -> [u64; 2] {
    [database.status("Handler_read%").await, database.status("Innodb_row_lock_waits").await]
}
