//! `status --url`: makes the report from the JSON that a running process serves at `/status`.
//!
//! Invariant: the user name, the password and the query of the URL never appear in a message.

use std::time::Duration;

use oncesink::internal::http::client_config;
use ureq::http::Uri;
use ureq::tls::{RootCerts, TlsConfig, TlsProvider};

use super::report::{SinkProblem, StatusReport};
use crate::commands::shared::relay::OutboxBacklog;
use crate::exit::{CliError, Exit};
use crate::overview::snapshot::{ConnectionKind, StatusSnapshot};
use crate::terminal::escaped;

/// The server itself waits up to nine seconds for a snapshot.
const TIMEOUT: Duration = Duration::from_secs(15);
const BODY_MAX: u64 = 256 << 20;

/// The address of `/status`.
pub(super) struct StatusEndpoint {
    uri: Uri,
    /// The address as it appears in messages.
    shown: String,
}

impl StatusEndpoint {
    /// Accepts the address of the page or of its JSON, with or without a scheme.
    pub(super) fn parse(url: &str) -> Result<Self, CliError> {
        let endpoint = || {
            let uri: Uri =
                if url.contains("://") { url.parse() } else { format!("http://{url}").parse() }.ok()?;
            let scheme = uri.scheme_str().filter(|scheme| matches!(*scheme, "http" | "https"))?;
            let authority = uri.authority()?.as_str();
            let host = authority.rsplit('@').next().filter(|host| !host.is_empty())?;
            // A password with an unescaped `/`, `?` or `#` would be mistaken for the host and the port.
            if url.matches('@').count() != authority.matches('@').count() {
                return None;
            }
            let base = uri.path().strip_suffix("/status").unwrap_or(uri.path()).trim_end_matches('/');
            let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
            let uri = format!("{scheme}://{authority}{base}/status{query}").parse().ok()?;
            Some(Self { uri, shown: format!("{scheme}://{host}{base}/status") })
        };
        endpoint().ok_or_else(|| {
            CliError::configuration(
                "--url: expected the address of a status page, such as http://localhost:9719. Special \
                 characters in a password are not supported",
            )
        })
    }

    pub(super) async fn report(&self) -> Result<StatusReport, CliError> {
        let uri = self.uri.clone();
        let snapshot = tokio::task::spawn_blocking(move || fetch(uri)).await;
        let report = snapshot.unwrap_or_else(|error| Err(error.to_string())).and_then(report);
        report.map_err(|cause| CliError::preflight(format!("{}: {}", self.shown, escaped(&cause))))
    }
}

fn fetch(uri: Uri) -> Result<StatusSnapshot, String> {
    const HINT: &str = "Give the address on which `run` or `monitor` listens";
    let tls = TlsConfig::builder().provider(TlsProvider::NativeTls).root_certs(RootCerts::PlatformVerifier);
    let agent =
        client_config(&uri.to_string(), tls.build()).timeout_global(Some(TIMEOUT)).build().new_agent();
    let unanswered = |error: ureq::Error| format!("no answer ({error}). {HINT}");
    let mut response = agent.get(uri).call().map_err(unanswered)?;
    match response.status().as_u16() {
        200 => {}
        503 => return Err("the process has no current data (HTTP 503). Try again".to_owned()),
        401 | 403 => return Err("access is denied. Write the URL as https://USER:PASSWORD@HOST".to_owned()),
        status => return Err(format!("the server answers with HTTP {status}. {HINT}")),
    }
    let body = response.body_mut().with_config().limit(BODY_MAX).read_to_vec().map_err(unanswered)?;
    serde_json::from_slice(&body).map_err(|_| {
        format!("the answer is not a status that oncesink {} can read. {HINT}", env!("CARGO_PKG_VERSION"))
    })
}

/// Fails if the process knows no sink, because it has not been able to read anything yet.
fn report(mut snapshot: StatusSnapshot) -> Result<StatusReport, String> {
    let mut report = StatusReport::new();
    report.at_ms = snapshot.collected_at_ms;
    snapshot.sinks.sort_by(|a, b| a.name.cmp(&b.name));

    for connection in &snapshot.connections {
        let Some(error) = &connection.error else { continue };
        let cause = format!("{} {}: {error}", connection.side.name(), connection.target);
        let affected = Vec::from_iter(
            snapshot
                .sinks
                .iter()
                .filter(|sink| connection.side == ConnectionKind::Kafka || sink.target == connection.target),
        );
        if affected.is_empty() {
            return Err(cause);
        }
        for sink in affected {
            report.obstacles.push(SinkProblem::new(&sink.name, &sink.group, escaped(&cause)));
            if connection.side == ConnectionKind::Database {
                report.unread.push(sink.name.clone());
                report.exit = Exit::Preflight;
            }
        }
    }

    for sink in &snapshot.sinks {
        report.add_sink(sink, &snapshot.problems);
        let problems = snapshot.problems.iter().filter(|problem| problem.sink.as_ref() == Some(&sink.name));
        report.obstacles.extend(problems.filter(|problem| problem.is_obstacle).map(|problem| {
            let reason = format!("{}: {}", problem.title, problem.reason.as_deref().unwrap_or_default());
            SinkProblem::new(&sink.name, &sink.group, escaped(&reason))
        }));
        report.outboxes.extend(sink.outbox.iter().map(|outbox| OutboxBacklog {
            relay: sink.name.clone(),
            outbox: outbox.table.clone(),
            waiting_events: outbox.waiting_events,
            oldest_event_seconds: outbox.oldest_event_seconds.filter(|_| outbox.waiting_events > 0),
            dead_events: outbox.dead_events,
        }));
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::overview::assess::tests::troubled;
    use crate::terminal::Terminal;

    #[test]
    fn the_address_of_the_page_or_of_its_json_is_accepted() {
        for (url, expected) in [
            ("localhost:9719", "http://localhost:9719/status"),
            ("http://localhost:9719/", "http://localhost:9719/status"),
            ("http://[::1]:9719/status", "http://[::1]:9719/status"),
            ("https://ops:secret@proxy/shop/?token=secret", "https://proxy/shop/status"),
        ] {
            assert_eq!(StatusEndpoint::parse(url).unwrap().shown, expected);
        }
        for url in ["", "postgres://ops:secret@db/shop", "http://ops:secret/x@proxy", "http://a b"] {
            let failed = StatusEndpoint::parse(url).err().unwrap();
            assert!(failed.exit == Exit::Configuration && !failed.message.contains("secret"), "{url}");
        }
    }

    #[test]
    fn a_name_from_the_server_cannot_control_the_terminal() {
        let report = report(troubled("a\x1b[2Jb")).unwrap();
        let text = super::super::text::render(&report, Terminal::default());
        assert!(text.contains("t/2 is stopped") && !text.contains('\x1b'), "{text}");
        assert_eq!(report.problem().unwrap(), "1 of 20 partitions not running");
    }
}
