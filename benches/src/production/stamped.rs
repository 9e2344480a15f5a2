//! Measures ordinary change streams into tables of 100,000 rows that have a timestamp trigger.
//!
//! Invariant: each side has a table of its own, and gets the same records. The tables must be equal in the
//! end. The startup of a command is not measured.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use oncesink::sqlx::{self, AssertSqlSafe, Connection, PgConnection};
use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::process::Process;
use oncesink_test_support::production::cpu_time;
use oncesink_test_support::{SeededRandom, unique};

use super::server::{execute, number};
use crate::report::{Figure, median};
use crate::{loads, process};

const ROWS: u64 = 100_000;
/// One record in eleven has a key that is not in the table at first.
const KEYS: u64 = 110_000;
const RECORDS: usize = 20_000;
/// This is not shorter, because each poll loads the server that is being measured.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The tables fit into the buffers. Background work would count for whichever side is running.
const POSTGRES_SETTINGS: [(&str, &str); 4] = [
    ("shared_buffers", "256MB"),
    ("autovacuum", "off"),
    ("max_wal_size", "4GB"),
    ("checkpoint_timeout", "1h"),
];

/// The first field is required.
const FIELDS: [&str; 5] = ["name", "email", "phone", "city", "note"];

const TOUCH: &str = "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$";
const LINES: &str = "
    CREATE TABLE lines (k text REFERENCES items, nr int, item text, updated_at timestamptz DEFAULT now(), PRIMARY KEY (k, nr));
    INSERT INTO lines (k, nr, item) SELECT k, 0, 'old' FROM items;
    CREATE TRIGGER touch BEFORE UPDATE ON lines FOR EACH ROW EXECUTE FUNCTION touch();
    ANALYZE lines";
const LINES_MAPPING: &str = "[[sinks.items.table]]\ntable = 'lines'\nrows = 'value.lines'\nmode = 'replace'\n\
    key = ['k']\ndelete = 'tombstone'\ncolumns.nr = 'index'\n";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Each optional field is missing from 30 % of the records.
    OmittedNulls,
    /// The same, and the primary key is an identity column.
    OmittedNullsWithId,
    /// The records are complete, and 5 % are tombstones.
    MysqlDeletes,
    /// The same on Postgres, where each record also replaces two lines. The baseline is the earlier build.
    OrdersWithLines,
}

pub(crate) struct Workload {
    pub(crate) name: &'static str,
    kind: Kind,
    batch_rows: usize,
    target: &'static str,
}

/// The benchmarks, in the order in which they run.
pub(crate) const ALL: [Workload; 4] = [
    Workload { name: "stamped_omitted", kind: Kind::OmittedNulls, batch_rows: 1000, target: "<= 1.2" },
    Workload {
        name: "stamped_omitted_id",
        kind: Kind::OmittedNullsWithId,
        batch_rows: 1000,
        target: "<= 1.7",
    },
    Workload { name: "stamped_mysql", kind: Kind::MysqlDeletes, batch_rows: 1000, target: "<= 1.35" },
    Workload { name: "stamped_orders", kind: Kind::OrdersWithLines, batch_rows: 200, target: "<= 1.3" },
];

/// The values of [`FIELDS`].
type Values = [Option<String>; 5];
/// A key with its values, or with none for a tombstone.
type Change = (String, Option<Values>);

/// One way to write the records, with its own tables.
struct Side {
    session: Session,
    /// The command and its consumer group, unless this side is hand-written SQL.
    command: Option<(Process, String)>,
    /// The server's CPU microseconds for each record, in each round.
    costs: Vec<f64>,
}

impl Workload {
    /// Runs the workload on a dedicated server.
    pub(crate) async fn measure(&self, kafka: &Kafka, base: Option<&Path>, rounds: usize) -> Vec<Figure> {
        if self.kind == Kind::OrdersWithLines && base.is_none() {
            eprintln!("skipping {}, whose baseline is the binary that --base names", self.name);
            return Vec::new();
        }
        eprintln!("{}: {RECORDS} records in batches of {} ...", self.name, self.batch_rows);

        // The last side is the baseline.
        let built = process::built();
        let mut binaries = vec![Some(built.as_path())];
        binaries.extend(base.map(Some));
        if self.kind != Kind::OrdersWithLines {
            binaries.push(None);
        }

        let mut urls = Vec::new();
        let costs = if self.kind == Kind::MysqlDeletes {
            let server = MysqlServer::start_with(&loads::MYSQL_SETTINGS).await;
            for _ in &binaries {
                urls.push(format!("{}?ssl-mode=DISABLED", server.database("bench").await.root_url()));
            }
            self.run(kafka, server.pid(), binaries.into_iter().zip(urls), rounds).await
        } else {
            let server = PostgresServer::start_with(&POSTGRES_SETTINGS).await;
            for _ in &binaries {
                urls.push(server.schema("bench").await.url().to_owned());
            }
            self.run(kafka, server.pid(), binaries.into_iter().zip(urls), rounds).await
        };
        self.figures(&costs)
    }

