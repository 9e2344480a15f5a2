//! Probes a Kafka listener without librdkafka, to find out whether it uses TLS and SASL.
//!
//! A probe must not send any secret. Its result is used only for error messages.

use crate::clients::diagnose;

const API_VERSIONS: i16 = 18;
const SASL_HANDSHAKE: i16 = 17;
/// The correlation id of our requests. Only a Kafka broker repeats it in its response.
const CORRELATION_ID: i32 = 0x6f6e_6365;
/// The error code `UNSUPPORTED_SASL_MECHANISM`, which comes with the list of supported mechanisms.
const UNSUPPORTED: i16 = 33;

/// Returns whether a broker answers without TLS.
pub(crate) fn answers_plaintext(host: &str, port: u16) -> bool {
    let Ok(mut stream) = diagnose::reach(host, port) else { return false };
    diagnose::ask(&mut stream, &request(API_VERSIONS, &[])).is_some_and(|answer| body(&answer).is_some())
}

/// Returns whether a listener completes a TLS handshake, or rejects it in a way that only a TLS server does.
pub(crate) fn answers_tls(host: &str, port: u16) -> bool {
    let Ok(stream) = diagnose::reach(host, port) else { return false };
    let probe_result =
        diagnose::probe_tls(stream, host, &diagnose::TlsFiles::default(), diagnose::TlsVerification::Nothing);
    matches!(probe_result, diagnose::TlsProbeResult::Accepted | diagnose::TlsProbeResult::Refused)
}

/// Returns the SASL mechanisms that a listener supports, or `None` if it has no SASL or does not answer.
pub(crate) fn mechanisms(host: &str, port: u16, with_tls: bool) -> Option<String> {
    // Asking for a mechanism that does not exist returns the supported ones without starting a login.
    let name = b"NONE-OF-YOURS";
    let mut asked = (name.len() as i16).to_be_bytes().to_vec();
    asked.extend(name);
    let request = request(SASL_HANDSHAKE, &asked);
    let mut stream = diagnose::reach(host, port).ok()?;
    let answer = if with_tls {
        diagnose::ask_unverified(stream, host, &request)?
    } else {
        diagnose::ask(&mut stream, &request)?
    };
    listed(body(&answer)?)
}

/// Builds a framed Kafka request of version 0 without a client id.
fn request(key: i16, body: &[u8]) -> Vec<u8> {
    let mut request = Vec::new();
    request.extend(key.to_be_bytes());
    request.extend(0_i16.to_be_bytes());
    request.extend(CORRELATION_ID.to_be_bytes());
    request.extend((-1_i16).to_be_bytes());
    request.extend(body);
    let mut framed = (request.len() as i32).to_be_bytes().to_vec();
    framed.extend(request);
    framed
}

/// Returns the body of a response, after its length and correlation id.
pub(crate) fn body(answer: &[u8]) -> Option<&[u8]> {
    let rest = answer.get(4..)?;
    rest.strip_prefix(&CORRELATION_ID.to_be_bytes())
}

pub(crate) fn listed(body: &[u8]) -> Option<String> {
    let (code, mut rest) = body.split_first_chunk::<2>()?;
    if i16::from_be_bytes(*code) != UNSUPPORTED {
        return None;
    }
    let (count, after) = rest.split_first_chunk::<4>()?;
    rest = after;
    let mut names = Vec::new();
    for _ in 0..i32::from_be_bytes(*count).clamp(0, 16) {
        let (length, after) = rest.split_first_chunk::<2>()?;
        let (name, after) = after.split_at_checked(usize::try_from(i16::from_be_bytes(*length)).ok()?)?;
        names.push(String::from_utf8_lossy(name).into_owned());
        rest = after;
    }
    Some(names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sasl_mechanisms_are_parsed_only_from_a_valid_response() {
        let mut answer = vec![0, 0, 0, 0];
        answer.extend(CORRELATION_ID.to_be_bytes());
        answer.extend([0, 33, 0, 0, 0, 2, 0, 5]);
        answer.extend(b"PLAIN");
        answer.extend([0, 2]);
        answer.extend(b"X1");
        assert_eq!(body(&answer).and_then(listed).as_deref(), Some("PLAIN, X1"));
        answer.pop();
        assert_eq!(body(&answer).and_then(listed), None, "cut off");
        assert_eq!(body(b"HTTP/1.1 400 Bad Request"), None);
        assert_eq!(listed(&[0, 34, 0, 0, 0, 0]), None, "a listener without SASL");
    }
}
