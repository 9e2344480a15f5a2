//! The large tables on Postgres. The baseline is one prepared statement for each batch, with an array for
//! each column. If the batch has deletes, a statement for them precedes it in the same transaction.

use std::time::{Duration, Instant};

use oncesink::sqlx::{self, AssertSqlSafe, Connection, Executor};
use oncesink_test_support::database::Session;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::production::{PartitionedTable, TableStatistics, analyze_catalogue};

use super::Table;
use super::changes::{Change, Changes, DAYS, Fields};
use super::server::{Counters, INDEXES, Server, execute, number};
use crate::process::TIMEOUT;

/// Autovacuum and checkpoints would add their work to whichever side is running. So would the full-page
/// images that follow a checkpoint.
const SETTINGS: [(&str, &str); 6] = [
    ("shared_buffers", "16MB"),
    ("fsync", "off"),
    ("autovacuum", "off"),
    ("max_wal_size", "4GB"),
    ("checkpoint_timeout", "1h"),
    ("full_page_writes", "off"),
];

/// A partial record omits this column, so it cannot be written with `INSERT ... ON CONFLICT`.
const REQUIRED_COLUMN: &str = "ALTER TABLE partitioned ALTER note SET NOT NULL";

const TRIGGER_FUNCTION: &str = "
    CREATE OR REPLACE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$";

/// Two workloads use this trigger, and either can run alone.
const PLAIN_TRIGGER: &str = "
    DROP TRIGGER IF EXISTS touch ON plain;
    CREATE TRIGGER touch BEFORE UPDATE ON plain FOR EACH ROW EXECUTE FUNCTION touch()";

/// The trigger fills a required column, which is still NULL in the rows that have never changed.
const PARTITIONED_TRIGGER: &str = "
    ALTER TABLE partitioned ADD CHECK (updated_at IS NOT NULL) NOT VALID;
    CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON partitioned FOR EACH ROW EXECUTE FUNCTION touch()";

/// Without these settings, the planner would read all partitions for [`PARTIAL_UPDATE`].
const BY_INDEX: &str = "SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off;
    SET jit = off; SET plan_cache_mode = force_generic_plan";
const PARTIAL_UPDATE: &str = "
    UPDATE partitioned AS t SET status = k.status, amount = k.amount
    FROM (SELECT unnest($1), to_timestamp(unnest($2)), unnest($3), unnest($4))
        AS k (id, created_at, status, amount)
    WHERE t.id = k.id AND t.created_at = k.created_at";

const DELETE: &str = "DELETE FROM plain WHERE id = ANY ($1)";

/// The seconds from 1970 to 2026.
const FIRST_DAY: f64 = 1_767_225_600.0;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) struct Postgres {
    server: PostgresServer,
    observer: Session,
}

impl Postgres {
    /// Starts a server with a partitioned table, and a plain one that has the same rows.
    pub(super) async fn load() -> Self {
        eprintln!("loading two tables of {} rows into Postgres ...", DAYS * Self::ROWS_PER_DAY);
        let server = PostgresServer::start_with(&SETTINGS).await;
        let observer = Session::open(server.url()).await.expect("connecting to the database");
        let postgres = Self { server, observer };

        let name = Table::Partitioned.name().to_owned();
        let partitioned = PartitionedTable { name, partitions: DAYS, rows_per_partition: Self::ROWS_PER_DAY };
        partitioned.create(postgres.url()).await;

        let mut session = postgres.session().await;
        execute(&mut session, REQUIRED_COLUMN).await;
        execute(&mut session, "CREATE TABLE plain AS TABLE partitioned").await;
        execute(&mut session, "ALTER TABLE plain ADD PRIMARY KEY (id)").await;

        // The pages of a new index are equally full, so they would all split in the same few runs.
        for table in [Table::Plain, Table::Partitioned].map(Table::name) {
            for columns in INDEXES {
                execute(&mut session, &format!("CREATE INDEX ON {table} ({columns}) WITH (fillfactor = 50)"))
                    .await;
            }
        }

        execute(&mut session, "VACUUM ANALYZE plain").await;
        analyze_catalogue(&mut session).await;
        execute(&mut session, "CHECKPOINT").await;
        session.close().await.expect("closing a session");
        postgres
    }

