//! Runs the command under test as a child process in its own folder, and collects its output.
//!
//! The pipes are read continuously, so the child never blocks on them. The child is killed when its handle is
//! dropped or the test process ends.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use crate::child::GuardedChild;
use crate::workdir::Workdir;

/// An environment variable for debug builds of the command. At every start, the command compares the system's
/// CA bundle with the certificate directory, which takes 20 ms without optimization.
pub const EMPTY_CA_BUNDLE: (&str, &str) = ("SSL_CERT_FILE", "/dev/null");

/// Where a line came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    /// Standard output.
    Out,
    /// Standard error.
    Err,
}

/// A line of the child's output, without the line terminator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The stream to which it was written.
    pub stream: Stream,
    /// Its text.
    pub text: String,
}

/// A command that is ready to start, and its working folder.
#[derive(Debug)]
pub struct Launch {
    command: Command,
    folder: Workdir,
}

/// A child process that is running or has exited.
#[derive(Debug)]
pub struct Process {
    child: GuardedChild,
    lines: Arc<Lines>,
    folder: Workdir,
}

impl Drop for Process {
    /// Prints the end of the output if the test has failed.
    fn drop(&mut self) {
        const LINES_SHOWN: usize = 60;

        if std::thread::panicking()
            && let Ok(captured) = self.lines.state.lock()
        {
            eprintln!("the last output of process {}:", self.pid());
            for line in &captured.lines[captured.lines.len().saturating_sub(LINES_SHOWN)..] {
                eprintln!("    {}", line.text);
            }
        }
    }
}

#[derive(Debug, Default)]
struct Lines {
    state: Mutex<Captured>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Captured {
    lines: Vec<Line>,
    ended_streams: usize,
}

impl Launch {
    /// Prepares to run `binary`, usually `env!("CARGO_BIN_EXE_oncesink")`, in a new, empty working folder.
    pub fn new(binary: impl AsRef<Path>) -> Self {
        let folder = Workdir::new("process");
        let mut command = Command::new(binary.as_ref());
        command.current_dir(folder.path()).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        if binary.as_ref().ends_with("debug/oncesink") {
            command.envs([EMPTY_CA_BUNDLE]);
        }
        Self { command, folder }
    }

    /// Writes a file into the working folder.
    pub fn file(self, name: &str, text: &str) -> Self {
        fs::write(self.folder.path().join(name), text).expect("writing a file for the child");
        self
    }

    /// Returns the path of a file in the working folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Adds an argument.
    pub fn arg(mut self, argument: &str) -> Self {
        self.command.arg(argument);
        self
    }

    /// Adds several arguments.
    pub fn args<'a>(mut self, arguments: impl IntoIterator<Item = &'a str>) -> Self {
        self.command.args(arguments);
        self
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.command.env(name, value);
        self
    }

    /// Starts the child.
    pub fn start(self) -> Process {
        let child =
            GuardedChild::spawn(self.command, Signal::SIGKILL).expect("starting the command under test");

        let lines = Arc::<Lines>::default();
        let (out, err) = child.with(|child| (child.stdout.take(), child.stderr.take()));
        lines.read(Stream::Out, out.expect("a pipe for standard output"));
        lines.read(Stream::Err, err.expect("a pipe for standard error"));
        Process { child, lines, folder: self.folder }
    }

    /// Runs the child until it exits, and returns its exit code and output.
    pub async fn run(self, deadline: Duration) -> (i32, Vec<Line>) {
        let process = self.start();
        let code = process.wait_exit(deadline).await;
        (code, process.lines())
    }
}

impl Lines {
    fn read(self: &Arc<Self>, stream: Stream, pipe: impl Read + Send + 'static) {
        let lines = Arc::clone(self);
        std::thread::spawn(move || {
            for line in BufReader::new(pipe).split(b'\n') {
                let Ok(line) = line else { break };
                let text = String::from_utf8_lossy(&line).trim_end_matches('\r').to_owned();
                lines.state.lock().expect("the lines' lock").lines.push(Line { stream, text });
                lines.changed.notify_all();
            }
            lines.state.lock().expect("the lines' lock").ended_streams += 1;
            lines.changed.notify_all();
        });
    }

    /// Finds the first line at or after index `from` that satisfies `wanted`. If none arrives in time,
    /// returns all lines.
    fn find(
        &self,
        from: usize,
        wanted: impl Fn(&Line) -> bool,
        deadline: Duration,
    ) -> Result<(usize, Line), Vec<Line>> {
        let begin = Instant::now();
        let mut state = self.state.lock().expect("the lines' lock");
        let mut next = from;
        loop {
            if let Some(at) = state.lines.iter().skip(next).position(&wanted) {
                return Ok((next + at, state.lines[next + at].clone()));
            }
            next = next.max(state.lines.len());
            let left = deadline.saturating_sub(begin.elapsed());
            if left.is_zero() || state.ended_streams == 2 {
                return Err(state.lines.clone());
            }
            state = self.changed.wait_timeout(state, left).expect("the lines' lock").0;
        }
    }
}

