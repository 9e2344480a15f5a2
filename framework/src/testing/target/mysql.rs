//! The kit's MySQL target. It creates a new database on an existing server for every fresh target, and drops
//! them all at the end.

use std::time::Duration;

use crate::mysql::{Mysql, MysqlConfig};
use async_trait::async_trait;
use oncesink_engine::{Failure, TopicPartition};
use sqlx::mysql::{MySqlConnectOptions, MySqlRow};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, Executor, MySqlConnection, Row, TypeInfo, ValueRef};

use super::{ServerTarget, SqlTarget, Target, unique_name};

/// The idle timeout of a session. It is above the default, because a debug build on a busy machine needs
/// longer to encode the largest batch. It must stay below the time allowed for a takeover.
const IDLE_TIMEOUT: Duration = Duration::from_secs(25);
/// The environment variable that holds the URL of the server.
const SERVER_VARIABLE: &str = "ONCESINK_TEST_MYSQL";
/// The hint that is added to a connection error.
const CONNECTION_HINT: &str = "the server given by ONCESINK_TEST_MYSQL or .url(..)";
/// The hint that is added if CREATE DATABASE fails.
const GRANT_HINT: &str =
    r"the kit creates its own databases, so the account needs GRANT ALL ON `oncesink\_kit\_%`.*";

/// A target of temporary databases on a MySQL or MariaDB server. The URL comes from
/// [`Kit::url`](crate::testing::Kit::url) or the environment variable `ONCESINK_TEST_MYSQL`. The account must
/// be allowed to create databases, and needs all privileges on them.
#[derive(Debug, Default)]
pub struct MysqlTarget {
    url: Option<String>,
    made: Vec<String>,
    schema: String,
    rows: String,
}

impl MysqlTarget {
    fn server(&self) -> Result<String, Failure> {
        if let Some(url) = &self.url {
            return Ok(url.clone());
        }
        let named = std::env::var(SERVER_VARIABLE).ok().filter(|url| !url.is_empty());
        named.ok_or_else(|| {
            Failure::fatal(format!(
                "no MySQL or MariaDB server is configured. Set {SERVER_VARIABLE}=mysql://user@host, or \
                 call Kit::mysql().url(\"mysql://..\")"
            ))
        })
    }

    /// Returns the URL of the current temporary database.
    fn url(&self) -> Result<String, Failure> {
        Ok(with_database(&self.server()?, self.made.last().map_or("", String::as_str)))
    }

    async fn connection(url: &str) -> Result<MySqlConnection, Failure> {
        let options: MySqlConnectOptions = url.parse().map_err(Failure::from)?;
        let at =
            format!("cannot connect to {}:{}, {CONNECTION_HINT}", options.get_host(), options.get_port());
        let connecting = options.disable_statement_logging().connect().await;
        connecting.map_err(|error| Failure::from(error).context(&at))
    }

    async fn create(&mut self, schema: &str) -> Result<(), Failure> {
        let database = unique_name();
        let mut connection = Self::connection(&self.server()?).await?;
        let made = connection
            .execute(AssertSqlSafe(format!("CREATE DATABASE {database} CHARACTER SET utf8mb4")))
            .await;
        made.map_err(|error| Failure::from(error).context(GRANT_HINT))?;
        self.made.push(database);
        connection.close().await?;
        self.store("kit").await?.apply(None).await?;
        // The server rejects an empty statement.
        if schema.trim().is_empty() {
            return Ok(());
        }
        let mut connection = Self::connection(&self.url()?).await?;
        let made = connection.execute(sqlx::raw_sql(AssertSqlSafe(schema))).await;
        made.map_err(|error| Failure::from(error).context("schema"))?;
        connection.close().await?;
        Ok(())
    }
}

/// Returns the URL with its database replaced.
fn with_database(url: &str, database: &str) -> String {
    let path = format!("/{database}");
    let Some(mut parts) = crate::internal::config::address::UrlParts::split(url) else {
        return url.to_owned();
    };
    parts.path = &path;
    parts.join()
}

#[async_trait]
impl Target for MysqlTarget {
    type Store = Mysql;

    async fn fresh(&mut self) -> Result<(), Failure> {
        let schema = self.schema.clone();
        self.create(&schema).await
    }

    async fn without_tables(&mut self) -> Result<bool, Failure> {
        self.create("").await?;
        Ok(true)
    }

