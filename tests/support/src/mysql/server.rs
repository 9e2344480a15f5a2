//! Runs a MySQL or MariaDB server on loopback, with temporary data and an administrator without a password.
//!
//! Commits are flushed as usual, because tests kill the server and rely on what survives. Its defaults are
//! deliberately unsuitable (no strict mode, latin1, another time zone), so each session must override them.

use std::fs::{self, File};
use std::ops::Deref;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use nix::unistd::User;
use sqlx::{Connection, MySqlConnection};

use super::Mysql;
use super::installed::{Installed, as_root, run};
use crate::child::GuardedChild;
use crate::disk::Disk;
use crate::ports;
use crate::workdir::Workdir;

const DEADLINE: Duration = Duration::from_secs(240);

/// A server that the tests have started. Dropping it stops the server and removes its data.
#[derive(Debug)]
pub struct MysqlServer {
    mysql: Mysql,
    instance: Arc<Instance>,
}

/// The state that is shared with blocking work on other threads.
#[derive(Debug)]
struct Instance {
    installed: &'static Installed,
    url: String,
    port: u16,
    settings: Vec<(String, String)>,
    /// The library to preload for a simulated full disk, if any.
    disk: Option<PathBuf>,
    // This is declared before the folder, so that the folder is removed only after the processes have ended.
    process: Mutex<Option<GuardedChild>>,
    folder: Workdir,
}

impl MysqlServer {
    /// Starts a server and waits until it answers.
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts a server with options as in `my.cnf`, which override the defaults of the tests. As in
    /// `mysqld_safe`, `timezone` sets the zone of its operating system.
    pub async fn start_with(settings: &[(&str, &str)]) -> Self {
        let settings = settings.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        tokio::task::spawn_blocking(move || Self::launch(settings)).await.expect("starting MySQL")
    }

    /// Starts a server on this disk.
    pub async fn start_on(disk: &Disk) -> Self {
        let disk = Some(disk.library());
        tokio::task::spawn_blocking(|| Self::launch_on(Installed::chosen(), disk, Vec::new()))
            .await
            .expect("starting MySQL")
    }

    /// Starts the server that all tests share, and blocks until it answers. It has the authentication plugin
    /// that [`super::Database`] prefers.
    pub fn start_shared() -> Self {
        Self::launch(vec![("loose-mysql-native-password".into(), "ON".into())])
    }

    pub(super) fn launch(settings: Vec<(String, String)>) -> Self {
        Self::launch_on(Installed::chosen(), None, settings)
    }

    pub(super) fn launch_on(
        installed: &'static Installed,
        disk: Option<PathBuf>,
        settings: Vec<(String, String)>,
    ) -> Self {
        // MariaDB treats /dev/shm as persistent memory and maps its log there, so a crash could never lose a
        // commit.
        let folder = if installed.is_mariadb { Workdir::on_disk("mysql") } else { Workdir::new("mysql") };
        let mut copy = Command::new("cp");
        copy.arg("-r").arg(installed.template(&settings)).arg(folder.path().join("data"));
        run(copy);
        // MySQL keeps its UUID in this file, and the members of a group need different ones.
        let _ = fs::remove_file(folder.path().join("data/auto.cnf"));

        let port = ports::free();
        let url = format!("mysql://root@127.0.0.1:{port}");
        let mysql = Mysql::connect(&url);
        let instance = Instance { installed, url, port, settings, disk, process: Mutex::new(None), folder };
        instance.start();
        Self { mysql, instance: Arc::new(instance) }
    }

    /// Returns what the server has logged.
    pub fn log(&self) -> String {
        self.instance.log()
    }

    /// Returns the process id of the server; all sessions are threads of it.
    ///
    /// # Panics
    /// When the server has been stopped.
    pub fn pid(&self) -> u32 {
        self.instance.lock_process().as_ref().expect("the server was stopped").pid()
    }

    /// Kills the server and all its sessions with SIGKILL.
    pub fn kill9(&self) {
        *self.instance.lock_process() = None;
    }

    /// Suspends the server and all its sessions with SIGSTOP.
    pub fn freeze(&self) {
        self.signal(Signal::SIGSTOP);
    }

    /// Resumes the process with SIGCONT.
    pub fn thaw(&self) {
        self.signal(Signal::SIGCONT);
    }

    fn signal(&self, signal: Signal) {
        self.instance.lock_process().as_ref().expect("the server was stopped").signal(signal);
    }

    /// Shuts the server down cleanly, which ends its sessions and rolls back open transactions.
    pub async fn stop(&self) {
        self.blocking(|instance| instance.stop(Signal::SIGTERM)).await;
    }

    /// Restarts the server with the same port and data, and waits until it answers. A running server is
    /// stopped first.
    pub async fn restart(&self) {
        self.blocking(|instance| {
            instance.stop(Signal::SIGTERM);
            instance.start();
        })
        .await;
    }

