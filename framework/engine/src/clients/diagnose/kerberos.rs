//! Explains a failed Kerberos login, from the texts of Cyrus SASL, MIT Kerberos and the broker.
//!
//! librdkafka reports an unreachable KDC with the same error code as a wrong keytab. Only the causes that are
//! known not to pass count as a refusal, so that an outage never ends a sink.

use std::fmt;

/// A hint for a request that has timed out without any error. Kerberos waits longer than our requests do.
pub(crate) const SILENT_KDC: &str = "Also check that the Kerberos KDC answers";

const MISSING_MODULE: &str = "Install libsasl2-modules-gssapi-mit (on RHEL, cyrus-sasl-gssapi), and restart";
const REJECTED_TICKET: &str = "Check that sasl.kerberos.service.name is the first part of the broker's \
     principal. The broker's log has the reason";
const NO_CREDENTIALS: &str = "Set KRB5_CLIENT_KTNAME to a keytab that this user can read";
const WRONG_KEYTAB: &str =
    "Check that the keytab in KRB5_CLIENT_KTNAME has the current key of its first principal";
const WRONG_SERVICE: &str =
    "Check that sasl.kerberos.service.name and the broker's host name form the broker's principal";
const NO_KDC: &str = "Check that the KDC is running, and its address in krb5.conf";
const EXPIRED: &str = "Renew the ticket cache. With a keytab in KRB5_CLIENT_KTNAME, that happens once the KDC \
     answers, unless the keytab has an outdated key";
const UNKNOWN: &str = "Check krb5.conf and the keytab. With a keytab on a read-only file system, set \
     KRB5CCNAME=MEMORY:oncesink. KRB5_TRACE=/dev/stderr shows each step";

/// The beginnings of MIT's messages for causes that do not pass, each with its advice.
const REFUSALS: [(&str, &str); 6] = [
    ("No Kerberos credentials available", NO_CREDENTIALS),
    ("Preauthentication failed", WRONG_KEYTAB),
    ("Decrypt integrity check failed", WRONG_KEYTAB),
    ("Keytab contains no suitable keys", WRONG_KEYTAB),
    ("Client '", WRONG_KEYTAB),
    ("Server ", WRONG_SERVICE),
];

/// The same for causes that may pass. A KDC may be listed only in DNS, which has outages too.
const OUTAGES: [(&str, &str); 3] =
    [("Cannot contact any KDC", NO_KDC), ("Cannot find KDC", NO_KDC), ("Ticket expired", EXPIRED)];

/// A failed Kerberos login. It is displayed as its cause, followed by advice.
#[derive(Debug)]
pub(crate) struct KerberosFailure<'t> {
    cause: &'t str,
    advice: &'static str,
    /// Whether it is certain that waiting does not help.
    pub(crate) is_refusal: bool,
}

impl<'t> KerberosFailure<'t> {
    /// Finds the failure in a connection error of librdkafka.
    pub(crate) fn parse(error_text: &'t str) -> Option<Self> {
        let refusal = |cause, advice| Self { cause, advice, is_refusal: true };
        if error_text.contains("No worthy mechs found") {
            return Some(refusal("Cyrus SASL lacks its GSSAPI module", MISSING_MODULE));
        }
        if error_text.contains("with SASL mechanism GSSAPI") {
            return Some(refusal("the broker rejects the ticket", REJECTED_TICKET));
        }

        // The cause is in parentheses, after a general text of GSSAPI. "Success" means that there is no other.
        let (_, text) = super::brokers::plain(error_text).split_once("GSSAPI Error: ")?;
        let cause = match text.split_once(" (") {
            Some((general, "Success)")) => general,
            Some((_, rest)) => rest.strip_suffix(')').unwrap_or(text),
            None => text,
        };

        let has_cause = |(beginning, _): &(&str, &str)| cause.starts_with(beginning);
        if let Some((_, advice)) = REFUSALS.into_iter().find(has_cause) {
            return Some(refusal(cause, advice));
        }
        let advice = OUTAGES.into_iter().find(has_cause).map_or(UNKNOWN, |(_, advice)| advice);
        Some(Self { cause, advice, is_refusal: false })
    }
}

impl fmt::Display for KerberosFailure<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the Kerberos login failed: {}. {}", self.cause, self.advice)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_cause_that_cannot_pass_is_a_refusal() {
        for (cause, advice, is_refusal) in [
            ("No Kerberos credentials available (default cache: MEMORY:a)", NO_CREDENTIALS, true),
            ("Client 'a@B' not found in Kerberos database", WRONG_KEYTAB, true),
            ("Server a/b@B not found in Kerberos database", WRONG_SERVICE, true),
            ("Cannot contact any KDC for realm 'B'", NO_KDC, false),
            ("Ticket expired", EXPIRED, false),
            ("Clock skew too great", UNKNOWN, false),
        ] {
            let error_text = format!(
                "sasl_ssl://b:1/1: Failed to initialize SASL authentication: SASL handshake failed (start (-1)): \
                 SASL(-1): generic failure: GSSAPI Error: Unspecified GSS failure ({cause}) (after 4ms in state AUTH_REQ)"
            );

            let failure = KerberosFailure::parse(&error_text).expect(cause);
            assert_eq!((failure.cause, failure.advice, failure.is_refusal), (cause, advice, is_refusal));
        }
    }

    #[test]
    fn success_is_never_the_cause_of_a_failure() {
        let error_text = "sasl_ssl://b:1/1: SASL(-1): generic failure: GSSAPI Error: The referenced credential has \
                          expired (Success) (after 4ms in state AUTH_REQ)";

        let failure = KerberosFailure::parse(error_text).expect("a failure");
        assert_eq!((failure.cause, failure.is_refusal), ("The referenced credential has expired", false));
    }
}
