//! SIGTERM and SIGINT: the first asks for a graceful stop, the second ends the process at once. SIGHUP has secrets read again, and ends nothing.
//!
//! Ending at once is safe for the rows: what was not answered is settled by the next claim.

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use crate::exit::{Exit, Failed};
use crate::logging;

/// Listens from now on. The receiver turns true at the first signal.
pub(crate) fn listen() -> Result<watch::Receiver<bool>, Failed> {
    let open = |kind| {
        signal(kind)
            .map_err(|error| Failed::new(Exit::Preflight, format!("cannot listen for signals: {error}")))
    };
    let mut signals =
        Signals { terminate: open(SignalKind::terminate())?, interrupt: open(SignalKind::interrupt())? };
    tokio::spawn(reload(open(SignalKind::hangup())?));
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        let name = signals.next().await;
        tracing::info!("{name}: stopping; waiting up to the drain timeout for open transactions to finish");
        let _ = stop.send(true);
        let name = signals.next().await;
        tracing::warn!("{name} again: exiting immediately");
        logging::finish();
        // No destructors, no exit handlers: they could wait for the very thing that hangs.
        std::process::abort();
    });
    Ok(stopped)
}

struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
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

/// Waits for the first signal.
pub(crate) async fn stopped(mut stopped: watch::Receiver<bool>) {
    // A dropped sender means that the listener ended with its runtime; then there is nothing to wait for.
    let _ = stopped.wait_for(|stop| *stop).await;
}
