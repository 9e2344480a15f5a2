//! Handles signals. The first SIGTERM or SIGINT requests a graceful stop, and the second ends the process
//! immediately. SIGHUP only reloads the secrets.
//!
//! Ending immediately cannot lose or duplicate rows, because the next claim of a partition resolves an
//! unanswered COMMIT.

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use crate::exit::{CliError, Exit};
use crate::logging;

/// Installs the signal handlers. The returned receiver changes to true at the first SIGTERM or SIGINT.
pub(crate) fn listen() -> Result<watch::Receiver<bool>, CliError> {
    let open = |kind| {
        signal(kind)
            .map_err(|error| CliError::new(Exit::Preflight, format!("cannot listen for signals: {error}")))
    };
    let mut signals = ShutdownSignals {
        terminate: open(SignalKind::terminate())?,
        interrupt: open(SignalKind::interrupt())?,
    };
    tokio::spawn(reload(open(SignalKind::hangup())?));
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        let name = signals.next().await;
        tracing::info!("{name}: stopping after the transactions in progress");
        let _ = stop.send(true);
        let name = signals.next().await;
        tracing::warn!("{name} again: exiting immediately");
        logging::finish();
        // Abort without running destructors or exit handlers, because they could wait for whatever is
        // hanging.
        std::process::abort();
    });
    Ok(stopped)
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
