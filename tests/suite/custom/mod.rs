//! Handlers, and custom sinks that are embedded in a program.

mod bank;
mod concurrency;
mod emitted_headers;
mod errors;
mod faults;
mod formats;
mod handlers;
mod host;
mod identity;
mod kit;
mod nested;
mod rejections;
mod settings;
mod sink_faults;
mod sinks;
mod time_zone;
