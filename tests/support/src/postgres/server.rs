//! Runs a Postgres server on loopback, with temporary data and trust authentication.
//!
//! `fsync` stays on, because tests kill the server and rely on what survives.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::ops::Deref;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use nix::unistd::{User, geteuid};
use sqlx::{Connection, PgConnection};

use super::Postgres;
use crate::child::GuardedChild;
use crate::disk::Disk;
use crate::workdir::Workdir;
use crate::{cache, conda, ports, programs};

const DEADLINE: Duration = Duration::from_secs(240);

/// A server that the tests have started. Dropping it stops the server and removes its data.
#[derive(Debug)]
pub struct PostgresServer {
    postgres: Postgres,
    pub(super) instance: Arc<Instance>,
}

/// The state that is shared with blocking work on other threads.
#[derive(Debug)]
pub(super) struct Instance {
    url: String,
    pub(super) port: u16,
    /// The `postgres` program that it runs.
    program: PathBuf,
    settings: Vec<(String, String)>,
    /// The library to preload for a simulated full disk, if any.
    disk: Option<PathBuf>,
    // This is declared before the folder, so that the folder is removed only after the processes have ended.
    process: Mutex<Option<GuardedChild>>,
    pub(super) folder: Workdir,
}

impl PostgresServer {
    /// Starts a server and waits until it answers.
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts a server with settings as in `postgresql.conf`.
    pub async fn start_with(settings: &[(&str, &str)]) -> Self {
        let settings = owned(settings);
        tokio::task::spawn_blocking(move || Self::launch(settings)).await.expect("starting Postgres")
    }

    /// Like [`Self::start_with`], for a server from conda-forge that has pgvector and PostGIS.
    pub async fn start_with_extensions(settings: &[(&str, &str)]) -> Self {
        let settings = owned(settings);
        let launch = move || {
            let otherwise = "leave out the tests that need pgvector and PostGIS";
            let folder = conda::programs_with("postgresql", "18", &["pgvector", "postgis"], otherwise);
            let postgres = folder.join("postgres");
            let template = template(&postgres);
            Self::launch_program(postgres, None, settings, |folder| copy_template(&template, folder))
        };
        tokio::task::spawn_blocking(launch).await.expect("starting Postgres")
    }

    /// Like [`Self::start_with`], on this disk.
    pub async fn start_on(disk: &Disk, settings: &[(&str, &str)]) -> Self {
        let disk = Some(disk.library());
        let settings = owned(settings);
        let launch = move || Self::launch_on(disk, settings, create_data_folder);
        tokio::task::spawn_blocking(launch).await.expect("starting Postgres")
    }

    /// Like `start`, for callers outside an async runtime.
    pub fn start_blocking() -> Self {
        Self::launch(Vec::new())
    }

    pub(super) fn launch(settings: Vec<(String, String)>) -> Self {
        Self::launch_on(None, settings, create_data_folder)
    }

    /// Starts a server on a data folder that `create_data_folder` creates.
    pub(super) fn launch_on(
        disk: Option<PathBuf>,
        settings: Vec<(String, String)>,
        create_data_folder: impl FnOnce(&Workdir),
    ) -> Self {
        Self::launch_program(program("postgres"), disk, settings, create_data_folder)
    }

    fn launch_program(
        program: PathBuf,
        disk: Option<PathBuf>,
        settings: Vec<(String, String)>,
        create_data_folder: impl FnOnce(&Workdir),
    ) -> Self {
        let folder = Workdir::new("postgres");
        create_data_folder(&folder);

        let port = ports::free();
        let url = format!("postgres://postgres@127.0.0.1:{port}/postgres");
        let postgres = Postgres::connect(&url);
        let instance = Instance { url, port, program, settings, disk, process: Mutex::new(None), folder };
        instance.start();
        Self { postgres, instance: Arc::new(instance) }
    }

    /// Returns what the server has logged.
    pub fn log(&self) -> String {
        self.instance.log()
    }

