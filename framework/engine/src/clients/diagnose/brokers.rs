//! Explains why the brokers cannot be used, by translating librdkafka's connection errors into a cause and
//! the option to fix.
//!
//! librdkafka retries forever and only logs its errors, so a request simply times out. The last connection
//! error is therefore kept here and examined when a request has failed. That distinguishes a broker that
//! refuses us from one that does not answer. If the error is ambiguous, the broker is probed directly.
//!
//! A message must not contain the value of a property. An ambiguous error must not count as a refusal,
//! because a broker that is starting also closes connections.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;

use super::kerberos::KerberosFailure;
use super::listener_probe;
use crate::clients::diagnose::{self, TlsFiles, TlsOptionNames, TlsProbeResult, TlsVerification};
use crate::clients::kafka::login;
use crate::clients::kafka::refusal::is_login_unanswered;

/// The names of the TLS properties in the `[kafka]` section.
const KEYS: TlsOptionNames = TlsOptionNames {
    address: "brokers",
    ca: "ssl.ca.location",
    certificate: "ssl.certificate.location",
    key: "ssl.key.location",
};

/// How long a connection error stays relevant. librdkafka repeats an ongoing error only every 30 s.
const FRESH: Duration = Duration::from_secs(60);
const RECENT: Duration = Duration::from_secs(1);
/// The time that the other brokers get to answer after one of them has refused a connection.
const OTHERS: Duration = Duration::from_millis(300);

/// The last connection error that librdkafka logged, with its time.
#[derive(Debug, Default)]
pub(crate) struct LastConnectionError(Mutex<Option<(Instant, String)>>);

impl LastConnectionError {
    /// Records an error, unless it is less informative than the previous one. A refusal is often followed by
    /// a bare "disconnected".
    pub(crate) fn note(&self, error_text: &str) {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let telling = |error_text: &str| {
            ConnectionErrorCause::from_error(error_text).map_or(0, ConnectionErrorCause::weight)
        };
        let keep =
            last.as_ref().is_some_and(|(at, old)| at.elapsed() < FRESH && telling(old) > telling(error_text));
        if !keep {
            *last = Some((Instant::now(), error_text.to_owned()));
        }
    }

    /// Forgets the error, because a broker has answered since.
    pub(crate) fn forget(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Returns the last error, unless it is too old.
    pub(crate) fn get(&self) -> Option<String> {
        let last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.as_ref().filter(|(at, _)| at.elapsed() < FRESH).map(|(_, error_text)| error_text.clone())
    }

    /// Returns whether a request that was sent at this time is not worth waiting for, because the brokers
    /// refuse the connection.
    pub(crate) fn is_hopeless(&self, asked: Instant) -> bool {
        let last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.as_ref().is_some_and(|(at, error_text)| {
            // librdkafka logs an error only once in 30 s, so one from just before the request counts too.
            *at + RECENT >= asked
                && at.elapsed() >= OTHERS
                && ConnectionErrorCause::from_error(error_text).is_some()
        })
    }
}

/// The likely cause of a connection error that librdkafka logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionErrorCause {
    ServerCertificate,
    ClientCertificate,
    Password,
    Kerberos,
    Mechanism,
    /// The listener does not use SASL.
    NoSasl,
    /// The connection was closed. A listener with another protocol does that, but so does a broker that is
    /// shutting down.
    Closed,
}

impl ConnectionErrorCause {
    pub(crate) fn from_error(error_text: &str) -> Option<Self> {
        let mentions = |part: &str| error_text.contains(part);
        Some(if is_login_unanswered(error_text) {
            return None;
        } else if KerberosFailure::parse(error_text).is_some() {
            Self::Kerberos
        } else if mentions("certificate verify failed") || mentions("Failed to verify broker certificate") {
            Self::ServerCertificate
        } else if diagnose::refuses_a_certificate(error_text)
            || mentions("client SSL authentication might be required")
        {
            Self::ClientCertificate
        } else if mentions("Unsupported SASL mechanism") {
            Self::Mechanism
        } else if mentions("current SASL state") {
            Self::NoSasl
        } else if mentions("SASL authentication error") || mentions("Authentication failed") {
            Self::Password
        } else if mentions("Disconnected") {
            Self::Closed
        } else {
            return None;
        })
    }

