//! Streaming standbys, which a test can cut off from their primary and promote.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use nix::sys::signal::Signal;
use sqlx::AssertSqlSafe;

use super::PostgresServer;
use super::server::{account, program, run, unprivileged};
use crate::workdir::Workdir;

impl PostgresServer {
    /// Starts a readable standby of this server.
    pub async fn standby(&self) -> Self {
        let port = self.instance.port;
        let launch = move || Self::launch_on(None, Vec::new(), |folder| copy(port, folder));
        tokio::task::spawn_blocking(launch).await.expect("starting a standby")
    }

    /// Restarts this server as a standby of `primary`, and replaces its data with the primary's.
    pub async fn follow(&self, primary: &Self) {
        let port = primary.instance.port;
        self.blocking(move |instance| {
            instance.stop(Signal::SIGQUIT);
            fs::remove_dir_all(instance.folder.path().join("data")).expect("removing the old data");
            copy(port, &instance.folder);
            instance.start();
        })
        .await;
    }

    /// Disconnects a standby, so that it receives no further commits.
    pub async fn fall_behind(&self) {
        self.execute_statement("ALTER SYSTEM SET primary_conninfo = ''").await;
        self.execute_statement("SELECT pg_reload_conf()").await;

        let streams = "SELECT count(*) FROM pg_stat_wal_receiver";
        crate::eventually_within(
            std::time::Duration::from_secs(60),
            || async {
                sqlx::query_scalar::<_, i64>(streams)
                    .fetch_one(&mut self.connection().await)
                    .await
                    .expect("counting the WAL receivers")
            },
            |streams| *streams == 0,
        )
        .await;
    }

    /// Promotes a standby, and waits until it accepts writes.
    pub async fn promote(&self) {
        // This uses pg_ctl, because a recovery conflict can cancel any SQL statement.
        self.blocking(|instance| {
            let mut promote = unprivileged(&program("pg_ctl"));
            promote.args(["promote", "--wait", "--timeout=60", "--pgdata"]);
            promote.arg(instance.folder.path().join("data"));
            run(promote);
        })
        .await;
    }

    async fn execute_statement(&self, sql: &str) {
        sqlx::Executor::execute(&mut self.connection().await, AssertSqlSafe(sql))
            .await
            .unwrap_or_else(|error| panic!("{sql}: {error}"));
    }
}

/// Copies the data of a running server, and configures the copy as a standby.
fn copy(port: u16, folder: &Workdir) {
    if let Some(user) = account() {
        nix::unistd::chown(folder.path(), Some(user.uid), Some(user.gid))
            .expect("changing the owner of a folder");
    }

    let data = folder.path().join("data");
    let mut copy = unprivileged(&program("pg_basebackup"));
    copy.args([
        "--host=127.0.0.1",
        "--username=postgres",
        "--checkpoint=fast",
        "--write-recovery-conf",
        "--no-sync",
    ]);
    copy.arg(format!("--port={port}")).arg("--pgdata").arg(&data);
    run(copy);

    // The server refuses a folder that others can read.
    fs::set_permissions(&data, Permissions::from_mode(0o700)).expect("restricting access to the data folder");
}
