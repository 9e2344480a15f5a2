//! Local servers that are set up like hosted databases.

mod iam;
mod kills;
mod privileges;
mod urls;
