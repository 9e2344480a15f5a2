//! Shows what table mappings would do with records, for `preview` and `check`.

pub(crate) mod account;
pub(crate) mod ambiguous;
mod dropped;
mod envelopes;
mod excluded;
mod incomplete;
mod notations;
mod path_root;
pub(crate) mod rows;
pub(crate) mod summary;
