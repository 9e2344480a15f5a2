//! Runs table mappings without writing rows: for previews, `check`, `test`, `init`, `verify` and generated
//! DDL.

pub(crate) mod account;
pub(crate) mod ambiguous;
pub mod dry;
pub(crate) mod make;
pub(crate) mod origin;
pub(crate) mod outlook;
pub(crate) mod preview;
pub(crate) mod scratch;
