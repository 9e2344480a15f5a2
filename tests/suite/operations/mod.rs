//! What an operator sees of a running process, and how the process logs in to its servers.

mod aborted;
mod connections;
mod deploy;
mod log_output;
mod logins;
mod logs;
mod many_sinks;
mod metrics;
mod monitor;
mod resources;
mod secrets;
mod secured;
mod stalls;
mod url_passwords;
