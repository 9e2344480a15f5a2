//! Notifications for a systemd service with `Type=notify`: start-up, the status that `/readyz` reports, the
//! watchdog, and shutdown.
//!
//! The start-up notification must not depend on Kafka or the database. oncesink waits for them indefinitely,
//! and systemd would kill a service that is slow to start.

use std::io;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::Arc;
use std::time::Duration;

use oncesink::metrics::LiveMetricsSource;
use tokio::sync::watch;

const NOTIFY_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum length of the status text in characters. systemd drops a message of more than 4096 bytes,
/// including the watchdog notification in it.
const STATUS_MAX: usize = 500;

/// Notifies systemd periodically until the process ends. Does nothing if `NOTIFY_SOCKET` is not set.
pub(crate) async fn notify(live: Arc<dyn LiveMetricsSource>, mut stopped: watch::Receiver<bool>) {
    let Some(socket) = std::env::var("NOTIFY_SOCKET").ok().filter(|name| !name.is_empty()) else { return };
    let mut warned = false;
    loop {
        // Each message carries the complete state, so a lost message does no harm.
        let sent = send(&socket, &message(&*live, *stopped.borrow()));
        if let Err(error) = sent
            && !std::mem::replace(&mut warned, true)
        {
            tracing::warn!("NOTIFY_SOCKET = {socket}: cannot notify systemd: {error}; trying again");
        }
        tokio::select! {
            () = tokio::time::sleep(NOTIFY_INTERVAL) => {}
            Ok(()) = stopped.changed() => {}
        }
    }
}

fn message(live: &dyn LiveMetricsSource, is_stopping: bool) -> String {
    let (state, status) = match live.ready() {
        _ if is_stopping => ("STOPPING", "stopping".to_owned()),
        Ok(()) => ("READY", [vec!["running".to_owned()], live.standing()].concat().join("\n")),
        Err(why) => ("READY", why),
    };
    let status: String = status.replace('\n', "; ").chars().take(STATUS_MAX).collect();
    let watchdog = if live.healthy().is_ok() { "WATCHDOG=1\n" } else { "" };
    format!("{state}=1\n{watchdog}STATUS={status}\n")
}

fn send(name: &str, message: &str) -> io::Result<usize> {
    let address = match name.strip_prefix('@') {
        #[cfg(target_os = "linux")]
        Some(name) => SocketAddr::from_abstract_name(name)?,
        #[cfg(not(target_os = "linux"))]
        Some(_) => return Err(io::Error::other("only Linux has abstract sockets")),
        None => SocketAddr::from_pathname(name)?,
    };
    let socket = UnixDatagram::unbound()?;
    socket.set_nonblocking(true)?;
    socket.send_to_addr(message.as_bytes(), &address)
}

#[cfg(test)]
mod tests {
    use super::*;

    struct UnreadySink {
        hangs: bool,
    }

    impl LiveMetricsSource for UnreadySink {
        fn partition_series(&self) -> Vec<oncesink::metrics::PartitionMetrics> {
            Vec::new()
        }

        fn healthy(&self) -> Result<(), String> {
            if self.hangs { Err("no turn".into()) } else { Ok(()) }
        }

        fn ready(&self) -> Result<(), String> {
            Err("no table\nno topic".into())
        }
    }

    #[test]
    fn watchdog_is_notified_for_a_waiting_sink_but_not_for_a_hung_one() {
        assert_eq!(
            message(&UnreadySink { hangs: false }, false),
            "READY=1\nWATCHDOG=1\nSTATUS=no table; no topic\n"
        );
        assert!(!message(&UnreadySink { hangs: true }, false).contains("WATCHDOG"));
    }
}