impl Process {
    /// Returns the process id.
    pub fn pid(&self) -> u32 {
        self.child.pid()
    }

    /// Returns whether the process is running or suspended.
    pub fn is_running(&self) -> bool {
        self.child.exit_status().is_none()
    }

    /// Returns the peak resident memory in MB, or `None` if the process has ended.
    pub fn peak_mb(&self) -> Option<f64> {
        self.status_mb("VmHWM:")
    }

    /// Returns the current resident memory in MB without mapped files, such as the program's code. Returns
    /// `None` if the process has ended.
    pub fn anonymous_mb(&self) -> Option<f64> {
        self.status_mb("RssAnon:")
    }

    fn status_mb(&self, label: &str) -> Option<f64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid())).ok()?;
        let size = status.lines().find_map(|line| line.strip_prefix(label))?;
        let kilobytes: f64 = size.trim().strip_suffix(" kB")?.parse().ok()?;
        Some(kilobytes / 1024.0)
    }

    /// Returns the working folder.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns all output lines so far.
    pub fn lines(&self) -> Vec<Line> {
        self.lines.state.lock().expect("the lines' lock").lines.clone()
    }

    /// Returns all output so far, for messages.
    pub fn text(&self) -> String {
        joined(&self.lines())
    }

    /// Waits for a line, also among those already written.
    ///
    /// # Panics
    /// If no line matches before the deadline or the child's exit. The message shows all lines.
    pub async fn wait_for_line(
        &self,
        wanted: impl Fn(&Line) -> bool + Send + 'static,
        deadline: Duration,
    ) -> Line {
        self.wait_for_line_after(0, wanted, deadline).await.1
    }

    /// Waits for a matching line at or after index `from`, and also returns its index.
    ///
    /// # Panics
    /// As `wait_for_line`.
    pub async fn wait_for_line_after(
        &self,
        from: usize,
        wanted: impl Fn(&Line) -> bool + Send + 'static,
        deadline: Duration,
    ) -> (usize, Line) {
        let lines = Arc::clone(&self.lines);
        tokio::task::spawn_blocking(move || lines.find(from, wanted, deadline))
            .await
            .expect("waiting for a line")
            .unwrap_or_else(|all| panic!("no such line within {deadline:?}; all lines:\n{}", joined(&all)))
    }

    /// Sends SIGKILL and waits until the process has exited.
    pub fn kill9(&self) {
        self.child.kill();
    }

    /// Suspends the process with SIGSTOP.
    pub fn freeze(&self) {
        self.child.signal(Signal::SIGSTOP);
    }

    /// Resumes the process with SIGCONT.
    pub fn thaw(&self) {
        self.child.signal(Signal::SIGCONT);
    }

    /// Sends SIGTERM.
    pub fn terminate(&self) {
        self.child.signal(Signal::SIGTERM);
    }

    /// Sends SIGHUP.
    pub fn hang_up(&self) {
        self.child.signal(Signal::SIGHUP);
    }

    /// Sends SIGINT.
    pub fn interrupt(&self) {
        self.child.signal(Signal::SIGINT);
    }

    /// Waits until the child has exited and its output is read. Returns the exit code, or 128 plus the signal
    /// number.
    ///
    /// # Panics
    /// When the child still runs at the deadline; the message shows all lines.
    pub async fn wait_exit(&self, deadline: Duration) -> i32 {
        let begin = Instant::now();
        let status = loop {
            if let Some(status) = self.child.exit_status() {
                break status;
            }
            assert!(
                begin.elapsed() < deadline,
                "still running after {deadline:?}; all lines:\n{}",
                self.text()
            );
            tokio::time::sleep(Duration::from_millis(10)).await;
        };

        let lines = Arc::clone(&self.lines);
        let rest = deadline.saturating_sub(begin.elapsed()).max(Duration::from_secs(1));
        let _ = tokio::task::spawn_blocking(move || lines.find(usize::MAX, |_| false, rest)).await;
        crate::child::shell_code(status)
    }
}

/// Returns the command under test. This is the one that `ONCESINK_TEST_COMMAND` names, or else the one that
/// was built with this program.
pub fn program() -> PathBuf {
    const NAMED: &str = "ONCESINK_TEST_COMMAND";
    let named = std::env::var_os(NAMED).map(|path| std::fs::canonicalize(path).expect(NAMED));
    named.unwrap_or_else(|| sibling("oncesink"))
}

/// Finds a program of the same build in this program's folder or, for examples and tests, in its parent.
pub fn sibling(name: &str) -> PathBuf {
    let own = std::env::current_exe().expect("the path of this program");
    let found = own.ancestors().skip(1).take(2).map(|folder| folder.join(name)).find(|path| path.exists());
    found.unwrap_or_else(|| panic!("{name} is missing near {}: build it first", own.display()))
}

fn joined(lines: &[Line]) -> String {
    lines.iter().map(|line| line.text.as_str()).collect::<Vec<_>>().join("\n")
}
