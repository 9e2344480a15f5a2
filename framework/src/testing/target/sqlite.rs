//! The kit's SQLite target. It creates a new file for every fresh target, in a directory that is removed at
//! the end.

use std::path::PathBuf;

use crate::sqlite::{Sqlite, SqliteConfig};
use async_trait::async_trait;
use oncesink_engine::{Failure, TopicPartition};
use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, Executor, Row, SqliteConnection, TypeInfo, ValueRef};

use super::{SqlTarget, Target, unique_name};

/// A target of temporary SQLite files. They are created under the system's temporary directory, or under the
/// one that [`Kit::url`](crate::testing::Kit::url) names.
#[derive(Debug)]
pub struct SqliteTarget {
    folder: PathBuf,
    file: PathBuf,
    schema: String,
    rows: String,
}

impl Default for SqliteTarget {
    fn default() -> Self {
        let folder = std::env::temp_dir().join(unique_name());
        Self { file: folder.join("none.db"), folder, schema: String::new(), rows: String::new() }
    }
}

impl SqliteTarget {
    fn url(&self) -> String {
        format!("sqlite://{}", self.file.display())
    }

    async fn connection(&self) -> Result<SqliteConnection, Failure> {
        let options = SqliteConnectOptions::new().filename(&self.file).disable_statement_logging();
        Ok(options.busy_timeout(std::time::Duration::from_secs(20)).connect().await?)
    }

    async fn create(&mut self, schema: &str) -> Result<(), Failure> {
        let made = std::fs::create_dir_all(&self.folder);
        made.map_err(|error| Failure::fatal(format!("{}: {error}", self.folder.display())))?;
        self.file = self.folder.join(format!("{}.db", unique_name()));
        self.store("kit").await?.apply(None).await?;
        let mut connection = self.connection().await?;
        connection
            .execute(AssertSqlSafe(schema))
            .await
            .map_err(|error| Failure::from(error).context("schema"))?;
        connection.close().await?;
        Ok(())
    }
}

#[async_trait]
impl Target for SqliteTarget {
    type Store = Sqlite;

    async fn fresh(&mut self) -> Result<(), Failure> {
        let schema = self.schema.clone();
        self.create(&schema).await
    }

    async fn without_tables(&mut self) -> Result<bool, Failure> {
        self.create("").await?;
        Ok(true)
    }

    async fn store(&self, group: &str) -> Result<Sqlite, Failure> {
        let store = Sqlite::new(SqliteConfig::new(self.url()), group)?;
        Ok(store)
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        let mut connection = self.connection().await?;
        let rows = connection.fetch_all(AssertSqlSafe(self.rows.as_str())).await;
        let rows = rows.map_err(|error| Failure::from(error).context("the query of .rows(..)"))?;
        connection.close().await?;
        rows.iter().map(text).collect()
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        let mut connection = self.connection().await?;
        let query =
            "SELECT topic, partition_id, record_offset FROM oncesink_dead_letters WHERE consumer_group = ?1";
        let kept: Vec<(String, i32, i64)> =
            sqlx::query_as(query).bind(group).fetch_all(&mut connection).await?;
        connection.close().await?;
        Ok(kept.into_iter().map(|(topic, n, offset)| (TopicPartition::new(topic, n), offset)).collect())
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let mut connection = self.connection().await?;
        let statement = match offset {
            Some(_) => {
                "UPDATE kafka_offsets SET last_offset = ?4 WHERE consumer_group = ?1 AND topic = ?2 AND partition_id = ?3"
            }
            None => {
                "DELETE FROM kafka_offsets WHERE consumer_group = ?1 AND topic = ?2 AND partition_id = ?3 AND ?4 IS NULL"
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
        match std::fs::remove_dir_all(&self.folder) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(Failure::fatal(format!("{}: {error}", self.folder.display())))
            }
            _ => Ok(()),
        }
    }
}

impl SqlTarget for SqliteTarget {
    fn set_schema(&mut self, sql: &str) {
        sql.clone_into(&mut self.schema);
    }

    fn set_rows(&mut self, query: &str) {
        query.clone_into(&mut self.rows);
    }

    fn set_url(&mut self, url: &str) {
        let folder = url.strip_prefix("sqlite:").unwrap_or(url);
        self.folder = PathBuf::from(folder.strip_prefix("//").unwrap_or(folder)).join(unique_name());
    }
}

/// Formats a row for comparison, so that values of different storage classes look different.
fn text(row: &SqliteRow) -> Result<String, Failure> {
    let mut text = String::new();
    for column in 0..row.len() {
        let raw = row.try_get_raw(column)?;
        let value = match raw.type_info().name() {
            _ if raw.is_null() => "NULL".to_owned(),
            "INTEGER" => row.try_get_unchecked::<i64, _>(column)?.to_string(),
            "REAL" => format!("{:?}", row.try_get_unchecked::<f64, _>(column)?),
            "TEXT" => format!("{:?}", row.try_get_unchecked::<String, _>(column)?),
            _ => format!("x'{}'", hex::encode(row.try_get_unchecked::<Vec<u8>, _>(column)?)),
        };
        if column > 0 {
            text.push_str(", ");
        }
        text.push_str(&value);
    }
    Ok(text)
}
