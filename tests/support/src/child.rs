//! A child process that does not outlive its parent, and is only ever signalled by its pid.
//!
//! The kernel sends the parent-death signal when the *thread* that forked ends, and every test has its own
//! thread. All children are therefore forked by one thread that lives as long as the process.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, ExitStatus};
use std::sync::{Mutex, OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

type Job = Box<dyn FnOnce() + Send>;

fn on_forking_thread<T: Send + 'static>(job: impl FnOnce() -> T + Send + 'static) -> T {
    static JOBS: OnceLock<Mutex<mpsc::Sender<Job>>> = OnceLock::new();
    let jobs = JOBS.get_or_init(|| {
        let (sender, receiver) = mpsc::channel::<Job>();
        thread::Builder::new()
            .name("forking".into())
            .spawn(move || receiver.into_iter().for_each(|job| job()))
            .expect("starting the forking thread");
        Mutex::new(sender)
    });

    let (result_sender, result_receiver) = mpsc::channel();
    let job: Job = Box::new(move || drop(result_sender.send(job())));
    jobs.lock().expect("the forking thread's lock").send(job).expect("the forking thread is running");
    result_receiver.recv().expect("the forking thread returns a result")
}

#[cfg(target_os = "linux")]
fn set_parent_death_signal(command: &mut Command, signal: Signal) {
    use std::os::unix::process::CommandExt;

    // SAFETY: between fork and exec only prctl runs, which is async-signal-safe and allocates nothing.
    unsafe {
        command.pre_exec(move || nix::sys::prctl::set_pdeathsig(signal).map_err(io::Error::from));
    }
}

/// Other systems have no such signal. There, a child outlives a test process that is killed.
#[cfg(not(target_os = "linux"))]
fn set_parent_death_signal(_command: &mut Command, _signal: Signal) {}

/// A child process that is running or has exited. Dropping it kills it.
#[derive(Debug)]
pub(crate) struct GuardedChild {
    child: Mutex<Child>,
    pid: Pid,
}

impl GuardedChild {
    /// Starts `command`. The child receives `parent_death_signal` when this process ends for any reason.
    pub(crate) fn spawn(mut command: Command, parent_death_signal: Signal) -> io::Result<Self> {
        set_parent_death_signal(&mut command, parent_death_signal);
        let child = on_forking_thread(move || command.spawn())?;
        let pid = Pid::from_raw(i32::try_from(child.id()).expect("a pid fits into an i32"));
        Ok(Self { child: Mutex::new(child), pid })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.pid.as_raw().cast_unsigned()
    }

    /// Gives access to the underlying `Child`, for example to take its pipes.
    pub(crate) fn with<T>(&self, work: impl FnOnce(&mut Child) -> T) -> T {
        work(&mut self.child.lock().expect("the child's lock"))
    }

    /// Sends a signal unless the child has been reaped, in which case its pid may have been reused.
    pub(crate) fn signal(&self, signal: Signal) {
        self.with(|child| {
            if child.try_wait().expect("checking whether the child has exited").is_none() {
                kill(self.pid, signal).expect("signalling a running child");
            }
        });
    }

    /// Returns the exit status if the child has exited.
    pub(crate) fn exit_status(&self) -> Option<ExitStatus> {
        self.with(|child| child.try_wait().expect("checking whether the child has exited"))
    }

    /// Waits until the child exits. Returns `None` if it is still running at the deadline.
    pub(crate) fn wait(&self, deadline: Duration) -> Option<ExitStatus> {
        let start = Instant::now();
        loop {
            if let Some(status) = self.exit_status() {
                return Some(status);
            }
            if start.elapsed() > deadline {
                return None;
            }
            thread::sleep(Duration::from_millis(5));
        }
    }

    /// Sends SIGKILL and waits until the process has exited.
    pub(crate) fn kill(&self) {
        self.signal(Signal::SIGKILL);
        let _ = self.with(Child::wait);
    }
}

impl Drop for GuardedChild {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns the exit code as a shell does: 128 plus the signal number if a signal ended the child.
pub(crate) fn shell_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0))
}
