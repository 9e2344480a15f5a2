//! Re-exports a current `libsqlite3-sys` under the version that sqlx 0.8 requires.

pub use current::*;