    async fn store(&self, group: &str) -> Result<Mysql, Failure> {
        let mut config = MysqlConfig::new(self.url()?);
        config.timeouts.idle = IDLE_TIMEOUT;
        Mysql::new(config, group)
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        let mut connection = Self::connection(&self.url()?).await?;
        let rows = connection.fetch_all(sqlx::raw_sql(AssertSqlSafe(self.rows.as_str()))).await;
        let rows = rows.map_err(|error| Failure::from(error).context("the query of .rows(..)"))?;
        connection.close().await?;
        rows.iter().map(text).collect()
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        let mut connection = Self::connection(&self.url()?).await?;
        let query =
            "SELECT topic, partition_id, record_offset FROM oncesink_dead_letters WHERE consumer_group = ?";
        let kept = sqlx::query(query).bind(group).fetch_all(&mut connection).await?;
        connection.close().await?;
        kept.iter()
            .map(|row| {
                // The driver reports text with a binary collation as bytes, so skip its type check.
                let topic = row.try_get_unchecked::<String, _>(0)?;
                Ok((TopicPartition::new(topic, row.try_get(1)?), row.try_get(2)?))
            })
            .collect()
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let mut connection = Self::connection(&self.url()?).await?;
        let statement = match offset {
            Some(_) => {
                "UPDATE kafka_offsets SET last_offset = ? WHERE consumer_group = ? AND topic = ? AND partition_id = ?"
            }
            None => {
                "DELETE FROM kafka_offsets WHERE ? IS NULL AND consumer_group = ? AND topic = ? AND partition_id = ?"
            }
        };
        let tamper = sqlx::query(AssertSqlSafe(statement))
            .bind(offset)
            .bind(group)
            .bind(&*place.topic)
            .bind(place.partition);
        tamper.execute(&mut connection).await?;
        connection.close().await?;
        Ok(())
    }

    async fn remove(&mut self) -> Result<(), Failure> {
        if self.made.is_empty() {
            return Ok(());
        }
        let url = self.server()?;
        let mut connection = Self::connection(&url).await?;
        connection.execute("SET lock_wait_timeout = 20").await?;
        while let Some(database) = self.made.last() {
            connection.execute(AssertSqlSafe(format!("DROP DATABASE IF EXISTS {database}"))).await?;
            self.made.pop();
        }
        connection.close().await?;
        Ok(())
    }
}

impl ServerTarget for MysqlTarget {
    fn current_url(&self) -> Result<String, Failure> {
        self.url()
    }
}

impl SqlTarget for MysqlTarget {
    fn set_schema(&mut self, sql: &str) {
        sql.clone_into(&mut self.schema);
    }

    fn set_rows(&mut self, query: &str) {
        query.clone_into(&mut self.rows);
    }

    fn set_url(&mut self, url: &str) {
        self.url = Some(url.to_owned());
    }
}

/// Formats a row for comparison. The text protocol returns every value as text, and all values other than
/// numbers are quoted here.
fn text(row: &MySqlRow) -> Result<String, Failure> {
    let mut text = String::new();
    for column in 0..row.len() {
        let raw = row.try_get_raw(column)?;
        let (null, kind) = (raw.is_null(), raw.type_info().name().to_owned());
        let value = if null {
            "NULL".to_owned()
        } else {
            match String::from_utf8(row.try_get_unchecked::<Vec<u8>, _>(column)?) {
                Ok(value) if is_number(&kind) => value,
                Ok(value) => format!("{value:?}"),
                Err(bytes) => format!("x'{}'", hex::encode(bytes.into_bytes())),
            }
        };
        if column > 0 {
            text.push_str(", ");
        }
        text.push_str(&value);
    }
    Ok(text)
}

fn is_number(kind: &str) -> bool {
    ["INT", "DECIMAL", "FLOAT", "DOUBLE", "YEAR", "BOOLEAN"].iter().any(|name| kind.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn database_in_a_url_is_replaced() {
        for (url, expected) in [
            ("mysql://u@h", "mysql://u@h/kit"),
            ("mysql://u:p%2Fw@h:3306/shop", "mysql://u:p%2Fw@h:3306/kit"),
            ("mysql://u@h?ssl-mode=REQUIRED", "mysql://u@h/kit?ssl-mode=REQUIRED"),
            ("mysql://u@h/shop?ssl-ca=/etc/ca.pem", "mysql://u@h/kit?ssl-ca=/etc/ca.pem"),
        ] {
            assert_eq!(with_database(url, "kit"), expected);
        }
    }
}