    /// Returns the priority of this cause. A certain cause outranks an ambiguous one.
    fn weight(self) -> u8 {
        if self == Self::Closed { 1 } else { 2 }
    }
}

/// Removes the thread name and the variable timing details from a librdkafka error.
pub(crate) fn plain(error_text: &str) -> &str {
    let error_text = error_text.split(" (after ").next().unwrap_or_default();
    match error_text.split_once("]: ") {
        Some((thread, rest)) if thread.starts_with("[thrd:") => rest,
        _ => error_text,
    }
}

/// Returns a connection error in its clearest form, without contacting a broker.
pub(crate) fn describe(error_text: &str) -> String {
    KerberosFailure::parse(error_text)
        .map_or_else(|| plain(error_text).to_owned(), |failure| failure.to_string())
}

/// Returns a message with the address of a broker that refuses us, the cause and the option to fix. Returns
/// `None` if no broker is known to refuse. This can block for a few seconds.
pub(crate) fn refusal(error_text: Option<&str>, config: &ClientConfig) -> Option<String> {
    let error_text = error_text.map(plain).unwrap_or_default();
    let with_address = |host: &str, port: u16, what: String| format!("{host}:{port}: {what}");
    let (Some(hint), Some((host, port))) = (ConnectionErrorCause::from_error(error_text), place(error_text))
    else {
        // librdkafka logs nothing when a listener that requires a login closes the connection of a client
        // without one.
        let brokers = config.get("bootstrap.servers").unwrap_or_default().split(',');
        let mut brokers = brokers.filter_map(|broker| address(broker.trim()));
        return brokers
            .find_map(|(host, port)| Some(with_address(host, port, listener(host, port, config)?)));
    };

    let what = match hint {
        ConnectionErrorCause::ServerCertificate | ConnectionErrorCause::ClientCertificate => {
            certificates(hint, host, port, config)?
        }
        ConnectionErrorCause::Password if config.get(login::METHOD).is_some() => {
            refused_token(error_text, config)
        }
        ConnectionErrorCause::Password => {
            "the broker rejects the user name or the password. Check sasl.username and sasl.password"
                .to_owned()
        }
        ConnectionErrorCause::Kerberos => {
            KerberosFailure::parse(error_text).filter(|failure| failure.is_refusal)?.to_string()
        }
        ConnectionErrorCause::Mechanism => {
            let offered = error_text.rsplit("supported mechanisms: ").next().unwrap_or_default();
            format!(
                "the broker supports only these SASL mechanisms: {offered}. Set sasl.mechanism to one of \
                 them"
            )
        }
        ConnectionErrorCause::NoSasl => {
            "this listener does not use SASL authentication. Set security.protocol to a value without SASL, \
             or use another listener in brokers"
                .to_owned()
        }
        ConnectionErrorCause::Closed => listener(host, port, config)?,
    };
    Some(with_address(host, port, what))
}

fn refused_token(error_text: &str, config: &ClientConfig) -> String {
    let broker_message = error_text
        .split_once("SASL authentication error: ")
        .map_or(error_text, |(_, broker_message)| broker_message);
    let fix = match config.get(login::METHOD) {
        Some(login::MSK) => "the region, and whether the IAM policy allows kafka-cluster:Connect",
        _ => "the issuer, audience, scope and sasl.oauthbearer.extensions that it expects",
    };
    format!("the broker refuses the token ({broker_message}). Check {fix}")
}

