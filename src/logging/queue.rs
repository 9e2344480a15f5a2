//! The queue of log lines, and the thread that writes them to standard error.
//!
//! Invariants: logging never blocks and never fails, and the queue is bounded. Lines that were dropped or
//! could not be written are counted, and the count appears in the log at the position of the gap.
//!
//! `tracing-appender` is not used, because it does not count failed writes. Also, if its output is blocked at
//! exit, it prints to standard output, which may be the same closed pipe.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsFd;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The capacity of the queue in bytes, which is enough for tens of thousands of typical lines.
const CAPACITY_BYTES: usize = 4 << 20;

/// The pause before a write that would block is retried. Another process that shares the descriptor may have
/// made it non-blocking.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A function that formats the warning about a number of missing lines, in the format of the log.
pub(super) type GapWarningFormatter = fn(u64) -> Vec<u8>;

/// A bounded queue of log lines that wait to be written to standard error.
pub(super) struct LogQueue {
    state: Mutex<LogQueueState>,
    changed: Condvar,
}

struct LogQueueState {
    lines: VecDeque<QueuedLogLine>,
    bytes: usize,
    /// The number of lines that were dropped since the last line was queued.
    dropped: u64,
    /// Formats the warning about missing lines. It is `None` until the writer thread has been started.
    notice: Option<GapWarningFormatter>,
    /// Whether the writer thread has taken a line from the queue and is still writing it.
    writing: bool,
}

struct QueuedLogLine {
    text: Vec<u8>,
    /// The number of lines that were dropped immediately before this one.
    dropped: u64,
}

impl LogQueue {
    pub(super) const fn new() -> Self {
        let state =
            LogQueueState { lines: VecDeque::new(), bytes: 0, dropped: 0, notice: None, writing: false };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }

    fn state(&self) -> MutexGuard<'_, LogQueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the thread that writes to standard error. A second call has no effect.
    pub(super) fn open(&'static self, notice: GapWarningFormatter) -> io::Result<()> {
        let mut state = self.state();
        if state.notice.is_none() {
            let output = LogOutput::new(standard_error()?);
            std::thread::Builder::new().name("log".to_owned()).spawn(move || self.write_to(output))?;
            state.notice = Some(notice);
        }
        Ok(())
    }

    /// Queues a log line, or counts it as dropped if the queue is full.
    pub(super) fn push(&self, text: &[u8]) {
        let mut state = self.state();
        if state.bytes + text.len() > CAPACITY_BYTES {
            state.dropped += 1;
            return;
        }
        let dropped = std::mem::take(&mut state.dropped);
        state.bytes += text.len();
        state.lines.push_back(QueuedLogLine { text: text.to_vec(), dropped });
        drop(state);
        self.changed.notify_all();
    }