    /// Returns the process id of the postmaster.
    ///
    /// # Panics
    /// When the server has been stopped.
    pub fn pid(&self) -> u32 {
        self.instance.lock_process().as_ref().expect("the server was stopped").pid()
    }

    /// Kills the postmaster with SIGKILL. Its backends exit when they notice, and a restart waits for that.
    pub fn kill9(&self) {
        *self.instance.lock_process() = None;
    }

    /// Suspends the postmaster with SIGSTOP. Open sessions continue, but no new ones start.
    pub fn freeze(&self) {
        self.signal(Signal::SIGSTOP);
    }

    /// Resumes the postmaster with SIGCONT.
    pub fn thaw(&self) {
        self.signal(Signal::SIGCONT);
    }

    /// Makes the server reload its settings, access rules and certificates.
    pub(super) fn reload(&self) {
        self.signal(Signal::SIGHUP);
    }

    fn signal(&self, signal: Signal) {
        self.instance.lock_process().as_ref().expect("the server was stopped").signal(signal);
    }

    /// Performs an immediate shutdown. All processes exit at once and nothing is flushed, as in a crash.
    pub async fn stop_immediate(&self) {
        self.blocking(|instance| instance.stop(Signal::SIGQUIT)).await;
    }

    /// Performs a fast shutdown, which ends all sessions, rolls back their transactions and checkpoints.
    pub async fn stop_fast(&self) {
        self.blocking(|instance| instance.stop(Signal::SIGINT)).await;
    }

    /// Restarts the server with the same port and data, and waits until it answers. A running server is
    /// stopped first.
    pub async fn restart(&self) {
        self.blocking(|instance| {
            instance.stop(Signal::SIGINT);
            instance.start();
        })
        .await;
    }

    /// Lets the server outlive this process on the same port, and moves its data where later runs do not
    /// remove it. Returns its URL. The user must stop it, with the pid in the first line of the data folder's
    /// `postmaster.pid`.
    pub async fn keep(self) -> String {
        self.blocking(Instance::keep).await;
        self.url().to_owned()
    }

    pub(super) async fn blocking(&self, work: impl FnOnce(&Instance) + Send + 'static) {
        let instance = Arc::clone(&self.instance);
        tokio::task::spawn_blocking(move || work(&instance)).await.expect("a blocking call to the server");
    }
}

fn owned(settings: &[(&str, &str)]) -> Vec<(String, String)> {
    settings.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect()
}

impl Deref for PostgresServer {
    type Target = Postgres;

    fn deref(&self) -> &Postgres {
        &self.postgres
    }
}

