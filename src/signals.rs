//! Handles signals. In a command that calls [`listen`], the first SIGTERM or SIGINT requests a graceful stop,
//! and the second ends the process immediately. SIGHUP only reloads the secrets. Any other command ends at the
//! first SIGTERM or SIGINT.
//!
//! Ending immediately cannot lose or duplicate rows, because the next claim of a partition resolves an
//! unanswered COMMIT.

use std::sync::atomic::{AtomicBool, Ordering};

use signal_hook::consts::{SIGABRT, SIGINT, SIGTERM};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use crate::exit::CliError;
use crate::logging;

/// A shell reports the end by a signal as this number plus that of the signal.
const SIGNAL_EXIT_BASE: i32 = 128;

/// Whether the handlers of [`emulate_default_actions`] end the process.
static EXITS_AT_ONCE: AtomicBool = AtomicBool::new(true);

/// Returns whether this is the first process of a container, for which the kernel discards every signal that
/// has no handler.
fn is_pid_1() -> bool {
    std::process::id() == 1
}

/// Lets SIGTERM and SIGINT end the process even if it is PID 1. The handler itself exits, so it does not
/// matter what the threads are doing.
pub(crate) fn emulate_default_actions() -> Result<(), CliError> {
    if !is_pid_1() {
        return Ok(());
    }

    for signal in [SIGTERM, SIGINT] {
        signal_hook::flag::register_conditional_shutdown(signal, SIGNAL_EXIT_BASE + signal, &EXITS_AT_ONCE)
            .map_err(cannot_listen)?;
    }
    Ok(())
}

fn cannot_listen(error: std::io::Error) -> CliError {
    CliError::preflight(format!("cannot listen for signals: {error}"))
}

/// Installs the signal handlers. The returned receiver changes to true at the first SIGTERM or SIGINT.
pub(crate) fn listen() -> Result<watch::Receiver<bool>, CliError> {
    let open = |kind| signal(kind).map_err(cannot_listen);
    let mut signals = ShutdownSignals {
        terminate: open(SignalKind::terminate())?,
        interrupt: open(SignalKind::interrupt())?,
    };
    EXITS_AT_ONCE.store(false, Ordering::SeqCst);
    tokio::spawn(reload(open(SignalKind::hangup())?));

    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        let name = signals.next().await;
        tracing::info!("{name}: stopping after the transactions in progress");
        let _ = stop.send(true);
        let name = signals.next().await;
        tracing::warn!("{name} again: exiting immediately");
        logging::finish();
        abort();
    });
    Ok(stopped)
}

/// Ends the process without running destructors or exit handlers, because they could wait for whatever is
/// hanging.
fn abort() -> ! {
    // The kernel would discard SIGABRT, and the C library would then cause a segmentation fault.
    if is_pid_1() {
        signal_hook::low_level::exit(SIGNAL_EXIT_BASE + SIGABRT);
    }
    std::process::abort()
}

struct ShutdownSignals {
    terminate: Signal,
    interrupt: Signal,
}

impl ShutdownSignals {
    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}

async fn reload(mut hangup: Signal) {
    while hangup.recv().await.is_some() {
        oncesink::kafka::reload_secrets();
        tracing::info!(
            "SIGHUP: reloading certificates, tokens and secrets. The configuration file is not reloaded"
        );
    }
}

/// Waits for the first SIGTERM or SIGINT.
pub(crate) async fn stopped(mut stopped: watch::Receiver<bool>) {
    // The sender is dropped only when the runtime shuts down, and then there is nothing to wait for.
    let _ = stopped.wait_for(|stop| *stop).await;
}
