//! What an operator sees of a running process, and how the process logs in to its servers.

mod aborted;
mod compressed_records;
mod connections;
mod deploy;
mod log_output;
mod logins;
mod logs;
mod many_sinks;
mod metrics;
mod monitor;
mod pid_1;
mod resources;
mod rollouts;
mod secrets;
mod secured;
mod stalled_broker;
mod stalls;
mod url_passwords;
