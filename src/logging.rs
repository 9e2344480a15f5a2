//! Logs on standard error: for people on a terminal, one JSON object a line otherwise, and under `run --json`.
//!
//! Invariant: a log that cannot be written, or that nobody reads, ends nothing and stops nothing. Must not: let another crate's debug lines in, which may hold
//! parameters of statements.

mod outlet;

use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use self::outlet::Outlet;
use crate::exit::Failed;

/// Set first; without it the custom of other Rust programs.
const VARIABLES: [&str; 2] = ["ONCESINK_LOG", "RUST_LOG"];

/// What others say only when something is wrong; a directive for the same target that comes later wins. What a procedure or a trigger raises
/// may quote a record, and is in the server's log.
const OTHERS: &str = "librdkafka=warn,rdkafka=warn,sqlx=warn,sqlx::postgres::notice=off,hyper=warn,hyper_util=warn,axum=warn,ureq=warn,ureq_proto=warn";

/// What this process says on standard error.
static OUTLET: Outlet = Outlet::new();

/// How long the end of the process waits for its last lines to be read.
const LAST: Duration = Duration::from_secs(1);

/// Begins to log, in JSON whoever looks on when `json` is set. A second call, in one process, changes nothing.
pub(crate) fn start(json: bool) -> Result<(), Failed> {
    let (name, directives) = VARIABLES
        .into_iter()
        .find_map(|name| Some((name, std::env::var(name).ok().filter(|text| !text.is_empty())?)))
        .unwrap_or((VARIABLES[0], "info".to_owned()));
    let filter = filter(&directives).map_err(|error| Failed::configuration(format!("{name}: {error}")))?;
    let for_people = io::stderr().is_terminal() && !json;
    OUTLET
        .open(if for_people { missing_for_people } else { missing })
        .map_err(|error| Failed::preflight(format!("cannot start logging: {error}")))?;
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(|| Pen)
        // It would be told on standard error, by a macro that panics where this fails.
        .log_internal_errors(false);
    let started = if for_people {
        builder.event_format(ForPeople).try_init()
    } else {
        builder.json().flatten_event(true).with_current_span(false).with_span_list(false).try_init()
    };
    // Whoever embeds the command may log already; theirs stays.
    drop(started);
    Ok(())
}

/// A line for people beside the log, whether that was started or not.
pub(crate) fn say(line: &str) {
    OUTLET.push(format!("{line}\n").as_bytes());
}

/// Writes the last lines when it is dropped, if somebody reads them.
pub(crate) struct LastLines;

impl Drop for LastLines {
    fn drop(&mut self) {
        finish();
    }
}

/// Waits for the last lines to be written, but not for long.
pub(crate) fn finish() {
    OUTLET.finish(LAST);
}

/// Hands lines to the outlet.
struct Pen;

impl Write for Pen {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        OUTLET.push(text);
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn missing_for_people(lines: u64) -> Vec<u8> {
    format!("WARN {}\n", missing_words(lines)).into_bytes()
}

/// As the other lines of a log for machines.
fn missing(lines: u64) -> Vec<u8> {
    let mut timestamp = String::new();
    // Writing into a string does not fail.
    let _ = SystemTime.format_time(&mut Writer::new(&mut timestamp));
    let line = serde_json::json!({
        "timestamp": timestamp,
        "level": "WARN",
        "message": missing_words(lines),
        "target": module_path!(),
    });
    format!("{line}\n").into_bytes()
}

fn missing_words(lines: u64) -> String {
    format!(
        "{lines} lines of this log are missing here: standard error could not be written or was not \
         being read"
    )
}

fn filter(directives: &str) -> Result<EnvFilter, String> {
    EnvFilter::builder().parse(format!("{OTHERS},{directives}")).map_err(|error| error.to_string())
}

/// The message as it is; the level only where somebody should look, or asked for more.
struct ForPeople;

impl<S, N> FormatEvent<S, N> for ForPeople
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let level = *event.metadata().level();
        if level != Level::INFO {
            let (before, after) = match (writer.has_ansi_escapes(), level) {
                (true, Level::ERROR) => ("\x1b[31m", "\x1b[0m"),
                (true, Level::WARN) => ("\x1b[33m", "\x1b[0m"),
                _ => ("", ""),
            };
            write!(writer, "{before}{level}{after} ")?;
        }
        context.field_format().format_fields(writer.by_ref(), event)?;
        writeln!(writer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_is_told_in_the_form_of_the_log() {
        let line: serde_json::Value = serde_json::from_slice(&missing(7)).unwrap();
        assert!(line["message"].as_str().unwrap().starts_with("7 lines of this log are missing"), "{line}");
        assert!(line["timestamp"].as_str().unwrap().ends_with('Z'), "{line}");
        assert!(missing_for_people(7).starts_with(b"WARN 7 lines"));
    }

    #[test]
    fn a_wrong_filter_is_named() {
        assert!(filter("debug").is_ok());
        assert!(filter("oncesink=trace,sqlx=debug").is_ok());
        assert!(filter("oncesink=loud").is_err());
    }
}
