//! A file descriptor that wakes a waiting thread. librdkafka and other threads write to it.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::time::Duration;

/// A non-blocking eventfd.
#[derive(Debug)]
pub(in crate::clients::kafka) struct EventFd(File);

/// The bytes written for one wake-up. The counter that they add up to is not used.
pub(super) const ONE: [u8; 8] = 1_u64.to_ne_bytes();

impl EventFd {
    pub(in crate::clients::kafka) fn new() -> io::Result<Self> {
        // SAFETY: the call takes only integers, and returns a new descriptor or -1.
        let fd = unsafe { libc::eventfd(0, libc::EFD_NONBLOCK | libc::EFD_CLOEXEC) };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the descriptor is new, open and owned by nobody else.
        Ok(Self(File::from(unsafe { OwnedFd::from_raw_fd(fd) })))
    }

    /// Makes the descriptor readable. A failed write is harmless, because a full counter is already readable.
    pub(in crate::clients::kafka) fn notify(&self) {
        let _ = (&self.0).write(&ONE);
    }

    /// Makes the descriptor unreadable until the next write. Call this before checking for the work that it
    /// signals.
    pub(in crate::clients::kafka) fn clear(&self) {
        let mut count = [0; 8];
        let _ = (&self.0).read(&mut count);
    }

    /// Waits until the descriptor is readable or the timeout expires.
    pub(in crate::clients::kafka) fn wait(&self, timeout: Duration) {
        let mut poll = libc::pollfd { fd: self.0.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        // Rounded up: a wait for less than a millisecond must not spin.
        let milliseconds = i32::try_from(timeout.as_micros().div_ceil(1000)).unwrap_or(i32::MAX);
        // SAFETY: the `pollfd` is valid during the call. An interruption counts as an ordinary wake-up.
        unsafe { libc::poll(&raw mut poll, 1, milliseconds) };
    }
}

impl AsFd for EventFd {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
