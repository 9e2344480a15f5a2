//! A database that one connector writes, and its contents in a form that can be compared.

use std::collections::BTreeMap;
use std::fmt;

use oncesink_test_support::database::Session;
use oncesink_test_support::postgres::address;

use crate::place::{Kind, Servers};

pub(super) struct Target {
    /// The name of the connector.
    pub(super) name: String,
    /// The connector's settings for the connection.
    pub(super) connection: String,
    kind: Kind,
    pub(super) url: String,
}

#[derive(Default, PartialEq)]
struct Table {
    /// Names and types, in the order of the names.
    columns: Vec<(String, String)>,
    primary_key: Vec<String>,
    rows: Vec<Vec<Option<String>>>,
}

/// The tables by their names, without the internal tables of oncesink.
#[derive(PartialEq)]
pub(super) struct Contents(BTreeMap<String, Table>);

impl Target {
    /// The connector looks for its tables in all schemas that it can see. It therefore gets its own database
    /// on Postgres, and its own user on MySQL.
    pub(super) async fn new(servers: &Servers, kind: Kind, name: &str, setup: &str) -> Self {
        let place = servers.place(kind, "imported").await;
        let server = address(&place.url);
        let (url, jdbc, user) = match kind {
            Kind::Postgres => {
                place.execute(&[format!("CREATE DATABASE {name}")]).await;
                let database = format!("{server}/{name}");
                (
                    format!("postgres://postgres@{database}"),
                    format!("postgresql://{database}?stringtype=unspecified"),
                    "postgres",
                )
            }
            Kind::Mysql => {
                let grant = format!("GRANT ALL ON {}.* TO {name}", place.name);
                place.execute(&[format!("CREATE USER {name} IDENTIFIED BY 'secret'"), grant]).await;
                let jdbc =
                    format!("mysql://{server}/{}?useSSL=false&allowPublicKeyRetrieval=true", place.name);
                (place.url.clone(), jdbc, name)
            }
        };
        if !setup.is_empty() {
            Session::open(&url).await.expect("a session").execute(setup).await.expect(setup);
        }
        let connection = format!("connection.url=jdbc:{jdbc}\nconnection.username={user}");
        Self { name: name.to_owned(), connection, kind, url }
    }

    pub(super) async fn contents(&self) -> Contents {
        let mut session = Session::open(&self.url).await.expect("a session");
        let (table, own, quote) = match self.kind {
            Kind::Postgres => (
                "concat(c.table_schema, '.', c.table_name)",
                "c.table_schema NOT IN ('pg_catalog', 'information_schema')",
                '"',
            ),
            Kind::Mysql => ("c.table_name", "c.table_schema = database()", '`'),
        };
        let filter =
            format!("{own} AND c.table_name <> 'kafka_offsets' AND c.table_name NOT LIKE 'oncesink%'");
        let mut tables = BTreeMap::<String, Table>::new();
        let columns = format!(
            "SELECT {table}, c.column_name, c.data_type FROM information_schema.columns c WHERE {filter}"
        );
        for row in sorted(&mut session, &columns).await {
            let [table, name, of] = texts(row);
            tables.entry(table).or_default().columns.push((name, of));
        }
        let keys = format!(
            "SELECT {table}, c.column_name FROM information_schema.key_column_usage c WHERE {filter}"
        );
        for row in sorted(&mut session, &keys).await {
            let [table, name] = texts(row);
            tables.entry(table).or_default().primary_key.push(name);
        }
        for (name, table) in &mut tables {
            let quoted = |name: &str| format!("{quote}{name}{quote}");
            let columns: Vec<String> = table.columns.iter().map(|(name, _)| quoted(name)).collect();
            let parts = if self.kind == Kind::Postgres { 2 } else { 1 };
            let from: Vec<String> = name.splitn(parts, '.').map(quoted).collect();
            let rows = format!("SELECT {} FROM {}", columns.join(", "), from.join("."));
            table.rows = sorted(&mut session, &rows).await;
        }
        Contents(tables)
    }
}

async fn sorted(session: &mut Session, sql: &str) -> Vec<Vec<Option<String>>> {
    let text = |value: Option<Vec<u8>>| value.map(|bytes| String::from_utf8(bytes).expect("text"));
    let mut rows: Vec<Vec<Option<String>>> =
        session.printed(sql).await.into_iter().map(|row| row.into_iter().map(text).collect()).collect();
    rows.sort();
    rows
}

fn texts<const N: usize>(row: Vec<Option<String>>) -> [String; N] {
    Vec::from_iter(row.into_iter().flatten()).try_into().expect("a name in each column")
}

impl Contents {
    pub(super) fn is_empty(&self) -> bool {
        self.0.values().all(|table| table.rows.is_empty())
    }

    pub(super) fn summary(&self) -> String {
        let one = |(name, table): (&String, &Table)| {
            format!("{name} ({} columns, {} rows)", table.columns.len(), table.rows.len())
        };
        self.0.iter().map(one).collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, table) in &self.0 {
            let columns: Vec<String> =
                table.columns.iter().map(|(name, of)| format!("{name} {of}")).collect();
            writeln!(f, "  {name} ({}), primary key {:?}", columns.join(", "), table.primary_key)?;
            for row in &table.rows {
                let values: Vec<&str> = row.iter().map(|value| value.as_deref().unwrap_or("NULL")).collect();
                writeln!(f, "    {}", values.join(" | "))?;
            }
        }
        Ok(())
    }
}