impl Instance {
    fn lock_process(&self) -> MutexGuard<'_, Option<GuardedChild>> {
        self.process.lock().expect("the server's lock")
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("server.log")).unwrap_or_default()
    }

    pub(super) fn start(&self) {
        let begin = Instant::now();
        *self.lock_process() = Some(self.spawn());
        loop {
            // After kill -9, the old backends briefly keep the shared memory, which makes a new postmaster
            // exit. This is a separate statement, because the lock is taken again below.
            let ended = self.lock_process().as_ref().and_then(GuardedChild::exit_status);
            if let Some(status) = ended {
                assert!(begin.elapsed() < DEADLINE, "postgres ended with {status}:\n{}", self.log());
                std::thread::sleep(Duration::from_millis(100));
                *self.lock_process() = Some(self.spawn());
            }

            match self.try_connect() {
                Ok(()) => return,
                Err(e) if begin.elapsed() > DEADLINE => {
                    panic!("postgres does not answer: {e}\n{}", self.log())
                }
                Err(_) => std::thread::sleep(Duration::from_millis(20)),
            }
        }
    }

    fn spawn(&self) -> GuardedChild {
        // SIGQUIT ends the postmaster with all of its backends at once.
        GuardedChild::spawn(self.command(self.folder.path()), Signal::SIGQUIT).expect("starting postgres")
    }

    fn keep(&self) {
        self.stop(Signal::SIGINT);
        let kept = std::env::temp_dir().join(crate::unique("oncesink-kept"));
        fs::rename(self.folder.path(), &kept).expect("moving the data folder");

        let mut command = self.command(&kept);
        command.process_group(0);
        drop(command.spawn().expect("starting postgres"));

        let begin = Instant::now();
        while let Err(error) = self.try_connect() {
            assert!(begin.elapsed() < DEADLINE, "the kept server does not answer: {error}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn command(&self, folder: &Path) -> Command {
        let log = File::options()
            .create(true)
            .append(true)
            .open(folder.join("server.log"))
            .expect("opening the server's log");

        let mut command = unprivileged(&self.program);
        command.envs(self.disk.iter().map(|library| ("LD_PRELOAD", library)));
        command.arg("-D").arg(folder.join("data"));
        command.arg("-c").arg(format!("port={}", self.port));
        let tuned = TUNING.iter().map(|(key, value)| format!("{key}={value}"));
        let given = self.settings.iter().map(|(key, value)| format!("{key}={value}"));
        for setting in tuned.chain(given) {
            command.arg("-c").arg(setting);
        }

        command.stdin(Stdio::null());
        command.stdout(log.try_clone().expect("sharing the server's log")).stderr(log);
        command
    }

    fn try_connect(&self) -> sqlx::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let mut connection = PgConnection::connect(&self.url).await?;
            let role = "DO $$ BEGIN
                IF NOT pg_is_in_recovery() THEN CREATE ROLE oncesink_with_password; END IF;
                EXCEPTION WHEN duplicate_object THEN NULL; END $$";
            sqlx::query(role).execute(&mut connection).await?;
            connection.close().await
        })
    }

    pub(super) fn stop(&self, signal: Signal) {
        let process = self.lock_process().take();
        if let Some(process) = process {
            process.signal(signal);
            process.wait(DEADLINE).expect("postgres stops within its deadline");
        }
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        self.stop(Signal::SIGQUIT);
    }
}

/// Members of this role need a password, and all other roles are trusted. It is created when the server is
/// started.
const WITH_PASSWORD: &str = "oncesink_with_password";

/// Creates an initialised data folder that belongs to the server's account.
fn create_data_folder(folder: &Workdir) {
    copy_template(&template(&program("postgres")), folder);
}

fn copy_template(template: &Path, folder: &Workdir) {
    let data = folder.path().join("data");

    let mut copy = Command::new("cp");
    copy.arg("-r").arg(template).arg(&data);
    run(copy);

    // The first matching rule applies.
    let rules = data.join("pg_hba.conf");
    let trust = fs::read_to_string(&rules).expect("reading the access rules");
    let password_rule = format!("host all +{WITH_PASSWORD} 127.0.0.1/32 scram-sha-256\n");
    fs::write(&rules, password_rule + &trust).expect("writing the access rules");

    if let Some(user) = account() {
        let mut own = Command::new("chown");
        own.arg("-R").arg(format!("{}:{}", user.uid, user.gid)).arg(folder.path());
        run(own);
    }
    // The server refuses a folder that others can read.
    fs::set_permissions(&data, Permissions::from_mode(0o700)).expect("restricting access to the data folder");
}

const TUNING: &[(&str, &str)] = &[
    ("fsync", "on"),
    ("listen_addresses", "127.0.0.1"),
    ("unix_socket_directories", ""),
    ("shared_buffers", "64MB"),
    ("max_connections", "200"),
    // The authentication rules require SCRAM, but the default of Postgres 13 is MD5.
    ("password_encryption", "scram-sha-256"),
    ("max_wal_size", "512MB"),
    // This puts shared memory in the data folder, which is removed even if the server was killed.
    ("dynamic_shared_memory_type", "mmap"),
    ("log_min_messages", "warning"),
    ("log_line_prefix", "%m [%p] %a "),
];