    /// Lets the server outlive this process on the same port, and moves its data where later runs do not
    /// remove it. Returns its URL. The user must stop it, with the pid in `server.pid` next to the data
    /// folder.
    pub async fn keep(self) -> String {
        self.blocking(Instance::keep).await;
        self.url().to_owned()
    }

    async fn blocking(&self, work: impl FnOnce(&Instance) + Send + 'static) {
        let instance = Arc::clone(&self.instance);
        tokio::task::spawn_blocking(move || work(&instance)).await.expect("a blocking call to the server");
    }
}

impl Deref for MysqlServer {
    type Target = Mysql;

    fn deref(&self) -> &Mysql {
        &self.mysql
    }
}

impl Instance {
    fn lock_process(&self) -> MutexGuard<'_, Option<GuardedChild>> {
        self.process.lock().expect("the server's lock")
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("server.log")).unwrap_or_default()
    }

    fn start(&self) {
        let begin = Instant::now();
        *self.lock_process() = Some(self.spawn());
        loop {
            // This is a separate statement, so that the lock is released before it is taken again.
            let ended = self.lock_process().as_ref().and_then(GuardedChild::exit_status);
            if let Some(status) = ended {
                // The previous server may still hold its lock on the data for a moment.
                assert!(begin.elapsed() < DEADLINE, "the server ended with {status}:\n{}", self.log());
                std::thread::sleep(Duration::from_millis(100));
                *self.lock_process() = Some(self.spawn());
            }

            match self.try_connect() {
                Ok(()) => return,
                Err(e) if begin.elapsed() > DEADLINE => {
                    panic!("the server does not answer: {e}\n{}", self.log())
                }
                Err(_) => std::thread::sleep(Duration::from_millis(20)),
            }
        }
    }

    fn spawn(&self) -> GuardedChild {
        GuardedChild::spawn(self.command(self.folder.path()), Signal::SIGKILL).expect("starting the server")
    }

    fn keep(&self) {
        self.stop(Signal::SIGTERM);
        let kept = std::env::temp_dir().join(crate::unique("oncesink-kept"));
        fs::rename(self.folder.path(), &kept).expect("moving the data folder");

        let mut command = self.command(&kept);
        command.process_group(0);
        drop(command.spawn().expect("starting the server"));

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

        let installed = self.installed;
        let mut command = Command::new(&installed.program);
        command.current_dir(folder);
        command.envs(self.disk.iter().map(|library| ("LD_PRELOAD", library)));
        command.arg("--no-defaults");
        for (key, file) in [("datadir", "data"), ("socket", "server.sock"), ("pid-file", "server.pid")] {
            command.arg(format!("--{key}={}", folder.join(file).display()));
        }

        // Each server needs its own folder. A starting server deletes the temporary files that it finds,
        // which crashes another server that is sorting in them.
        let scratch = folder.join("tmp");
        fs::create_dir_all(&scratch).expect("creating a folder for temporary files");
        command.arg(format!("--tmpdir={}", scratch.display()));
        command.arg(format!("--port={}", self.port));

        if let Some(user) = self.unprivileged_user() {
            let mut own = Command::new("chown");
            own.arg("-R").arg(format!("{}:{}", user.uid, user.gid)).arg(folder);
            run(own);
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        } else {
            command.args(as_root());
        }

        command.args(installed.tuning());
        let tuned = TUNING.iter().map(|(key, value)| format!("--{key}={value}"));
        let (zones, options): (Vec<_>, Vec<_>) = self.settings.iter().partition(|(key, _)| key == "timezone");
        command.args(tuned.chain(options.iter().map(|(key, value)| format!("--{key}={value}"))));
        command.envs(zones.iter().map(|(_, zone)| ("TZ", zone)));

        command.stdin(Stdio::null());
        command.stdout(log.try_clone().expect("sharing the server's log")).stderr(log);
        command
    }

    /// A Galera node cannot run as root, because rsync would drop its privileges during the state transfer.
    fn unprivileged_user(&self) -> Option<User> {
        let is_galera = self.settings.iter().any(|(key, _)| key == "wsrep-provider");
        (is_galera && as_root().is_some())
            .then(|| User::from_name("nobody").ok().flatten().expect("the user nobody"))
    }

    fn try_connect(&self) -> sqlx::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async { MySqlConnection::connect(&self.url).await?.close().await })
    }

    fn stop(&self, signal: Signal) {
        let process = self.lock_process().take();
        if let Some(process) = process {
            process.signal(signal);
            process.wait(DEADLINE).expect("the server stops within its deadline");
        }
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        self.stop(Signal::SIGKILL);
    }
}

const TUNING: &[(&str, &str)] = &[
    ("bind-address", "127.0.0.1"),
    ("skip-name-resolve", "ON"),
    ("max-connections", "300"),
    ("innodb-buffer-pool-size", "64M"),
    // These threads busy-wait between commits.
    ("loose-innodb-log-writer-threads", "OFF"),
    // These defaults are deliberately unsuitable.
    ("sql-mode", ""),
    ("character-set-server", "latin1"),
    ("default-time-zone", "+05:00"),
];
