//! A running sink: the supervisor that decides about partitions, the writers that commit transactions, and
//! their metrics.

pub(crate) mod erased;
#[cfg(test)]
pub(crate) mod growing_numbers;
mod memory;
pub(crate) mod metrics;
pub(crate) mod supervisor;
pub(crate) mod writer;