/// Returns the account that the server runs under, or `None` if this process is already unprivileged.
pub(super) fn account() -> Option<User> {
    geteuid().is_root().then(|| {
        let by_name = |name| User::from_name(name).expect("reading the accounts");
        by_name("postgres").or_else(|| by_name("nobody")).expect("an account that Postgres may run under")
    })
}

pub(super) fn unprivileged(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir("/");

    if let Some(user) = account() {
        command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
    }
    command
}

/// The variable that chooses which server is started: a major version such as `18`, or the folder of its
/// programs.
pub const POSTGRES_SERVER_VARIABLE: &str = "ONCESINK_TEST_POSTGRES_SERVER";

const INSTALL_ADVICE: &str = "set ONCESINK_TEST_POSTGRES to the URL of a running server, or set \
                              ONCESINK_TEST_POSTGRES_SERVER to a folder of server programs";

/// Returns the path of a program of the chosen server.
pub(crate) fn program(name: &str) -> PathBuf {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    FOLDER.get_or_init(chosen).join(name)
}

/// The major version that is installed from conda-forge if the system has no server.
const DEFAULT_VERSION: &str = "15";

/// Returns the folder of the server that the variable selects, by default the newest installed one.
fn chosen() -> PathBuf {
    let mut installed = installed();
    let name = std::env::var(POSTGRES_SERVER_VARIABLE).unwrap_or_default();
    if name.is_empty() {
        let newest = installed.pop_last().map(|(_, folder)| folder);
        return newest.unwrap_or_else(|| conda::programs("postgresql", DEFAULT_VERSION, INSTALL_ADVICE));
    }

    let Ok(major) = name.parse() else {
        let folder = PathBuf::from(&name);
        let has_server = folder.join("postgres").exists();
        assert!(
            has_server,
            "{POSTGRES_SERVER_VARIABLE} is {name}: write a major version such as 18, or a folder with postgres"
        );
        return folder;
    };
    installed.remove(&major).unwrap_or_else(|| conda::programs("postgresql", &name, INSTALL_ADVICE))
}

/// Returns the folders of the system's servers by major version. Debian keeps them out of the search path.
fn installed() -> BTreeMap<u32, PathBuf> {
    let debian = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let on_path = programs::find("postgres").and_then(|program| program.canonicalize().ok());
    let servers = on_path.into_iter().chain(debian.map(|entry| entry.path().join("bin/postgres")));

    let versions = servers.filter_map(|server| {
        let version = programs::probe(&server, &["--version"])?;
        let major = version.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse().ok())?;
        Some((major, server.parent()?.to_owned()))
    });
    versions.collect()
}

/// Returns an initialised data folder, which is created once for each version of the server.
fn template(postgres: &Path) -> PathBuf {
    let version = Command::new(postgres).arg("--version").output().expect("running postgres").stdout;
    let version = String::from_utf8_lossy(&version);
    let number = version.split_whitespace().nth(2).expect("a version");

    cache::entry(&format!("postgres-{number}"), |destination| {
        // The server's account needs write access, so this folder cannot be in the cache.
        let folder = Workdir::new("initdb");

        if let Some(user) = account() {
            nix::unistd::chown(folder.path(), Some(user.uid), Some(user.gid))
                .expect("changing the owner of a folder");
        }

        let mut initdb = unprivileged(&postgres.with_file_name("initdb"));
        initdb.args([
            "--no-sync",
            "--auth=trust",
            "--username=postgres",
            "--encoding=UTF8",
            "--locale=C.UTF-8",
        ]);
        initdb.arg("--pgdata").arg(folder.path().join("data"));
        run(initdb);

        let mut copy = Command::new("cp");
        copy.arg("-r").arg(folder.path().join("data")).arg(destination);
        run(copy);
    })
}

pub(super) fn run(mut command: Command) {
    let name = command.get_program().to_os_string();
    let output = command.stdin(Stdio::null()).output().unwrap_or_else(|e| panic!("cannot run {name:?}: {e}"));
    assert!(output.status.success(), "{name:?} failed: {}", String::from_utf8_lossy(&output.stderr));
}
