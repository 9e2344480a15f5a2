//! Child processes that never outlive the demo. Signals are sent only to a child's own process id.
//!
//! The demo starts its own executable as `demo child`. That process asks the kernel for SIGKILL when its
//! parent dies, and then executes the given command. The request survives `exec`. The kernel treats the
//! *thread* that forked as the parent, so the thread that starts a child must also wait for it. Only Linux
//! has this signal. Other systems use `watchdog.rs`.

use std::convert::Infallible;
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use crate::arguments::ChildProcessArgs;
use crate::exit::{CliError, Exit};

/// Returns a command that starts this program without the variables that override configuration options.
/// Those describe the user's own cluster and database, which the demo must not contact.
pub(super) fn command() -> Result<Command, CliError> {
    let mut command = Command::new(executable()?);
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("ONCESINK_") && name.contains("__")) {
            command.env_remove(name);
        }
    }
    Ok(command)
}

/// Returns the path of the running executable.
fn executable() -> Result<PathBuf, CliError> {
    std::env::current_exe()
        .map_err(|error| CliError::preflight(format!("cannot find the oncesink executable: {error}")))
}

/// Arranges for this process to be killed when its parent dies, and then executes `oncesink` with the given
/// arguments.
pub(super) fn exec_as_child(arguments: &ChildProcessArgs) -> Result<Exit, CliError> {
    die_with_parent(arguments.parent)?;
    let error: Result<Infallible, _> = Err(Command::new(executable()?).args(&arguments.command).exec());
    error.map_or_else(
        |error| Err(CliError::preflight(format!("starting oncesink: {error}"))),
        |never| match never {},
    )
}

#[cfg(target_os = "linux")]
fn die_with_parent(parent: i32) -> Result<(), CliError> {
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)
        .map_err(|error| CliError::preflight(format!("cannot set the parent-death signal: {error}")))?;
    // The parent may have died before the parent-death signal was set.
    if nix::unistd::getppid() == Pid::from_raw(parent) {
        return Ok(());
    }
    Err(CliError::preflight("the demo that started this process has exited"))
}

#[cfg(not(target_os = "linux"))]
fn die_with_parent(_parent: i32) -> Result<(), CliError> {
    Ok(())
}

/// The way in which a child process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChildExit {
    /// The process exited with this code.
    Code(i32),
    /// The process was terminated by this signal.
    Signal(Signal),
}

/// A child process of the current thread. Dropping this value kills the process.
pub(super) struct ChildProcess {
    pid: Pid,
    ended: Option<ChildExit>,
    #[cfg(not(target_os = "linux"))]
    watchdog: Option<super::watchdog::Watchdog>,
}

impl ChildProcess {
    /// Starts `oncesink` with these arguments. Its standard output and standard error go to the two log
    /// files.
    pub(super) fn start(arguments: &[String], log: (File, File)) -> Result<Self, CliError> {
        let mut command = command()?;
        command.args(["demo", "child", "--parent", &std::process::id().to_string(), "--"]).args(arguments);
        command.stdin(Stdio::null()).stdout(log.0).stderr(log.1);
        let child = command
            .spawn()
            .map_err(|error| CliError::preflight(format!("cannot start a child process: {error}")))?;
        let pid = i32::try_from(child.id())
            .map_err(|_| CliError::preflight("the child's process id is out of range"))?;
        let pid = Pid::from_raw(pid);
        #[cfg(target_os = "linux")]
        let process = Self { pid, ended: None };
        #[cfg(not(target_os = "linux"))]
        let process = {
            // The value exists first, so that the child is killed if its watchdog cannot start.
            let mut process = Self { pid, ended: None, watchdog: None };
            let watchdog = super::watchdog::Watchdog::start(child.id())
                .map_err(|error| CliError::preflight(format!("cannot start /bin/sh: {error}")))?;
            process.watchdog = Some(watchdog);
            process
        };
        Ok(process)
    }

    /// Returns how the process ended, or `None` if it is still running.
    pub(super) fn ended(&mut self) -> Option<ChildExit> {
        self.wait(WaitPidFlag::WNOHANG);
        self.ended
    }

    /// Suspends the process with SIGSTOP. Returns false if it has ended instead.
    pub(super) fn suspend(&mut self) -> bool {
        self.signal(Signal::SIGSTOP);
        // Wait until the process has really stopped or exited.
        self.wait(WaitPidFlag::WUNTRACED);
        self.ended.is_none()
    }

    pub(super) fn resume(&mut self) {
        self.signal(Signal::SIGCONT);
    }

    /// Sends SIGKILL and waits until the process has ended. Returns false if it had already ended by itself.
    pub(super) fn kill(&mut self) -> bool {
        self.signal(Signal::SIGKILL);
        while self.ended.is_none() {
            self.wait(WaitPidFlag::empty());
        }
        self.ended == Some(ChildExit::Signal(Signal::SIGKILL))
    }

    /// Sends a signal unless the child has been reaped, because its process id could then belong to another
    /// process.
    fn signal(&self, signal: Signal) {
        if self.ended.is_none() {
            let _ = kill(self.pid, signal);
        }
    }

    fn wait(&mut self, how: WaitPidFlag) {
        if self.ended.is_some() {
            return;
        }
        self.ended = match waitpid(self.pid, Some(how)) {
            Ok(WaitStatus::Exited(_, code)) => Some(ChildExit::Code(code)),
            Ok(WaitStatus::Signaled(_, signal, _)) => Some(ChildExit::Signal(signal)),
            Ok(_) | Err(Errno::EINTR) => None,
            // The child has been reaped elsewhere. It has ended, but its exit status is unknown.
            Err(_) => Some(ChildExit::Code(-1)),
        };
        // The id of a reaped child may be given to another process.
        #[cfg(not(target_os = "linux"))]
        self.watchdog.take_if(|_| self.ended.is_some());
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        self.kill();
    }
}
