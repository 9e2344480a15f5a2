//! Positions in a partition: intervals of offsets, and policies for where to start.

pub use crate::model::position::{Interval, StartPolicy, after};
