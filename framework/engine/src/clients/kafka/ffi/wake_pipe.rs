//! A pipe that wakes a waiting thread. librdkafka and other threads write to it.
//!
//! Invariants: neither end ever blocks. Both ends are closed together, so a write cannot raise SIGPIPE.

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::time::Duration;

use nix::fcntl::{FcntlArg, OFlag, fcntl};

/// Both ends of a non-blocking pipe. [`AsFd`] returns the reading end.
#[derive(Debug)]
pub(in crate::clients::kafka) struct WakePipe {
    reader: PipeReader,
    writer: PipeWriter,
}

/// The bytes written for one wake-up. Their value is not used.
pub(super) const WAKE_UP: [u8; 1] = [1];

impl WakePipe {
    pub(in crate::clients::kafka) fn new() -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        for end in [reader.as_fd(), writer.as_fd()] {
            fcntl(end, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        }
        Ok(Self { reader, writer })
    }

    /// Returns the end to which librdkafka writes [`WAKE_UP`].
    pub(super) fn writing_end(&self) -> BorrowedFd<'_> {
        self.writer.as_fd()
    }

    /// Makes the pipe readable. A failed write is harmless, because a full pipe is already readable.
    pub(in crate::clients::kafka) fn notify(&self) {
        let _ = (&self.writer).write(&WAKE_UP);
    }

    /// Makes the pipe unreadable until the next write. Call this before checking for new work.
    pub(in crate::clients::kafka) fn clear(&self) {
        let mut bytes = [0; 256];
        // A short read has emptied the pipe.
        while (&self.reader).read(&mut bytes).is_ok_and(|length| length == bytes.len()) {}
    }

    /// Waits until the pipe is readable or the timeout expires.
    pub(in crate::clients::kafka) fn wait(&self, timeout: Duration) {
        let mut poll = libc::pollfd { fd: self.reader.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        // Rounded up: a wait for less than a millisecond must not spin.
        let milliseconds = i32::try_from(timeout.as_micros().div_ceil(1000)).unwrap_or(i32::MAX);
        // SAFETY: the `pollfd` is valid during the call. An interruption counts as an ordinary wake-up.
        unsafe { libc::poll(&raw mut poll, 1, milliseconds) };
    }
}

impl AsFd for WakePipe {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.reader.as_fd()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    fn a_full_pipe_blocks_nobody_and_is_cleared_at_once() {
        let pipe = WakePipe::new().unwrap();
        while (&pipe.writer).write(&[1; 256]).is_ok() {}
        pipe.notify();
        pipe.clear();
        assert_eq!((&pipe.reader).read(&mut [0]).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    }

    #[test]
    fn a_notification_ends_the_wait() {
        let (pipe, timeout) = (WakePipe::new().unwrap(), Duration::from_secs(60));
        let began = Instant::now();
        std::thread::scope(|scope| {
            scope.spawn(|| pipe.notify());
            pipe.wait(timeout);
        });
        assert!(began.elapsed() < timeout);
    }
}
