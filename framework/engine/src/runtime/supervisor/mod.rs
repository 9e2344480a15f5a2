//! Supervises a running sink: the consumer group's assignment, the claims and the writers.
//!
//! [`state`] makes all decisions about partitions, and [`run`] carries them out. [`claimer`], [`watch`],
//! [`strangers`] and [`new_topics`] run in the background and decide nothing. All stalls are kept in one
//! table in [`standstill`], from which logs, metrics and health checks get their reasons.

mod catch_up;
mod claimer;
mod completeness;
mod expiry;
mod handover;
mod live;
mod log_lines;
mod new_topics;
pub(crate) mod patience;
pub(crate) mod preflight;
mod run;
mod samples;
mod sinks;
pub(crate) mod standstill;
pub(crate) mod starts;
mod startup_line;
pub(crate) mod state;
mod strangers;
mod subscription;
mod table_owners;
mod watch;
mod watchers;

pub(crate) use claimer::AGAIN_AFTER;
pub(crate) use live::Held;
pub use live::LiveSink;
pub use preflight::{Checked, check, rehearse};
pub(crate) use run::{before_it_began, told};
pub use sinks::{Ended, SinkTask, run};
pub use startup_line::{Promise, TopicIds};
pub use table_owners::refuse_swapped;
