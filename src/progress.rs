//! Reports the progress of a long command: as a bar on a terminal, and as log lines elsewhere.

use std::io::{self, IsTerminal};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle, TermLike};

use crate::logging;
use crate::terminal::Terminal;

/// The time between two log lines.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// The time between two updates of the bar.
const DRAW_INTERVAL: Duration = Duration::from_millis(200);

/// The progress of one activity. Clones share their counts, and only one activity is shown at a time.
#[derive(Clone)]
pub(crate) struct ProgressReporter {
    counter: ProgressCounter,
    /// The reporting thread ends when it receives a message, or when the last clone is dropped.
    stop: Arc<mpsc::Sender<()>>,
}

#[derive(Clone)]
struct ProgressCounter {
    activity: &'static str,
    /// A plural noun that ends in `s`.
    unit: &'static str,
    /// Holds the counts and estimates the rate, also while it is hidden.
    bar: ProgressBar,
}

impl ProgressReporter {
    /// Starts to report an activity such as `verifying`, which counts a unit such as `records`.
    pub(crate) fn start(activity: &'static str, unit: &'static str, total: Option<u64>) -> Self {
        let has_bar = logging::is_text() && io::stderr().is_terminal() && !is_dumb_terminal();
        let target = match has_bar {
            true => ProgressDrawTarget::term_like_with_hz(Box::new(LogTerminal::default()), 5),
            false => ProgressDrawTarget::hidden(),
        };
        let bar = ProgressBar::with_draw_target(total, target).with_style(style(activity, unit));
        let counter = ProgressCounter { activity, unit, bar };

        let (stop, stopped) = mpsc::channel();
        if has_bar {
            logging::keep_below_the_log(Some(counter.bar.downgrade()));
        }

        let reporter = counter.clone();
        let report = move || {
            let interval = if has_bar { DRAW_INTERVAL } else { LOG_INTERVAL };
            while stopped.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                reporter.bar.tick();
                if !has_bar {
                    tracing::info!("{}", reporter.line());
                }
            }
            reporter.bar.finish_and_clear();
        };
        if let Err(error) = std::thread::Builder::new().name("progress".to_owned()).spawn(report) {
            tracing::warn!("progress cannot be reported: {error}");
        }

        Self { counter, stop: Arc::new(stop) }
    }

    /// Sets the number of completed units.
    pub(crate) fn set_position(&self, count: u64) {
        self.counter.bar.set_position(count);
    }

    /// Sets the count at which the activity is expected to end.
    pub(crate) fn set_total(&self, total: u64) {
        self.counter.bar.set_length(total);
    }

    /// Runs `work`, and meanwhile takes the count and the expected total from `read`. Then finishes.
    pub(crate) async fn follow<T>(
        &self,
        work: impl Future<Output = T>,
        read: impl Fn() -> (u64, Option<u64>),
    ) -> T {
        let update = || {
            let (count, total) = read();
            total.into_iter().for_each(|total| self.set_total(total));
            self.set_position(count);
        };
        let mut ticks = tokio::time::interval(DRAW_INTERVAL);
        tokio::pin!(work);
        let result = loop {
            tokio::select! {
                result = &mut work => break result,
                _ = ticks.tick() => update(),
            }
        };
        update();
        self.finish();
        result
    }

    /// Removes the bar and logs the total.
    pub(crate) fn finish(&self) {
        let ProgressCounter { activity, unit, bar } = &self.counter;
        let (count, elapsed) = (bar.position(), bar.elapsed());
        let _ = self.stop.send(());
        bar.finish_and_clear();
        logging::keep_below_the_log(None);
        tracing::info!("{activity}: {}", total_text(count, unit, elapsed));
        // The result follows on standard output, and must not be printed into the bar.
        logging::finish();
    }
}

impl ProgressCounter {
    fn line(&self) -> String {
        let Self { activity, unit, bar } = self;
        format!("{activity}: {}", status_text(bar.position(), bar.length(), unit, bar.per_sec()))
    }
}

fn is_dumb_terminal() -> bool {
    std::env::var_os("TERM").is_some_and(|name| name == "dumb")
}

