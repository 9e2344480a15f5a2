//! Collects the encoded rows of a batch, folds them by key and orders the statements that write them.

pub(crate) mod by_key;
pub(crate) mod changes;
pub(crate) mod encode;
pub(crate) mod equal_keys;
#[cfg(test)]
mod field_tests;
pub(crate) mod fold;
mod merged_fields;
pub(crate) mod merged_keys;
pub(crate) mod order;
mod outside;
#[cfg(test)]
mod path_tests;
mod patterns;
pub(crate) mod stages;
#[cfg(test)]
mod tests;
