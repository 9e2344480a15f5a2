//! Logging to standard error. The log is text on a terminal. Elsewhere, and with `run --json`, it has one
//! JSON object per line.
//!
//! Invariant: a log that cannot be written or is not being read never stops or blocks the process. The debug
//! messages of other crates must stay out of the log, because they can contain statement parameters.

mod queue;

use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use indicatif::WeakProgressBar;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use self::queue::LogQueue;
use crate::exit::CliError;
use crate::output::timestamp;
use crate::terminal::{Colour, Terminal, escaped};

/// The environment variables that set the log filter, in order of precedence.
const FILTER_VARIABLES: [&str; 2] = ["ONCESINK_LOG", "RUST_LOG"];

/// Filter directives that limit other crates to warnings. A later directive for the same target overrides
/// them. Postgres notices are turned off, because a procedure or a trigger can quote a record in one. They
/// remain available in the server's log. The driver's warning about a malformed line of `.pgpass` is off too,
/// because it quotes the password.
const DEPENDENCY_FILTER: &str = "librdkafka=warn,rdkafka=warn,sqlx=warn,sqlx::postgres::notice=off,sqlx_postgres::options::pgpass[{line}]=off,hyper=warn,hyper_util=warn,axum=warn,ureq=warn,ureq_proto=warn";

/// Fields that repeat a part of the message, so that programs need not parse it. The text log omits them.
const JSON_ONLY_FIELDS: [&str; 3] = ["topic", "partition", "offset"];

/// The queue for everything that this process writes to standard error.
static QUEUE: LogQueue = LogQueue::new();

/// Whether the log is written as text rather than as JSON.
static IS_TEXT: AtomicBool = AtomicBool::new(false);

/// The progress bar that is redrawn below each new line.
static BAR: Mutex<Option<WeakProgressBar>> = Mutex::new(None);

/// How long the process waits at exit for its last log lines to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Starts logging. If `json` is set, the log is JSON even on a terminal. A second call in the same process
/// has no effect.
pub(crate) fn start(json: bool) -> Result<(), CliError> {
    let (name, directives) = FILTER_VARIABLES
        .into_iter()
        .find_map(|name| Some((name, std::env::var(name).ok().filter(|text| !text.is_empty())?)))
        .unwrap_or((FILTER_VARIABLES[0], "info".to_owned()));
    let filter = filter(&directives).map_err(|error| CliError::configuration(format!("{name}: {error}")))?;

    let as_text = io::stderr().is_terminal() && !json;
    IS_TEXT.store(as_text, Ordering::Relaxed);
    QUEUE
        .open(if as_text { text_gap_warning } else { json_gap_warning })
        .map_err(|error| CliError::preflight(format!("cannot start logging: {error}")))?;

    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(|| LogWriter)
        // tracing-subscriber would report its own errors with `eprintln!`, which panics if the write fails.
        .log_internal_errors(false);
    let started = if as_text {
        builder.event_format(TextLogFormat(Terminal::stderr())).try_init()
    } else {
        builder.json().flatten_event(true).with_current_span(false).with_span_list(false).try_init()
    };
    // A program that embeds the command may have installed its own subscriber, which then stays in place.
    drop(started);
    Ok(())
}

/// Writes a plain line to standard error, in order with the log. This works even if logging was not started.
pub(crate) fn print_line(line: &str) {
    push_line(format!("{line}\n").as_bytes());
}

/// Returns whether the log is written as text rather than as JSON.
pub(crate) fn is_text() -> bool {
    IS_TEXT.load(Ordering::Relaxed)
}

/// Sets the progress bar that stays below the lines of the log.
pub(crate) fn keep_below_the_log(bar: Option<WeakProgressBar>) {
    *BAR.lock().unwrap_or_else(PoisonError::into_inner) = bar;
}

/// Writes a frame of the progress bar, in order with the lines of the log.
pub(crate) fn draw(frame: &str) {
    QUEUE.push(frame.as_bytes());
}

fn push_line(line: &[u8]) {
    let bar = BAR.lock().unwrap_or_else(PoisonError::into_inner).as_ref().and_then(WeakProgressBar::upgrade);
    match bar {
        Some(bar) => bar.suspend(|| QUEUE.push(line)),
        None => QUEUE.push(line),
    }
}

/// A guard that flushes the log when it is dropped.
pub(crate) struct LogFlushGuard;

impl Drop for LogFlushGuard {
    fn drop(&mut self) {
        finish();
    }
}

/// Waits up to one second for the queued lines to be written.
pub(crate) fn finish() {
    QUEUE.finish(FLUSH_TIMEOUT);
}

/// The writer for tracing-subscriber. It puts each log line into the queue.
struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        push_line(text);
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn text_gap_warning(lines: u64) -> Vec<u8> {
    format!("{} WARN {}\n", now(), gap_message(lines)).into_bytes()
}

/// Formats the warning about missing log lines as a line of the JSON log.
fn json_gap_warning(lines: u64) -> Vec<u8> {
    let mut timestamp = String::new();
    // Writing to a string cannot fail.
    let _ = SystemTime.format_time(&mut Writer::new(&mut timestamp));
    let line = serde_json::json!({
        "timestamp": timestamp,
        "level": "WARN",
        "message": gap_message(lines),
        "target": module_path!(),
    });
    format!("{line}\n").into_bytes()
}

fn gap_message(lines: u64) -> String {
    format!(
        "{lines} lines of this log are missing here: standard error could not be written or was not \
         being read"
    )
}

fn filter(directives: &str) -> Result<EnvFilter, String> {
    EnvFilter::builder().parse(format!("{DEPENDENCY_FILTER},{directives}")).map_err(|error| error.to_string())
}

/// The text log: the time in UTC, the level unless it is INFO, and the message.
struct TextLogFormat(Terminal);

impl<S, N> FormatEvent<S, N> for TextLogFormat
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        _: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let level = match *event.metadata().level() {
            Level::INFO => String::new(),
            Level::ERROR => self.0.paint(Colour::Red, "ERROR") + " ",
            Level::WARN => self.0.paint(Colour::Yellow, "WARN") + " ",
            level => format!("{level} "),
        };
        let mut parts = Vec::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| match field.name() {
            "message" => parts.insert(0, format!("{value:?}")),
            name if JSON_ONLY_FIELDS.contains(&name) => {}
            name => parts.push(format!("{name}={value:?}")),
        });
        let lines: Vec<String> = parts.join(" ").lines().map(escaped).collect();
        writeln!(writer, "{} {level}{}", now(), lines.join("\n"))
    }
}

fn now() -> String {
    let elapsed = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    timestamp(i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_lines_are_reported_in_the_configured_log_format() {
        let line: serde_json::Value = serde_json::from_slice(&json_gap_warning(7)).unwrap();
        assert!(line["message"].as_str().unwrap().starts_with("7 lines of this log are missing"), "{line}");
        assert!(line["timestamp"].as_str().unwrap().ends_with('Z'), "{line}");
        assert!(String::from_utf8(text_gap_warning(7)).unwrap().contains("Z WARN 7 lines"));
    }

    #[test]
    fn invalid_log_filter_is_rejected() {
        assert!(filter("debug").is_ok());
        assert!(filter("oncesink=trace,sqlx=debug").is_ok());
        assert!(filter("oncesink=loud").is_err());
    }
}