    /// Creates the trigger of a table, if it has one.
    pub(super) async fn add_trigger(&mut self, table: Table) {
        let trigger = match table {
            Table::PlainWithTrigger => PLAIN_TRIGGER,
            Table::PartitionedWithTrigger => PARTITIONED_TRIGGER,
            Table::Plain | Table::Partitioned | Table::Mysql => return,
        };

        execute(&mut self.observer, TRIGGER_FUNCTION).await;
        execute(&mut self.observer, trigger).await;
        analyze_catalogue(&mut self.observer).await;
    }
}

impl Server for Postgres {
    const KIND: &str = "postgres";
    const ROWS_PER_DAY: u64 = 2000;
    const RECORDS: u64 = 20_000;

    fn url(&self) -> &str {
        self.server.url()
    }

    fn pid(&self) -> u32 {
        self.server.pid()
    }

    fn observer(&mut self) -> &mut Session {
        &mut self.observer
    }

    /// A session reports its statistics before it disappears from this view.
    async fn wait_until_idle(&mut self) {
        let sessions = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'";

        let began = Instant::now();
        while number(&mut self.observer, sessions).await > 1 {
            assert!(began.elapsed() < TIMEOUT, "a session is still open");
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn counters(&mut self, table: Table) -> Counters {
        Counters {
            rows_read: TableStatistics::read(&mut self.observer, table.name()).await.rows_read,
            log_bytes: number(&mut self.observer, "SELECT pg_current_wal_insert_lsn() - '0/0'").await,
        }
    }

    async fn upsert(&self, table: Table, changes: &Changes) {
        let names = changes.fields.names();
        let mut connection = self.server.connection().await;
        let statement = if changes.fields == Fields::KeyAndTwo {
            connection.execute(BY_INDEX).await.expect("the planner's settings");
            PARTIAL_UPDATE.to_owned()
        } else {
            upsert_statement(table, names)
        };

        for batch in changes.sorted_batches() {
            let (deletes, batch): (Vec<&Change>, Vec<&Change>) =
                batch.into_iter().partition(|change| change.is_delete);
            let mut transaction = connection.begin().await.expect("beginning a transaction");

            if !deletes.is_empty() {
                let ids: Vec<i64> = deletes.iter().map(|change| change.id).collect();
                sqlx::query(DELETE).bind(ids).execute(&mut *transaction).await.expect("the delete");
            }

            let times =
                Vec::from_iter(batch.iter().map(|change| FIRST_DAY + f64::from(change.day) * 86_400.0));
            let mut query = sqlx::query(AssertSqlSafe(statement.as_str()));
            for name in names {
                query = match *name {
                    "id" => query.bind(Vec::from_iter(batch.iter().map(|change| change.id))),
                    "status" => query.bind(Vec::from_iter(batch.iter().map(|change| change.status))),
                    "amount" => query.bind(Vec::from_iter(batch.iter().map(|change| change.amount))),
                    "note" => query.bind(Vec::from_iter(batch.iter().map(|change| change.note.as_str()))),
                    _ => query.bind(&times),
                };
            }
            query.execute(&mut *transaction).await.expect("the upsert");
            transaction.commit().await.expect("committing");
        }

        connection.close().await.expect("closing a connection");
    }
}

fn upsert_statement(table: Table, names: &[&str]) -> String {
    let value = |(name, position): (&&str, u32)| match *name {
        "created_at" | "updated_at" => format!("to_timestamp(unnest(${position}))"),
        _ => format!("unnest(${position})"),
    };
    let changed = names.iter().filter(|name| !table.key().contains(name));

    format!(
        "INSERT INTO {} ({}) SELECT {} ON CONFLICT ({}) DO UPDATE SET {}",
        table.name(),
        names.join(", "),
        Vec::from_iter(names.iter().zip(1..).map(value)).join(", "),
        table.key().join(", "),
        Vec::from_iter(changed.map(|name| format!("{name} = EXCLUDED.{name}"))).join(", ")
    )
}
