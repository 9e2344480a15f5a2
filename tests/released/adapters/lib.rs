//! Programs that use the adapters of released versions. `scripts/adapters` compiles them.

#![allow(clippy::all, dead_code, deprecated)]

mod adapter_kit;
mod at_e4f16d8a;
mod sqlx_orders;
