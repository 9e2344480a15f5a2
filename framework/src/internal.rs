//! Items that only oncesink's own crates need. They may change in any version.

pub use oncesink_engine::internal::{
    Decision, DeliveryGuarantee, Explanation, FailureCause, PartitionTail, TopicIdSupport, attempt,
    command_hints, config, custom_sink, entries, host_name, http, id_paths, kafka, letters, manual, members,
    metrics, names, observer, read_text, refuse_swapped, rehearse, relay, schemas, sink, store, tables,
    unknown_fields,
};
#[cfg(feature = "mysql")]
pub use oncesink_mysql::internal as mysql;
#[cfg(feature = "postgres")]
pub use oncesink_postgres::internal as postgres;
pub use oncesink_sql::TableSink;
pub use oncesink_sql::internal::*;
#[cfg(feature = "sqlite")]
pub use oncesink_sqlite::internal as sqlite;

#[cfg(any(feature = "mysql", feature = "postgres"))]
pub use crate::handler::outbox::{event_statement, event_values};
#[cfg(any(feature = "mysql", feature = "postgres", feature = "sqlite"))]
pub use crate::handler::{consumer::StoreSource, sink::HandlerSink};
#[cfg(feature = "prometheus")]
pub use crate::recorder::recorder_builder;