/// Probes a listener, and returns a message if its protocol differs from the configured one. Returns `None`
/// if it matches or cannot be reached.
fn listener(host: &str, port: u16, config: &ClientConfig) -> Option<String> {
    let protocol = config.get("security.protocol").unwrap_or("plaintext").to_ascii_lowercase();
    let (with_tls, with_sasl) = (protocol.ends_with("ssl"), protocol.starts_with("sasl"));
    if with_tls && listener_probe::answers_plaintext(host, port) {
        let right = if with_sasl { "SASL_PLAINTEXT" } else { "PLAINTEXT" };
        return Some(format!(
            "this listener does not use TLS. Use another listener in brokers, or set security.protocol = \
             {right:?}"
        ));
    }
    if !with_tls && listener_probe::answers_tls(host, port) {
        let right = if with_sasl { "SASL_SSL" } else { "SSL" };
        return Some(format!(
            "this listener requires TLS. Set security.protocol = {right:?}, or use another listener in \
             brokers"
        ));
    }
    let offered = if with_sasl { None } else { listener_probe::mechanisms(host, port, with_tls) }?;
    let right = if with_tls { "SASL_SSL" } else { "SASL_PLAINTEXT" };
    if offered == login::GSSAPI {
        return Some(format!(
            "this listener requires Kerberos. Set security.protocol = {right:?} and sasl.mechanism = {offered:?}"
        ));
    }
    Some(format!(
        "this listener requires a user name and a password. Set security.protocol = {right:?}, \
         sasl.mechanism ({offered}), sasl.username and sasl.password"
    ))
}

/// Checks the certificate files in `[kafka]` before a client is created with them.
pub(crate) fn flaw_of_files(config: &ClientConfig) -> Option<String> {
    let protocol = config.get("security.protocol").unwrap_or_default().to_ascii_lowercase();
    protocol.contains("ssl").then(|| files(config).flaw(&KEYS)).flatten()
}

fn files(config: &ClientConfig) -> TlsFiles {
    let path = |key| config.get(key).filter(|path| !path.is_empty()).map(PathBuf::from);
    let ca = path(KEYS.ca).filter(|ca| ca.as_os_str() != "probe");
    match (path(KEYS.certificate), path(KEYS.key)) {
        // The certificate or the key may be given in another form than a file, so neither is checked.
        (Some(certificate), Some(key)) => TlsFiles { ca, certificate: Some(certificate), key: Some(key) },
        _ => TlsFiles { ca, ..TlsFiles::default() },
    }
}

fn certificates(hint: ConnectionErrorCause, host: &str, port: u16, config: &ClientConfig) -> Option<String> {
    let files = files(config);
    let by_name = config.get("ssl.endpoint.identification.algorithm") != Some("none");
    let verify = if by_name { TlsVerification::AuthorityAndName } else { TlsVerification::Authority };
    let probe_result = match diagnose::reach(host, port) {
        Ok(stream) => diagnose::probe_tls(stream, host, &files, verify),
        Err(_) => TlsProbeResult::NoAnswer,
    };
    diagnose::explain_probe(&probe_result, host, &files, &KEYS).or_else(|| match hint {
        ConnectionErrorCause::ServerCertificate => {
            Some(format!("its certificate cannot be verified. Check {}", KEYS.ca))
        }
        _ => diagnose::explain_probe(&TlsProbeResult::Refused, host, &files, &KEYS),
    })
}

/// Extracts the host and port from an error such as `sasl_ssl://broker:9093/bootstrap: ...`. There is no
/// scheme if neither TLS nor SASL is used.
pub(crate) fn place(error_text: &str) -> Option<(&str, u16)> {
    let rest = error_text.split_once("://").map_or(error_text, |(_, rest)| rest).split('/').next()?;
    // A coordinator's name precedes its address, as in "GroupCoordinator: broker:9093".
    address(rest.rsplit(' ').next()?)
}

