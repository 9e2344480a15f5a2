//! The limit on open files. The usual soft limit of 1,024 is too low for a few dozen sinks.

use nix::sys::resource::{Resource, getrlimit, rlim_t, setrlimit};
use oncesink::config::SinkSection;

/// macOS reports no hard limit, but can reject a soft limit above this one.
const MACOS_OPEN_MAX: rlim_t = 10_240;
/// The files that the process, each sink and each writer need with three brokers.
const FILES_PER_PROCESS: usize = 50;
const FILES_PER_SINK: usize = 20;
const FILES_PER_WRITER: usize = 8;

/// Raises the soft limit to the hard limit. [`warn_if_too_low`] reports a failure where it matters.
pub(crate) fn raise_limit() {
    let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) else { return };
    for limit in [hard, MACOS_OPEN_MAX] {
        if limit <= soft || setrlimit(Resource::RLIMIT_NOFILE, limit, hard).is_ok() {
            return;
        }
    }
}

pub(crate) fn warn_if_too_low(sinks: &[SinkSection]) {
    let for_sinks: usize = sinks.iter().map(|sink| FILES_PER_SINK + sink.writers * FILES_PER_WRITER).sum();
    let needed = FILES_PER_PROCESS + for_sinks;
    if let Ok((limit, _)) = getrlimit(Resource::RLIMIT_NOFILE)
        && limit < needed as rlim_t
    {
        tracing::warn!(
            "this configuration needs about {needed} open files, but the process may open only {limit}. Raise \
             the hard limit, for example with LimitNOFILE in systemd or --ulimit nofile in Docker"
        );
    }
}
