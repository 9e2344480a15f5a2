//! Shows what table mappings would do with records, for `preview` and `check`.

pub(crate) mod account;
pub(crate) mod ambiguous;
mod cleared;
mod conditions;
mod declared_units;
mod dropped;
mod evident;
mod excluded;
mod incomplete;
mod kafka_keys;
mod missed_exclusions;
mod notations;
mod path_root;
pub(crate) mod rows;
pub(crate) mod summary;
mod touches;
mod zones;