    fn figures(&self, costs: &[Vec<f64>]) -> Vec<Figure> {
        let (baseline, measured) = costs.split_last().expect("a baseline");
        let against = match self.kind {
            Kind::OrdersWithLines => "the same records by the earlier build (CPU time of the server)",
            _ => "hand-written SQL in key order, with the same batches (CPU time of the server)",
        };

        let figure = |(nth, costs): (usize, &Vec<f64>)| Figure {
            name: self.name,
            against,
            ratios: costs.iter().zip(baseline).map(|(one, other)| one / other).collect(),
            target: self.target,
            base: nth > 0,
            note: format!(
                "{:.1} µs per record{}; baseline {:.1} µs",
                median(costs),
                if nth > 0 { " by the earlier build" } else { "" },
                median(baseline)
            ),
        };
        measured.iter().enumerate().map(figure).collect()
    }

    /// Returns the costs of each side, which is a binary or hand-written SQL together with its URL.
    async fn run(
        &self,
        kafka: &Kafka,
        server_pid: u32,
        setups: impl Iterator<Item = (Option<&Path>, String)>,
        rounds: usize,
    ) -> Vec<Vec<f64>> {
        let topic = kafka.topic("bench_stamped", 1).await;
        let mut sides = Vec::new();
        for (binary, url) in setups {
            sides.push(self.start_side(kafka, &topic, binary, &url).await);
        }

        // The first round is not counted. It warms up the server, and includes the startup.
        let mut random = SeededRandom::new(1);
        for round in 0..=rounds {
            let changes = Vec::from_iter((0..RECORDS).map(|_| self.change(&mut random)));
            kafka.produce(&topic, changes.iter().map(|change| self.record(change))).await;

            // The sides take turns at going first.
            for nth in 0..sides.len() {
                let index = (nth + round) % sides.len();
                let side = &mut sides[index];

                let before = cpu_time(server_pid);
                side.write(&changes, self.batch_rows, (round + 1) * RECORDS).await;
                let cpu = cpu_time(server_pid) - before;
                side.costs.extend((round > 0).then(|| cpu.as_secs_f64() * 1e6 / RECORDS as f64));
            }
        }

        let query = format!("SELECT k, {} FROM items ORDER BY k", FIELDS.join(", "));
        let expected = sides[0].session.texts(&query).await;
        for side in &mut sides[1..] {
            assert!(side.session.texts(&query).await == expected, "the sides have left different rows");
        }
        sides.into_iter().map(|side| side.costs).collect()
    }

