//! Keeps asynchronous commits in the server's memory, so that `kill -9` loses them as a machine crash would.
//!
//! Data that has reached the operating system survives a kill. Unless the WAL writer is suspended, a kill
//! therefore loses at most one page.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::PostgresServer;

/// Settings under which no other process writes the WAL of asynchronous commits.
pub(super) const SETTINGS: [(&str, &str); 4] = [
    ("wal_buffers", "16MB"),
    ("bgwriter_lru_maxpages", "0"),
    ("autovacuum", "off"),
    ("full_page_writes", "off"),
];

/// A suspended WAL writer. Dropping this value kills it, which must happen soon after the server is killed.
#[derive(Debug)]
pub struct LogWriter(Pid);

impl PostgresServer {
    /// Starts a server that can be made to lose asynchronous commits.
    pub async fn start_with_volatile_async_commits() -> Self {
        Self::start_with(&SETTINGS).await
    }

    /// Suspends the WAL writer. Asynchronous commits then stay in memory until the next synchronous commit.
    pub async fn stop_log_writer(&self) -> LogWriter {
        let sql =
            "SELECT pid, coalesce(wait_event, '') FROM pg_stat_activity WHERE backend_type = 'walwriter'";
        loop {
            let query = sqlx::query_as::<_, (i32, String)>(sql);
            let (pid, _) = query.fetch_one(&mut self.connection().await).await.expect("the log writer");
            let pid = Pid::from_raw(pid);
            kill(pid, Signal::SIGSTOP).expect("stopping the log writer");

            // If it was suspended while writing, it holds a lock that every session needs.
            let query = sqlx::query_as::<_, (i32, String)>(sql);
            let (_, wait_event) =
                query.fetch_one(&mut self.connection().await).await.expect("the log writer");
            if wait_event == "WalWriterMain" {
                return LogWriter(pid);
            }
            kill(pid, Signal::SIGCONT).expect("resuming the log writer");
        }
    }
}

impl Drop for LogWriter {
    fn drop(&mut self) {
        // The process may already have exited with the server.
        let _ = kill(self.0, Signal::SIGKILL);
    }
}
