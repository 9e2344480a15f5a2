//! A Redis or Valkey server on a free loopback port, with its data in a temporary folder.
//!
//! `ONCESINK_TEST_REDIS_SERVER` chooses the program. It can be `redis` for the system's `redis-server` (the
//! default), `valkey` for Valkey from conda-forge, or the path of a server program. If the system has no
//! Redis, it is installed from conda-forge.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
pub use redis::{Connection, FromRedisValue, Value, cmd, pipe};

use crate::child::GuardedChild;
use crate::workdir::Workdir;
use crate::{conda, ports, programs};

const VARIABLE: &str = "ONCESINK_TEST_REDIS_SERVER";
const REDIS_VERSION: &str = "7";
const VALKEY_VERSION: &str = "9";
const DEADLINE: Duration = Duration::from_secs(240);

/// A running server. Dropping it ends the server and removes its data. All methods block, usually for a few
/// milliseconds.
#[derive(Debug)]
pub struct RedisServer {
    port: u16,
    settings: Vec<(String, String)>,
    // This is declared before the folder, so that the server ends before its folder is removed.
    process: Mutex<Option<GuardedChild>>,
    folder: Workdir,
}

impl RedisServer {
    /// Starts a server with an append-only file that is flushed every second, and without snapshots.
    pub fn start() -> Self {
        Self::start_with(&[])
    }

    /// Starts a server with further lines for `redis.conf`, such as `("appendfsync", "always")`. They
    /// override the defaults.
    pub fn start_with(settings: &[(&str, &str)]) -> Self {
        let settings = settings.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        let server =
            Self { port: ports::free(), settings, process: Mutex::new(None), folder: Workdir::new("redis") };
        server.restart();
        server
    }

    /// Starts a sentinel that monitors a primary under the name `main`, with a quorum of two.
    pub fn sentinel(primary: &Self, settings: &[(&str, &str)]) -> Self {
        let monitor = format!("monitor main 127.0.0.1 {} 2", primary.port);
        let lines = [&*monitor, "down-after-milliseconds main 2000", "failover-timeout main 4000"];
        Self::start_with(&[&lines.map(|line| ("sentinel", line))[..], settings].concat())
    }

    /// Replaces the value of a setting, from the next restart on.
    pub fn replace_setting(&mut self, old: &str, new: &str) {
        self.settings.iter_mut().find(|(_, value)| value == old).expect("the setting").1 = new.to_owned();
    }

    /// Returns the part of the append-only file to which the server appends.
    pub fn append_only_file(&self) -> PathBuf {
        let folder = self.folder.path().join("appendonlydir");
        let manifest = fs::read_to_string(folder.join("appendonly.aof.manifest")).expect("the manifest");
        folder.join(manifest.split_whitespace().rfind(|word| word.ends_with(".incr.aof")).expect("a file"))
    }

    /// Returns the server's port, which stays the same after a restart.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the server's URL.
    pub fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port)
    }

    /// Returns the path of the command-line client that belongs to the server.
    pub fn cli_program(&self) -> PathBuf {
        let server = program();
        let name = server.file_name().expect("a program name").to_string_lossy().replace("-server", "-cli");
        server.with_file_name(name)
    }

    /// Opens a connection as a user that has all permissions.
    pub fn connect(&self) -> Connection {
        self.try_connect().expect("connecting to Redis")
    }

    /// Runs one command on a new connection, and returns its reply.
    #[track_caller]
    pub fn query<T: FromRedisValue>(&self, words: &[&str]) -> T {
        match cmd(words[0]).arg(&words[1..]).query(&mut self.connect()) {
            Ok(reply) => reply,
            Err(error) => panic!("{words:?}: {error}"),
        }
    }

    /// Runs one command and discards its reply.
    #[track_caller]
    pub fn execute(&self, words: &[&str]) {
        self.query::<Value>(words);
    }

    /// Returns what the server has logged.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("server.log")).unwrap_or_default()
    }

    /// Returns the process ID of the running server.
    pub fn pid(&self) -> u32 {
        self.lock_process().as_ref().expect("the server was stopped").pid()
    }

    /// Ends the server with SIGKILL.
    pub fn kill9(&self) {
        *self.lock_process() = None;
    }

    /// Suspends the server with SIGSTOP.
    pub fn freeze(&self) {
        self.lock_process().as_ref().expect("the server was stopped").signal(Signal::SIGSTOP);
    }

    /// Resumes the server with SIGCONT.
    pub fn thaw(&self) {
        self.lock_process().as_ref().expect("the server was stopped").signal(Signal::SIGCONT);
    }

    /// Shuts the server down cleanly, if it is running.
    pub fn stop(&self) {
        let Some(process) = self.lock_process().take() else { return };
        process.signal(Signal::SIGCONT);
        process.signal(Signal::SIGTERM);
        assert!(process.wait(DEADLINE).is_some(), "Redis does not shut down:\n{}", self.log());
    }

    /// Starts the server on its port and data, and waits until it has loaded them. A running server is shut
    /// down first.
    pub fn restart(&self) {
        self.stop();

        let folder = self.folder.path();
        let mut lines = format!(
            "port {}\nbind 127.0.0.1\ndir \"{}\"\nuser tests on >tests ~* &* +@all\n",
            self.port,
            folder.display()
        );
        let is_sentinel = self.settings.iter().any(|(key, _)| key == "sentinel");
        if !is_sentinel {
            lines += "appendonly yes\nappendfsync everysec\nsave \"\"\n";
        }
        lines.extend(self.settings.iter().map(|(key, value)| format!("{key} {value}\n")));
        fs::write(folder.join("redis.conf"), lines).expect("writing the configuration of Redis");

        let log = File::options().create(true).append(true).open(folder.join("server.log")).expect("a log");
        let mut command = Command::new(program());
        command.arg(folder.join("redis.conf")).args(is_sentinel.then_some("--sentinel")).stdin(Stdio::null());
        command.stderr(log.try_clone().expect("a log")).stdout(log);
        let process = GuardedChild::spawn(command, Signal::SIGKILL)
            .unwrap_or_else(|error| panic!("cannot start {}: {error}", program().display()));

        let begin = Instant::now();
        while self.try_connect().and_then(|mut connection| cmd("PING").exec(&mut connection)).is_err() {
            let is_starting = process.exit_status().is_none() && begin.elapsed() < DEADLINE;
            assert!(is_starting, "Redis does not start:\n{}", self.log());
            std::thread::sleep(Duration::from_millis(5));
        }
        *self.lock_process() = Some(process);
    }

    fn try_connect(&self) -> redis::RedisResult<Connection> {
        redis::Client::open(self.url().replace("://", "://tests:tests@"))?
            .get_connection_with_timeout(DEADLINE)
    }

    fn lock_process(&self) -> MutexGuard<'_, Option<GuardedChild>> {
        self.process.lock().expect("the server's lock")
    }
}

fn program() -> PathBuf {
    match std::env::var(VARIABLE).as_deref() {
        Err(_) | Ok("" | "redis") => programs::find("redis-server").unwrap_or_else(|| {
            let otherwise = format!("install Redis, or set {VARIABLE} to the path of a server");
            conda::programs("redis-server", REDIS_VERSION, &otherwise).join("redis-server")
        }),
        Ok("valkey") => {
            let otherwise = format!("set {VARIABLE} to the path of valkey-server");
            conda::programs("valkey-server", VALKEY_VERSION, &otherwise).join("valkey-server")
        }
        Ok(path) => path.into(),
    }
}
