//! The kit's Postgres target. It creates a new schema in an existing database for every fresh target, and
//! drops them all at the end.

use crate::postgres::{Postgres, PostgresConfig};
use async_trait::async_trait;
use oncesink_engine::{Failure, TopicPartition};
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, Executor, PgConnection};

use super::{ServerTarget, SqlTarget, Target, unique_name};

/// The environment variable that holds the URL of the server.
const SERVER_VARIABLE: &str = "ONCESINK_TEST_POSTGRES";
/// The hint that is added to a connection error.
const CONNECTION_HINT: &str = "the server given by ONCESINK_TEST_POSTGRES or .url(..)";
/// The hint that is added if CREATE SCHEMA fails.
const GRANT_HINT: &str =
    "the kit creates its own schemas, so the role needs GRANT CREATE ON DATABASE for this database";

/// A target of temporary schemas in a Postgres database. The URL comes from
/// [`Kit::url`](crate::testing::Kit::url) or the environment variable `ONCESINK_TEST_POSTGRES`. The role must
/// be allowed to create schemas.
#[derive(Debug, Default)]
pub struct PostgresTarget {
    url: Option<String>,
    made: Vec<String>,
    schema: String,
    rows: String,
}

impl PostgresTarget {
    fn server(&self) -> Result<String, Failure> {
        if let Some(url) = &self.url {
            return Ok(url.clone());
        }
        let named = std::env::var(SERVER_VARIABLE).ok().filter(|url| !url.is_empty());
        named.ok_or_else(|| {
            Failure::fatal(format!(
                "no Postgres server is configured. Set {SERVER_VARIABLE}=postgres://user@host/database, or \
                 call Kit::postgres().url(\"postgres://..\")"
            ))
        })
    }

    /// Returns a URL that sets `search_path` to the current temporary schema.
    fn url(&self) -> Result<String, Failure> {
        let url = self.server()?;
        let join = if url.contains('?') { '&' } else { '?' };
        let schema = self.made.last().map_or("", String::as_str);
        Ok(format!("{url}{join}options=-c%20search_path%3D{schema}"))
    }

    async fn connection(url: &str) -> Result<PgConnection, Failure> {
        let options: PgConnectOptions = url.parse().map_err(Failure::from)?;
        let at =
            format!("cannot connect to {}:{}, {CONNECTION_HINT}", options.get_host(), options.get_port());
        let connecting = options.disable_statement_logging().connect().await;
        connecting.map_err(|error| Failure::from(error).context(&at))
    }

    async fn create(&mut self, schema: &str) -> Result<(), Failure> {
        let name = unique_name();
        let mut connection = Self::connection(&self.server()?).await?;
        let made = connection.execute(AssertSqlSafe(format!("CREATE SCHEMA {name}"))).await;
        made.map_err(|error| Failure::from(error).context(GRANT_HINT))?;
        self.made.push(name);
        connection.close().await?;
        self.store("kit").await?.apply(None).await?;
        let mut connection = Self::connection(&self.url()?).await?;
        connection
            .execute(AssertSqlSafe(schema))
            .await
            .map_err(|error| Failure::from(error).context("schema"))?;
        connection.close().await?;
        Ok(())
    }
}

#[async_trait]
impl Target for PostgresTarget {
    type Store = Postgres;

    async fn fresh(&mut self) -> Result<(), Failure> {
        let schema = self.schema.clone();
        self.create(&schema).await
    }

    async fn without_tables(&mut self) -> Result<bool, Failure> {
        self.create("").await?;
        Ok(true)
    }

    async fn store(&self, group: &str) -> Result<Postgres, Failure> {
        Postgres::new(PostgresConfig::new(self.url()?), group)
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        let mut connection = Self::connection(&self.url()?).await?;
        let query = format!("SELECT row_to_json(r)::text FROM ({}) AS r", self.rows);
        let rows = sqlx::query_scalar(AssertSqlSafe(query.as_str())).fetch_all(&mut connection).await;
        let rows = rows.map_err(|error| Failure::from(error).context("the query of .rows(..)"))?;
        connection.close().await?;
        Ok(rows)
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        let mut connection = Self::connection(&self.url()?).await?;
        let query =
            "SELECT topic, partition_id, record_offset FROM oncesink_dead_letters WHERE consumer_group = $1";
        let kept: Vec<(String, i32, i64)> =
            sqlx::query_as(query).bind(group).fetch_all(&mut connection).await?;
        connection.close().await?;
        Ok(kept.into_iter().map(|(topic, n, offset)| (TopicPartition::new(topic, n), offset)).collect())
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let mut connection = Self::connection(&self.url()?).await?;
        let statement = match offset {
            Some(_) => {
                "UPDATE kafka_offsets SET last_offset = $4 WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3"
            }
            None => {
                "DELETE FROM kafka_offsets WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3 AND $4::bigint IS NULL"
            }
        };
        let tamper = sqlx::query(AssertSqlSafe(statement))
            .bind(group)
            .bind(&*place.topic)
            .bind(place.partition)
            .bind(offset);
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
        connection.execute("SET lock_timeout = '20s'; SET client_min_messages = warning").await?;
        while let Some(schema) = self.made.last() {
            connection.execute(AssertSqlSafe(format!("DROP SCHEMA IF EXISTS {schema} CASCADE"))).await?;
            self.made.pop();
        }
        connection.close().await?;
        Ok(())
    }
}

impl ServerTarget for PostgresTarget {
    fn current_url(&self) -> Result<String, Failure> {
        self.url()
    }
}

impl SqlTarget for PostgresTarget {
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
