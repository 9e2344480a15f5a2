//! Kills a child of the demo when the demo dies, on systems that have no parent-death signal.
//!
//! A shell waits for the end of a pipe to which only the demo could write. The kernel closes that pipe
//! however the demo ends. A thread in the child would not work, because the demo suspends its children.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

/// A shell that kills a process when this process dies. Dropping the value ends the shell and spares the
/// process.
pub(super) struct Watchdog(Child);

impl Watchdog {
    pub(super) fn start(pid: u32) -> io::Result<Self> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", r#"read -r line; kill -KILL "$0""#, &pid.to_string()]);
        // In its own process group, the shell survives the Ctrl-C that ends the demo.
        shell.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        shell.spawn().map(Self)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    /// Starts a process that exits with 0 when it is waited for, because that closes its input.
    fn waiting_process() -> Child {
        Command::new("cat").stdin(Stdio::piped()).spawn().unwrap()
    }

    #[test]
    fn the_process_is_killed_when_the_pipe_closes() {
        let mut process = waiting_process();
        let mut watchdog = Watchdog::start(process.id()).unwrap();
        drop(watchdog.0.stdin.take());
        assert!(watchdog.0.wait().unwrap().success());
        assert_eq!(process.wait().unwrap().signal(), Some(9));
    }

    #[test]
    fn a_dropped_watchdog_spares_the_process() {
        let mut process = waiting_process();
        drop(Watchdog::start(process.id()).unwrap());
        assert!(process.wait().unwrap().success());
    }
}
