//! Handlers, and custom sinks that are embedded in a program.

mod abandoned_queries;
mod after_commit;
mod bank;
mod concurrency;
mod consumer_errors;
mod emitted_headers;
mod errors;
mod faults;
mod formats;
mod handlers;
mod host;
mod identity;
mod kit;
mod lost_offsets;
mod many_headers;
mod nested;
mod rejections;
mod retry_limit;
mod settings;
mod single_records;
mod sink_faults;
mod sinks;
mod stray_commits;
mod time_zone;