    /// Creates the tables. A command is frozen, except while it is measured.
    async fn start_side(&self, kafka: &Kafka, topic: &str, binary: Option<&Path>, url: &str) -> Side {
        let mut session = Session::open(url).await.expect("connecting to the database");
        execute(&mut session, &self.tables()).await;
        let Some(binary) = binary else { return Side { session, command: None, costs: Vec::new() } };

        let group = unique("bench");
        let config = format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.items]\ntopics = [{topic:?}]\n\
             group = {group:?}\nwriters = 1\nbatch.rows = {}\ninto_rows = 'accept'\n\
             target = {{ kind = {:?}, url = {url:?} }}\n\
             [[sinks.items.table]]\ntable = 'items'\nmode = 'upsert'\nkey = ['k']\ndelete = 'tombstone'\n{}",
            kafka.bootstrap(),
            self.batch_rows,
            if self.kind == Kind::MysqlDeletes { "mysql" } else { "postgres" },
            if self.kind == Kind::OrdersWithLines { LINES_MAPPING } else { "" }
        );
        process::run(binary, &config, &["migrate"]).await;

        let command = process::start_build(binary, &config).await;
        command.freeze();
        Side { session, command: Some((command, group)), costs: Vec::new() }
    }

    fn tables(&self) -> String {
        let columns = "name varchar(40) NOT NULL, email varchar(40), phone varchar(40), city varchar(40), note varchar(40)";
        let insert = format!("INSERT INTO items (k, {})", FIELDS.join(", "));
        let values = format!("concat('key-', n){}", ", substr(md5(concat(n)), 1, 16)".repeat(FIELDS.len()));

        if self.kind == Kind::MysqlDeletes {
            return format!(
                "CREATE TABLE items (k varchar(20) PRIMARY KEY, {columns}, updated_at timestamp(6) DEFAULT now(6));
                 {insert} WITH RECURSIVE small (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM small WHERE n < 999)
                 SELECT {values} FROM (SELECT a.n * 1000 + b.n AS n FROM small a, small b) numbers WHERE n < {ROWS};
                 CREATE TRIGGER touch BEFORE UPDATE ON items FOR EACH ROW SET NEW.updated_at = now(6);
                 ANALYZE TABLE items"
            );
        }

        let key = match self.kind {
            Kind::OmittedNullsWithId => {
                "id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, k text NOT NULL UNIQUE"
            }
            _ => "k text PRIMARY KEY",
        };
        format!(
            "CREATE TABLE items ({key}, {columns}, updated_at timestamptz DEFAULT now());
             {insert} SELECT {values} FROM generate_series(0, {ROWS} - 1) AS n;
             {TOUCH}; CREATE TRIGGER touch BEFORE UPDATE ON items FOR EACH ROW EXECUTE FUNCTION touch();
             ANALYZE items; {}",
            if self.kind == Kind::OrdersWithLines { LINES } else { "" }
        )
    }

    fn change(&self, random: &mut SeededRandom) -> Change {
        let omits_nulls = matches!(self.kind, Kind::OmittedNulls | Kind::OmittedNullsWithId);
        let key = format!("key-{}", random.within(0..KEYS));
        if !omits_nulls && random.chance(5) {
            return (key, None);
        }

        let value = |nth: usize| {
            let is_omitted = omits_nulls && nth > 0 && random.chance(30);
            (!is_omitted).then(|| format!("{:016x}", random.number()))
        };
        (key, Some(std::array::from_fn(value)))
    }

    fn record(&self, (key, values): &Change) -> Record {
        let tombstone = Record::to(0).key(format!(r#"{{"k":"{key}"}}"#));
        let Some(values) = values else { return tombstone };

        let present = FIELDS.iter().zip(values).filter_map(|(name, value)| Some((name, value.as_ref()?)));
        let mut members = Vec::from_iter(present.map(|(name, value)| format!("{name:?}:{value:?}")));
        if self.kind == Kind::OrdersWithLines {
            members.push(r#""lines":[{"item":"rope"},{"item":"oar"}]"#.to_owned());
        }
        tombstone.value(format!("{{{}}}", members.join(",")))
    }
}

impl Side {
    /// Writes the changes of a round, after which the topic has `end` records.
    async fn write(&mut self, changes: &[Change], batch_rows: usize, end: usize) {
        let Some((command, group)) = &self.command else {
            for batch in changes.chunks(batch_rows).map(merged) {
                match &mut self.session {
                    Session::Postgres(connection) => upsert_on_postgres(connection, &batch).await,
                    session => execute(session, &mysql_transaction(&batch)).await,
                }
            }
            return;
        };

        let stored = format!(
            "SELECT COALESCE(sum(last_offset), 0) FROM kafka_offsets WHERE consumer_group = '{group}'"
        );
        let began = Instant::now();
        command.thaw();
        while number(&mut self.session, &stored).await < end as u64 {
            assert!(command.is_running() && began.elapsed() < process::TIMEOUT, "{}", command.text());
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        command.freeze();
    }
}

/// Returns one change for each key, in the order of the keys.
fn merged(changes: &[Change]) -> Vec<Change> {
    let mut by_key: BTreeMap<String, Option<Values>> = BTreeMap::new();
    for (key, mut values) in changes.iter().cloned() {
        if let (Some(values), Some(Some(earlier))) = (&mut values, by_key.remove(&key)) {
            for (value, earlier) in std::iter::zip(values, earlier) {
                *value = value.take().or(earlier);
            }
        }
        by_key.insert(key, values);
    }
    by_key.into_iter().collect()
}

async fn upsert_on_postgres(connection: &mut PgConnection, batch: &[Change]) {
    let keep = FIELDS.map(|name| format!("{name} = COALESCE(EXCLUDED.{name}, t.{name})")).join(", ");
    let statement = format!(
        "INSERT INTO items AS t (k, {}) SELECT unnest($1), unnest($2), unnest($3), unnest($4), unnest($5), unnest($6)
         ON CONFLICT (k) DO UPDATE SET {keep}",
        FIELDS.join(", ")
    );

    let mut query =
        sqlx::query(AssertSqlSafe(statement)).bind(Vec::from_iter(batch.iter().map(|(key, _)| key.as_str())));
    for nth in 0..FIELDS.len() {
        query = query.bind(Vec::from_iter(batch.iter().map(|(_, values)| values.as_ref()?[nth].as_deref())));
    }

    let mut transaction = connection.begin().await.expect("beginning a transaction");
    query.execute(&mut *transaction).await.expect("the upsert");
    transaction.commit().await.expect("committing");
}

/// Returns one delete and one upsert. Every batch has both kinds of change.
fn mysql_transaction(batch: &[Change]) -> String {
    let mut deleted = Vec::new();
    let mut rows = Vec::new();
    for (key, values) in batch {
        match values {
            None => deleted.push(format!("'{key}'")),
            Some(values) => rows
                .push(format!("('{key}', '{}')", values.clone().map(Option::unwrap_or_default).join("', '"))),
        }
    }

    format!(
        "BEGIN; DELETE FROM items WHERE k IN ({}); INSERT INTO items (k, {}) VALUES {} ON DUPLICATE KEY UPDATE {}; COMMIT",
        deleted.join(", "),
        FIELDS.join(", "),
        rows.join(", "),
        FIELDS.map(|name| format!("{name} = VALUES({name})")).join(", ")
    )
}
