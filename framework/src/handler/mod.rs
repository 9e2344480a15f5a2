//! Applies each Kafka record to a SQL database exactly once, with one async function.
//!
//! ```no_run
//! use anyhow::ensure;
//! use oncesink::handler::Consumer;
//! use oncesink::handler::standard::{emit, reject};
//! use oncesink::sqlx::{self, PgConnection};
//!
//! #[derive(serde::Deserialize, serde::Serialize)]
//! struct Order {
//!     id: i64,
//!     cents: i64,
//! }
//!
//! struct Limits {
//!     cents: i64,
//! }
//!
//! async fn place(db: &mut PgConnection, order: Order, limits: &Limits) -> anyhow::Result<()> {
//!     ensure!(order.cents <= limits.cents, reject("over_limit"));
//!     sqlx::query("INSERT INTO orders VALUES ($1)").bind(order.id).execute(&mut *db).await?;
//!     Ok(emit(db, "order", order.id, "placed", &order).await?)
//! }
//!
//! # async fn run() -> Result<(), oncesink::handler::ConsumerError> {
//! Consumer::postgres("orders", "localhost:9092", "postgres://app@localhost/shop")
//!     .state(Limits { cents: 50_000 })
//!     .on("orders", place)
//!     .dead_letters()
//!     .relay("order-events")
//!     .migrate()
//!     .run()
//!     .await
//! # }
//! ```
//!
//! A handler runs in the transaction that also stores the offset. It can be called several times for one
//! record, but only one of these calls is committed. It must therefore have no effect outside its connection.
//!
//! [`FromRecord`] lists the types that a handler can receive, and [`HandlerError`] describes its errors.
//! The functions that reject a record, ask for a retry and publish an event are in [`standard`].
//! With the module `driver`, handlers use the application's own pool, driver or ORM.

mod call;
pub(crate) mod consumer;
mod consumer_error;
mod context;
mod database;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub mod driver;
mod error;
mod event;
mod function;
mod health;
mod options;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod outbox;
mod rejections;
mod relay;
mod route;
mod run;
pub(crate) mod sink;
pub mod standard;

pub use consumer::Consumer;
pub use consumer_error::{ConsumerError, ConsumerErrorKind};
pub use database::HandlerDatabase;
pub use error::{HandlerError, HandlerResult};
pub use event::{Csv, Event, FromRecord, Raw, Text};
pub use function::Handler;
pub use health::Health;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub use outbox::OutboxConnection;
pub use rejections::Rejections;
