//! The database of one run: its schema and roles, and the queries for its contents.

use std::collections::BTreeMap;

use oncesink_test_support::database::Session;
use oncesink_test_support::url;

use crate::deployment::{COPY, Deployment, Kind};
use crate::production;

const PASSWORD: &str = "compare";

/// The privileges on the internal tables, as the manual lists them.
const INTERNAL_GRANTS: [(&str, &str); 8] = [
    ("kafka_offsets", "SELECT, INSERT, UPDATE"),
    ("oncesink_topics", "SELECT, INSERT, UPDATE"),
    ("oncesink_events", "SELECT, INSERT"),
    ("oncesink_dead_letters", "SELECT, INSERT, UPDATE"),
    ("oncesink_migrations", "SELECT"),
    ("oncesink_completeness", "SELECT, INSERT, UPDATE"),
    ("oncesink_complete_until", "SELECT"),
    ("oncesink_seen", "SELECT, INSERT, DELETE"),
];

const DEAD_LETTER_COLUMNS: &str = "topic, partition_id, record_offset, record_key, record_value, class, reason, target_table, target_column";

/// The contents of a table or a view.
#[derive(Clone, Default)]
pub(crate) struct Table {
    pub(crate) columns: Vec<String>,
    /// The values as the database prints them, with `None` for NULL.
    pub(crate) rows: Vec<Vec<Option<String>>>,
}

/// A row of the offsets table.
#[derive(PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) is_stopped: bool,
}

pub(crate) struct Database<'d> {
    deployment: &'d Deployment,
    /// The name of the database, which is also the prefix of its roles and topics.
    name: &'d str,
    /// The administrator's URL.
    pub(crate) url: String,
    pub(crate) session: Session,
    /// The process that serves this session on Postgres.
    pub(crate) backend: Option<u32>,
}

impl<'d> Database<'d> {
    /// Creates the database and the deployment's schema.
    pub(crate) async fn create(
        server: &str,
        deployment: &'d Deployment,
        name: &'d str,
    ) -> Result<Self, String> {
        let mut session = Session::open(server).await.expect("connecting to the server");
        let options = deployment.kind.choose("", "CHARACTER SET utf8mb4");
        session.execute(&format!("CREATE DATABASE {name} {options}")).await.expect("creating a database");

        let url = url::with_database(server, name);
        let session = Session::open(&url).await.expect("connecting to the database");
        let mut database = Self { deployment, name, url, session, backend: None };
        if deployment.kind == Kind::Postgres {
            let [pid] = database.query("SELECT pg_backend_pid()").await.remove(0);
            database.backend = Some(pid.parse().expect("a process ID"));
        }

        for role in database.roles() {
            let password = deployment.kind.choose("PASSWORD", "IDENTIFIED BY");
            let mut sql = format!("CREATE USER {role} {password} '{PASSWORD}'");
            if let Some(limit) = deployment.settings.connection_limit {
                sql += &format!(
                    " {} {limit}",
                    deployment.kind.choose("CONNECTION LIMIT", "WITH MAX_USER_CONNECTIONS")
                );
            }
            database.session.execute(&sql).await.expect("creating a role");
        }

        production::create_table(deployment, &mut database).await;
        if let Some(schema) = &deployment.schema {
            database.execute_for_each_copy(schema).await.map_err(|error| format!("the schema: {error}"))?;
        }
        Ok(database)
    }

    fn role(&self, copy: usize) -> String {
        format!("{}_{}", self.name, if self.deployment.settings.role_for_each_copy { copy } else { 0 })
    }

    pub(crate) fn roles(&self) -> Vec<String> {
        let mut roles = Vec::from_iter((0..self.deployment.copies()).map(|copy| self.role(copy)));
        roles.dedup();
        roles
    }

    /// Returns the URL with the role of a copy instead of the administrator.
    pub(crate) fn with_role(&self, url: &str, copy: usize) -> String {
        url::with_account(url, &self.role(copy), PASSWORD)
    }

