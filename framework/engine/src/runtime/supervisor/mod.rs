//! Supervises a running sink: the consumer group's assignment, the claims and the writers.
//!
//! [`state`] makes all decisions about partitions, and [`run`] carries them out. [`claimer`], [`watch`],
//! [`foreign_members`] and [`new_topics`] run in the background and decide nothing. All stalls are kept in
//! one table in [`stalls`], from which logs, metrics and health checks get their reasons.

mod catch_up;
mod claimer;
mod completeness;
mod expiry;
mod foreign_members;
mod handover;
mod lag_ages;
mod live;
mod new_topics;
pub(crate) mod preflight;
mod refused_topics;
mod restarts;
mod rollout;
mod run;
mod samples;
mod sinks;
pub(crate) mod stalls;
mod start_decision;
pub(crate) mod starts;
mod startup_line;
pub(crate) mod startup_retry;
pub(crate) mod state;
mod static_member;
mod status_logger;
mod subscription;
mod table_owners;
mod watch;
mod watchers;

pub(crate) use claimer::RETRY_DELAY;
pub use live::LiveSink;
pub(crate) use live::RunningPartition;
pub use preflight::{StartupCheckReport, check, rehearse};
pub(crate) use run::{shutdown_requested, stopped_during_startup};
pub use sinks::{SinkOutcome, SinkTask, run};
pub use startup_line::{DeliveryGuarantee, TopicIdSupport};
pub(crate) use table_owners::SwapGuard;
pub use table_owners::refuse_swapped;
