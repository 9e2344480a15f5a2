//! A running sink: the group's assignment, the claims, and the writers.
//!
//! [`state`] decides over partitions, [`run`] acts; [`claimer`], [`watch`], [`strangers`] and [`new_topics`] work beside it and decide nothing. Whatever does not move is in
//! one table, [`standstill`], from which everybody who looks at a sink is told why.

mod catch_up;
mod claimer;
mod completeness;
mod expiry;
pub(crate) mod handover;
mod live;
mod log_lines;
mod new_topics;
pub(crate) mod patience;
pub(crate) mod preflight;
mod run;
mod samples;
mod settings;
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
pub use settings::SinkSettings;
pub use sinks::{Ended, SinkTask, run};
pub use startup_line::{Promise, TopicIds};
pub use table_owners::refuse_swapped;