fn address(text: &str) -> Option<(&str, u16)> {
    let (host, port) = text.rsplit_once(':').unwrap_or((text, "9092"));
    Some((host.trim_start_matches('[').trim_end_matches(']'), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::kafka::ErrorCode;
    use crate::clients::kafka::refusal::is_of_login;

    const UNTRUSTED: &str = "[thrd:sasl_ssl://b:9093/bootstrap]: sasl_ssl://b:9093/bootstrap: SSL handshake failed: error:0A000086:SSL routines::certificate verify failed: ... (after 3ms in state SSL_HANDSHAKE)";
    const CLOSED: &str = "sasl_ssl://b:9093/bootstrap: Disconnected: SSL connection closed by peer (after 0ms in state SSL_HANDSHAKE)";

    #[test]
    fn cause_is_parsed_from_the_error_text() {
        let cases = [
            (UNTRUSTED, Some(ConnectionErrorCause::ServerCertificate)),
            (
                "ssl://b:1/1: Receive failed: error:0A000412:SSL routines::sslv3 alert bad certificate: SSL alert number 42",
                Some(ConnectionErrorCause::ClientCertificate),
            ),
            (
                "sasl_ssl://b:1/1: SASL PLAIN mechanism handshake failed: Broker: Unsupported SASL mechanism: broker's supported mechanisms: SCRAM-SHA-512",
                Some(ConnectionErrorCause::Mechanism),
            ),
            (
                "sasl_ssl://b:1/1: SASL authentication error: Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-512",
                Some(ConnectionErrorCause::Password),
            ),
            (
                "sasl_ssl://b:1/1: SSL handshake failed: Disconnected: connecting to a PLAINTEXT broker listener?",
                Some(ConnectionErrorCause::Closed),
            ),
            (CLOSED, Some(ConnectionErrorCause::Closed)),
            ("b:1/1: Connect to ipv4#127.0.0.1:1 failed: Connection refused", None),
        ];
        for (error_text, hint) in cases {
            assert_eq!(ConnectionErrorCause::from_error(error_text), hint, "{error_text}");
        }
        assert_eq!(place(plain(UNTRUSTED)), Some(("b", 9093)));
        assert_eq!(place("localhost:26548/bootstrap: Disconnected"), Some(("localhost", 26548)));
        assert_eq!(place("ssl://[::1]:9/2: Disconnected"), Some(("::1", 9)));
        assert_eq!(address("broker"), Some(("broker", 9092)));
        assert!(!plain(UNTRUSTED).contains("after") && !plain(UNTRUSTED).contains("thrd"));
    }

    #[test]
    fn unanswered_login_is_not_a_refusal() {
        for failed in [
            "SASL OAUTHBEARER mechanism handshake failed: Local: Broker transport failure: broker's supported mechanisms: (n/a) (after 0ms in state DOWN)",
            "SASL PLAIN mechanism handshake failed: Local: Timed out: broker's supported mechanisms: (n/a)",
            "SASL authentication error: SaslAuthenticateRequest failed: Local: Broker transport failure",
            "SASL authentication error: SaslAuthenticateRequest failed: Local: Timed out in queue",
        ] {
            let error_text = format!("sasl_ssl://b:1/1: {failed}");
            assert!(!is_of_login(ErrorCode::Authentication, &error_text), "{error_text}");
            assert_eq!(refusal(Some(&error_text), &ClientConfig::new()), None, "{error_text}");
        }
        let refused = "sasl_ssl://b:1/1: SASL authentication error: Authentication failed: Invalid username";
        assert!(is_of_login(ErrorCode::Authentication, refused));
        assert!(is_of_login(ErrorCode::SSL, UNTRUSTED));
        assert!(!is_of_login(ErrorCode::BrokerTransportFailure, CLOSED));
    }

    #[test]
    fn plain_disconnect_does_not_replace_an_earlier_error() {
        let error_text = LastConnectionError::default();
        assert_eq!(error_text.get(), None);
        error_text.note(CLOSED);
        assert_eq!(error_text.get().as_deref(), Some(CLOSED));
        error_text.note(UNTRUSTED);
        error_text.note(CLOSED);
        assert_eq!(error_text.get().as_deref(), Some(UNTRUSTED));
        error_text.forget();
        assert_eq!(error_text.get(), None);
    }

    #[test]
    fn definite_refusal_needs_no_probe() {
        let config = ClientConfig::new();
        let refused = "sasl_ssl://b:1/1: SASL authentication error: Authentication failed";
        let message = refusal(Some(refused), &config).expect("a refusal");
        assert!(message.starts_with("b:1: ") && message.contains("sasl.password"), "{message}");
        // The address cannot be probed, so there is no proof of a refusal.
        let doubtful = "sasl_ssl://127.0.0.1:1/1: SSL handshake failed: Disconnected: connecting to a PLAINTEXT broker listener?";
        assert_eq!(refusal(Some(doubtful), &config), None);
        assert_eq!(refusal(None, &config), None);
    }
}
