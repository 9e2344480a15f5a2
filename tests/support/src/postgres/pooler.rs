//! PgBouncer in front of a server. Unless a test adds settings, it runs in transaction mode with its
//! defaults.

use std::fs::{self, File};
use std::process::Stdio;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection};

use super::Postgres;
use super::server::{account, unprivileged};
use crate::child::GuardedChild;
use crate::workdir::Workdir;
use crate::{ports, url};

const DEADLINE: Duration = Duration::from_secs(240);

/// A running PgBouncer. Dropping it stops the pooler and closes its clients' sessions.
#[derive(Debug)]
pub struct Pooler {
    port: u16,
    server: String,
    // This is dropped before the folder, which contains the pooler's log.
    process: Mutex<Option<GuardedChild>>,
    folder: Workdir,
}

impl Pooler {
    /// Starts a pooler with `sessions` server connections per account and database, and waits until it
    /// answers.
    pub async fn start(postgres: &Postgres, sessions: u32) -> Self {
        Self::start_with(postgres, sessions, "", &[]).await
    }

    /// Does the same with more lines for `[pgbouncer]`, and with files that they can name. The file `users`
    /// lists the accounts.
    pub async fn start_with(
        postgres: &Postgres,
        sessions: u32,
        settings: &str,
        files: &[(&str, &str)],
    ) -> Self {
        let server = postgres.url().to_owned();
        let settings = settings.to_owned();
        let files: Vec<_> = files.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect();
        tokio::task::spawn_blocking(move || Self::launch(&server, sessions, &settings, &files))
            .await
            .expect("starting PgBouncer")
    }

    fn launch(server: &str, sessions: u32, more_settings: &str, files: &[(String, String)]) -> Self {
        let folder = Workdir::new("pgbouncer");
        let port = ports::free();
        let (host, server_port) = url::address(server).rsplit_once(':').expect("a port");
        let path = |name: &str| folder.path().join(name).display().to_string();

        let settings = format!(
            "[databases]\n* = host={host} port={server_port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n\
             auth_type = trust\nauth_file = {}\npool_mode = transaction\ndefault_pool_size = {sessions}\nmax_client_conn = 1000\nlogfile = {}\n{more_settings}\n",
            path("users"),
            path("log")
        );
        fs::write(path("pgbouncer.ini"), settings).expect("writing the settings of PgBouncer");
        fs::write(path("users"), "\"postgres\" \"\"\n").expect("writing the accounts of PgBouncer");
        for (name, text) in files {
            fs::write(path(name), text).expect("writing a file for PgBouncer");
        }
        if let Some(user) = account() {
            nix::unistd::chown(folder.path(), Some(user.uid), Some(user.gid))
                .expect("changing the owner of a folder");
        }

        let pooler = Self { port, server: server.to_owned(), process: Mutex::new(None), folder };
        pooler.run();
        pooler
    }

    /// Rewrites a direct URL to go through the pooler.
    pub fn url(&self, direct: &str) -> String {
        url::with_address(direct, &format!("127.0.0.1:{}", self.port))
    }

    /// Kills the pooler with SIGKILL. Requests in progress get no response.
    pub fn kill9(&self) {
        *self.process.lock().expect("the lock of PgBouncer") = None;
    }

    /// Restarts the pooler on the same port, and waits until it answers.
    pub async fn restart(&self) {
        self.kill9();
        tokio::task::block_in_place(|| self.run());
    }

    fn run(&self) {
        let mut command = unprivileged(&crate::programs::require("pgbouncer"));
        let stderr =
            File::create(self.folder.path().join("said")).expect("a file for the error output of PgBouncer");
        command.arg(self.folder.path().join("pgbouncer.ini")).current_dir(self.folder.path());
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(stderr);
        let child = GuardedChild::spawn(command, Signal::SIGKILL).expect("starting pgbouncer");
        *self.process.lock().expect("the lock of PgBouncer") = Some(child);

        let begin = Instant::now();
        while let Err(error) = self.try_connect() {
            let log = fs::read_to_string(self.folder.path().join("log")).unwrap_or_default();
            assert!(begin.elapsed() < DEADLINE, "PgBouncer does not answer: {error}\n{log}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn try_connect(&self) -> sqlx::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let options: PgConnectOptions = self.url(&self.server).parse()?;
        match runtime.block_on(async { options.extra_float_digits(None).connect().await?.close().await }) {
            // A refused login also shows that the pooler is running.
            Err(sqlx::Error::Database(_)) => Ok(()),
            other => other,
        }
    }
}
