//! The conformance kit, which tests that a connector writes each record to its target exactly once.
//!
//! ```no_run
//! use oncesink::sqlite::{Sqlite, Tx};
//! use oncesink::testing::Kit;
//! use oncesink::{Batch, Sink, SinkError, Written, async_trait, sqlx};
//!
//! #[derive(serde::Deserialize)]
//! struct Config {}
//! #[derive(serde::Deserialize)]
//! struct Reading {
//!     n: i64,
//! }
//! struct Readings;
//!
//! #[async_trait]
//! impl Sink<Sqlite> for Readings {
//!     const KIND: &'static str = "readings";
//!     type Config = Config;
//!
//!     async fn open(_: Config, _: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
//!         sqlx::query("SELECT n FROM readings WHERE false").execute(tx.sql()).await?;
//!         Ok(Self)
//!     }
//!
//!     fn target(&self, _: &str) -> String {
//!         "readings".to_owned()
//!     }
//!
//!     async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
//!         for record in batch.records() {
//!             let reading: Reading = record.json()?;
//!             sqlx::query("INSERT INTO readings VALUES (?1)").bind(reading.n).execute(tx.sql()).await?;
//!         }
//!         Ok(Written::records(batch.len()))
//!     }
//! }
//!
//! # async fn test() {
//! // #[tokio::test]
//! let report = Kit::sqlite()
//!     .schema("CREATE TABLE readings (n bigint)")
//!     .records(|n| format!("{{\"n\":{n}}}"))
//!     .rows("SELECT n FROM readings")
//!     .run::<_, Readings>()
//!     .await;
//! report.assert_all_passed();
//! # }
//! # tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap().block_on(test());
//! ```
//!
//! The kit requires the feature `testing`. Add `oncesink = { version = "0.1", features = ["testing"]
//! }` to `[dev-dependencies]`.
//!
//! The kit creates a temporary schema, database or file for every scenario, and removes it afterwards. It
//! needs Kafka only if Kafka is the target. Records are built in memory and written by the same code that a
//! writer runs in production. [`Scenario`] lists the scenarios, and [`conformance`] has a function for each.
//!
//! If a scenario does not apply to your connector, declare that with a reason, as in
//! `.differs(Scenario::OneBadRecord, "any bytes are a row here")`. The scenario still runs, and an
//! unnecessary declaration counts as a failure.

pub mod conformance;

#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
mod handler;
mod kit;
mod message;
mod owner;
mod report;
mod scenario;
mod scripted;
mod subject;
mod target;

#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub use handler::{EmittedEvent, HandlerOutcome, HandlerTest};
pub use kit::Kit;
pub use message::TestRecord;
pub use report::{Report, ReportLine, ScenarioFailure, ScenarioResult};
pub use scenario::Scenario;
pub use subject::ConnectorUnderTest;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub use target::DriverTarget;
#[cfg(feature = "mysql")]
pub use target::MysqlTarget;
#[cfg(feature = "postgres")]
pub use target::PostgresTarget;
#[cfg(feature = "sqlite")]
pub use target::SqliteTarget;
pub use target::{EntryFixture, EntryKitTarget, KafkaTarget, SqlTarget, Target};
