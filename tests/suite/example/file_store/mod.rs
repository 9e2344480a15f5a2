//! `examples/file_store`: its parts, killed and frozen before each call to the file system; and the program it is, on a real cluster.

#[path = "../../../../examples/file_store/commands.rs"]
mod commands;
#[path = "../../../../examples/file_store/directory.rs"]
mod directory;
#[path = "../../../../examples/file_store/disk.rs"]
mod disk;
#[path = "../../../../examples/file_store/manifest.rs"]
mod manifest;
#[path = "../../../../examples/file_store/sink.rs"]
mod sink;
#[path = "../../../../examples/file_store/store.rs"]
mod store;
#[path = "../../../../examples/file_store/transaction.rs"]
mod transaction;

mod lines;

mod embedded;
mod kit;
mod points;
mod program;