    async fn execute_for_each_copy(&mut self, sql: &str) -> Result<(), String> {
        for copy in 0..self.deployment.copies() {
            let sql = sql.replace(COPY, &copy.to_string()).replace("<<role>>", &self.role(copy));
            self.session.execute(&sql).await.map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Grants the deployment's privileges. The internal tables must exist.
    pub(crate) async fn grant(&mut self) -> Result<(), String> {
        let roles = self.roles().join(", ");
        let Some(grants) = &self.deployment.grants else {
            let sql = self.deployment.kind.choose(
                format!(
                    "GRANT ALL ON SCHEMA public TO {roles}; GRANT ALL ON ALL TABLES IN SCHEMA public TO {roles};
                     GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO {roles}"
                ),
                format!("GRANT ALL ON {}.* TO {roles}", self.name),
            );
            return self.session.execute(&sql).await.map_err(|error| error.to_string());
        };

        let existing = self.columns().await;
        for (table, privileges) in INTERNAL_GRANTS.iter().filter(|(table, _)| existing.contains_key(*table)) {
            self.session
                .execute(&format!("GRANT {privileges} ON {table} TO {roles}"))
                .await
                .expect("granting");
        }
        self.execute_for_each_copy(grants).await.map_err(|error| format!("the grants: {error}"))
    }

    /// Runs a query that returns no NULL.
    async fn query<const N: usize>(&mut self, sql: &str) -> Vec<[String; N]> {
        let rows = self.session.texts(sql).await.into_iter();
        rows.map(|row| Vec::from_iter(row.into_iter().flatten()).try_into().expect(sql)).collect()
    }

    pub(crate) async fn positions(&mut self) -> Vec<Position> {
        let sql = "SELECT topic, partition_id, last_offset, coalesce(state, '') FROM kafka_offsets
                   ORDER BY consumer_group, topic, partition_id";
        let position = |[topic, partition, offset, state]: [String; 4]| Position {
            topic,
            partition: partition.parse().expect("a partition"),
            offset: offset.parse().expect("an offset"),
            is_stopped: state == "stopped",
        };
        self.query(sql).await.into_iter().map(position).collect()
    }

    /// Returns the server's count of transactions. On Postgres, these are the transaction IDs.
    pub(crate) async fn transactions(&mut self) -> u64 {
        let sql = self.deployment.kind.choose(
            "SELECT '', txid_current()",
            "SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_begin', 'Com_xa_start')",
        );
        self.sum(sql).await
    }

    /// Returns the sum of the status variables of MySQL that match a pattern.
    pub(crate) async fn status(&mut self, pattern: &str) -> u64 {
        self.sum(&format!("SHOW GLOBAL STATUS LIKE '{pattern}'")).await
    }

    /// Returns the number of Postgres sessions that have one of the deployment's roles.
    pub(crate) async fn sessions_of_roles(&mut self) -> u64 {
        let roles = self.roles().join("', '");
        self.sum(&format!("SELECT '', count(*) FROM pg_stat_activity WHERE usename IN ('{roles}')")).await
    }

    /// Runs a query for names and counts, and returns the sum of the counts.
    async fn sum(&mut self, sql: &str) -> u64 {
        self.query(sql).await.iter().map(|[_, count]| count.parse::<u64>().expect("a count")).sum()
    }

    async fn columns(&mut self) -> BTreeMap<String, Vec<String>> {
        let sql = format!(
            "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = '{}'
             ORDER BY ordinal_position",
            self.deployment.kind.choose("public", self.name)
        );

        let mut tables = BTreeMap::<String, Vec<String>>::new();
        for [table, column] in self.query(&sql).await {
            tables.entry(table).or_default().push(column);
        }
        tables
    }

    /// Returns the application's tables and views, and the dead letters.
    pub(crate) async fn contents(&mut self) -> BTreeMap<String, Table> {
        let mut tables = self.columns().await;
        tables.retain(|table, _| table != "kafka_offsets" && !table.starts_with("oncesink_"));
        tables.retain(|table, _| !self.deployment.settings.summarized_tables.contains(table));
        tables.insert(
            "oncesink_dead_letters".into(),
            DEAD_LETTER_COLUMNS.split(", ").map(Into::into).collect(),
        );

        let mut contents = BTreeMap::new();
        for (table, columns) in tables {
            let list = Vec::from_iter(columns.iter().map(|column| self.selection(&table, column))).join(", ");
            let sql = format!("SELECT {list} FROM {}", quoted(self.deployment.kind, &table));

            let text = |bytes| match String::from_utf8(bytes) {
                Ok(text) => without_prefix(text, self.name),
                Err(error) => error.as_bytes().escape_ascii().to_string(),
            };
            let rows = self.session.printed(&sql).await.into_iter();
            let rows = rows.map(|row| row.into_iter().map(|cell| cell.map(text)).collect()).collect();
            contents.insert(without_prefix(table, self.name), Table { columns, rows });
        }
        contents
    }

    /// Of a volatile column, only whether it has a value is selected.
    fn selection(&self, table: &str, column: &str) -> String {
        let name = quoted(self.deployment.kind, column);
        if self.deployment.is_volatile(&format!("{table}.{column}")) {
            format!("CASE WHEN {name} IS NOT NULL THEN 'set' END")
        } else {
            name
        }
    }
}

fn quoted(kind: Kind, name: &str) -> String {
    let quote = kind.choose("\"", "`");
    format!("{quote}{}{quote}", name.replace(quote, &quote.repeat(2)))
}

/// Removes the run's unique prefix and its separator from the name of a topic, a table or a role.
fn without_prefix(text: String, prefix: &str) -> String {
    match text.strip_prefix(prefix) {
        Some(rest) => rest.trim_start_matches(['.', '_']).to_owned(),
        None => text,
    }
}