    /// Waits until all lines have been written or the timeout expires. If the writer thread was never
    /// started, nothing else is running either, and this function writes the lines itself.
    pub(super) fn finish(&self, timeout: Duration) {
        let begin = Instant::now();
        let mut state = self.state();
        if state.notice.is_none() {
            let lines = std::mem::take(&mut state.lines);
            drop(state);
            let mut err = io::stderr().lock();
            for line in lines {
                let _ = err.write_all(&line.text);
            }
            return;
        }
        while state.writing || !state.lines.is_empty() {
            let left = timeout.saturating_sub(begin.elapsed());
            if left.is_zero() {
                return;
            }
            state = self.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn write_to(&self, mut output: LogOutput<impl Write>) {
        let mut missing = 0;
        loop {
            let (line, notice) = self.next();
            missing += line.dropped;
            if missing > 0 && output.write(&notice(missing)) {
                missing = 0;
            }
            // No line is written after a gap until the warning about the gap has been written. The log would
            // otherwise look complete.
            if missing > 0 || !output.write(&line.text) {
                missing += 1;
            }
        }
    }

    /// Marks the previous line as written, and waits for the next one.
    fn next(&self) -> (QueuedLogLine, GapWarningFormatter) {
        let mut state = self.state();
        state.writing = false;
        self.changed.notify_all();
        loop {
            if let Some(notice) = state.notice
                && let Some(line) = state.lines.pop_front()
            {
                state.bytes -= line.text.len();
                state.writing = true;
                return (line, notice);
            }
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }
}

/// Duplicates the descriptor of standard error. Writing through `io::stderr()` would hold its lock for the
/// whole write, and block other threads that use it.
fn standard_error() -> io::Result<File> {
    Ok(io::stderr().as_fd().try_clone_to_owned()?.into())
}

/// The stream to which the log is written. After a partial write, it starts the next line on a new line.
struct LogOutput<W> {
    out: W,
    /// Whether the last write ended in the middle of a line.
    ends_mid_line: bool,
}

impl<W: Write> LogOutput<W> {
    fn new(out: W) -> Self {
        Self { out, ends_mid_line: false }
    }

    /// Writes complete lines, and first ends a partly written line. Returns whether all bytes were written.
    fn write(&mut self, text: &[u8]) -> bool {
        if self.ends_mid_line && self.write_partial(b"\n") < 1 {
            return false;
        }
        let written = self.write_partial(text);
        self.ends_mid_line = written > 0 && written < text.len();
        written == text.len()
    }

    /// Writes as much of the text as possible, and returns the number of bytes written.
    fn write_partial(&mut self, text: &[u8]) -> usize {
        let mut written = 0;
        while written < text.len() {
            match self.out.write(&text[written..]) {
                Ok(0) => break,
                Ok(more) => written += more,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => std::thread::sleep(RETRY_PAUSE),
                Err(_) => break,
            }
        }
        written
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, mpsc};

    use super::*;

    /// A writer that accepts a limited number of bytes, like a disk that fills up.
    #[derive(Clone, Default)]
    struct LimitedDisk(Arc<Mutex<(Vec<u8>, usize)>>);

    impl LimitedDisk {
        fn free(&self, bytes: usize) {
            self.0.lock().unwrap().1 = bytes;
        }

        fn text(&self) -> String {
            String::from_utf8(self.0.lock().unwrap().0.clone()).unwrap()
        }
    }

    impl Write for LimitedDisk {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            let (written, left) = &mut *self.0.lock().unwrap();
            if *left == 0 {
                return Err(ErrorKind::StorageFull.into());
            }
            let taken = text.len().min(*left);
            *left -= taken;
            written.extend(&text[..taken]);
            Ok(taken)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// A writer that blocks each write until it receives a message or the channel is closed.
    struct BlockingWriter(mpsc::Receiver<()>, LimitedDisk);

    impl Write for BlockingWriter {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            let _ = self.0.recv();
            self.1.write(text)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn notice(missing: u64) -> Vec<u8> {
        format!("({missing} missing)\n").into_bytes()
    }

    /// Returns a log queue with a thread that writes its lines to `out`.
    fn queue(out: impl Write + Send + 'static) -> &'static LogQueue {
        let queue: &'static LogQueue = Box::leak(Box::new(LogQueue::new()));
        queue.state().notice = Some(notice);
        std::thread::spawn(move || queue.write_to(LogOutput::new(out)));
        queue
    }

    const LONG: Duration = Duration::from_secs(60);

    #[test]
    fn lines_lost_to_a_full_disk_are_counted_at_the_gap() {
        let disk = LimitedDisk::default();
        let queue = queue(disk.clone());
        let log = |text: &str| {
            queue.push(text.as_bytes());
            queue.finish(LONG);
        };
        disk.free(8);
        for text in ["one\n", "second\n", "third\n"] {
            log(text);
        }
        disk.free(1000);
        log("four\n");
        log("five\n");
        assert_eq!(disk.text(), "one\nseco\n(2 missing)\nfour\nfive\n");
    }

    #[test]
    fn blocked_output_drops_lines_instead_of_blocking() {
        let (read, reads) = mpsc::channel();
        let disk = LimitedDisk::default();
        disk.free(usize::MAX);
        let queue = queue(BlockingWriter(reads, disk.clone()));
        let line = [&[b'x'; 1023][..], b"\n"].concat();
        let begin = Instant::now();
        // The writer thread may already have taken one line, which frees its space in the queue.
        for _ in 0..CAPACITY_BYTES / line.len() + 10 {
            queue.push(&line);
        }
        queue.finish(Duration::from_millis(50));
        assert!(begin.elapsed() < Duration::from_secs(20), "the end is not waited for");
        drop(read);
        queue.finish(LONG);
        queue.push(b"last\n");
        queue.finish(LONG);
        let text = disk.text();
        let kept = text.lines().filter(|line| line.starts_with('x')).count();
        let missing = CAPACITY_BYTES / line.len() + 10 - kept;
        assert!((9..=10).contains(&missing), "{missing}");
        assert!(text.ends_with(&format!("x\n({missing} missing)\nlast\n")), "{}", &text[text.len() - 60..]);
    }
}