fn style(activity: &'static str, unit: &'static str) -> ProgressStyle {
    let status = move |state: &ProgressState, out: &mut dyn std::fmt::Write| {
        let _ = out.write_str(&status_text(state.pos(), state.len(), unit, state.per_sec()));
    };
    // Without a total there is nothing to fill, and the bar stays empty.
    ProgressStyle::with_template(&format!("{activity} [{{wide_bar}}] {{status}}"))
        .unwrap_or_else(|_| ProgressStyle::default_bar())
        .with_key("status", status)
        .progress_chars("=> ")
}

/// Returns the count, the rate and the time left. The time is omitted while it cannot be estimated.
fn status_text(count: u64, total: Option<u64>, unit: &str, rate: f64) -> String {
    let rate = if rate.is_finite() { rate } else { 0.0 };
    let Some(total) = total else { return format!("{count} {unit}, {rate:.0}/s") };
    let total = total.max(count);
    let mut text = format!("{count} of {total} {unit}, {rate:.0}/s");
    if rate >= 0.5 {
        text += &format!(", {} left", duration_text(((total - count) as f64 / rate).ceil() as u64));
    }
    text
}

fn total_text(count: u64, unit: &str, elapsed: Duration) -> String {
    let unit = if count == 1 { unit.strip_suffix('s').unwrap_or(unit) } else { unit };
    let seconds = elapsed.as_secs_f64().max(0.001);
    format!("{count} {unit} in total, {seconds:.1} s, {:.0}/s", count as f64 / seconds)
}

fn duration_text(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        _ => format!("{} h {} min", seconds / 3600, seconds % 3600 / 60),
    }
}

/// Draws through the queue of the log. The bar and the log lines therefore stay in order, and a terminal that
/// does not accept output cannot block the command.
#[derive(Debug, Default)]
struct LogTerminal {
    frame: Mutex<String>,
}

impl LogTerminal {
    fn move_cursor(&self, steps: usize, direction: char) -> io::Result<()> {
        if steps == 0 { Ok(()) } else { self.write_str(&format!("\x1b[{steps}{direction}")) }
    }
}

impl TermLike for LogTerminal {
    fn width(&self) -> u16 {
        Terminal::stderr().width().and_then(|width| u16::try_from(width).ok()).unwrap_or(u16::MAX)
    }

    fn move_cursor_up(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'A')
    }

    fn move_cursor_down(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'B')
    }

    fn move_cursor_right(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'C')
    }

    fn move_cursor_left(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'D')
    }

    fn write_line(&self, text: &str) -> io::Result<()> {
        self.write_str(&format!("{text}\n"))
    }

    fn write_str(&self, text: &str) -> io::Result<()> {
        self.frame.lock().unwrap_or_else(PoisonError::into_inner).push_str(text);
        Ok(())
    }

    fn clear_line(&self) -> io::Result<()> {
        self.write_str("\r\x1b[2K")
    }

    fn flush(&self) -> io::Result<()> {
        logging::draw(&std::mem::take(&mut *self.frame.lock().unwrap_or_else(PoisonError::into_inner)));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_has_count_rate_and_time_left() {
        assert_eq!(status_text(200, Some(1000), "records", 40.0), "200 of 1000 records, 40/s, 20 s left");
        assert_eq!(status_text(0, Some(9000), "records", 1.0), "0 of 9000 records, 1/s, 2 h 30 min left");
        assert_eq!(status_text(5, Some(9), "records", f64::NAN), "5 of 9 records, 0/s");
        assert_eq!(status_text(12, Some(9), "records", 3.0), "12 of 12 records, 3/s, 0 s left");
        assert_eq!(status_text(5, None, "events", 2.0), "5 events, 2/s");
    }

    #[test]
    fn the_total_has_the_average_rate() {
        assert_eq!(total_text(500, "records", Duration::from_secs(2)), "500 records in total, 2.0 s, 250/s");
        assert!(total_text(1, "dead letters", Duration::ZERO).starts_with("1 dead letter in total"));
    }
}
