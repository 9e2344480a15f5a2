//! Checks the options of a Kerberos login.
//!
//! Invariant: librdkafka never runs `kinit`, which it would start through a shell. The system's Kerberos
//! library obtains and renews the tickets, with the keytab that the environment names.

use super::method::{LoginOptionError, OptionLookup, mechanism_key, mistake, uses_sasl};
use crate::clients::kafka::check_property;

/// The name of the SASL mechanism.
pub(crate) const GSSAPI: &str = "GSSAPI";

/// The interval at which librdkafka runs `kinit`, and the value that turns the command off.
pub(super) const KINIT_INTERVAL: &str = "sasl.kerberos.min.time.before.relogin";
pub(super) const NEVER: &str = "0";

/// The other properties that only feed that command.
const KINIT_PROPERTIES: [&str; 3] =
    ["sasl.kerberos.keytab", "sasl.kerberos.principal", "sasl.kerberos.kinit.cmd"];

const UNSUPPORTED: &str = "Kerberos (GSSAPI) needs Cyrus SASL, which this build lacks. Install libsasl2-dev and \
     libsasl2-modules-gssapi-mit (on RHEL, cyrus-sasl-devel and cyrus-sasl-gssapi), and build oncesink from \
     source with the Cargo feature kerberos";
const NO_KINIT: &str = "this option is only for kinit, which oncesink does not run. Remove it, and set the \
     environment variable KRB5_CLIENT_KTNAME to a keytab. Its first principal is used, and the tickets are \
     renewed automatically";

/// Returns whether these options select a Kerberos login.
pub(crate) fn uses_kerberos(get: &OptionLookup<'_>) -> bool {
    uses_sasl(get) && get(mechanism_key(get)) == Some(GSSAPI)
}

/// Checks options whose mechanism is some spelling of Kerberos.
pub(super) fn check(get: &OptionLookup<'_>) -> Result<(), LoginOptionError> {
    // Any crate of a program can enable Cyrus SASL, so our own Cargo feature would not tell.
    if check_property("builtin.features", "sasl_gssapi").is_err() {
        return Err(mistake(mechanism_key(get), UNSUPPORTED));
    }
    if !uses_kerberos(get) {
        return Err(mistake(mechanism_key(get), "write exactly GSSAPI"));
    }

    if get(KINIT_INTERVAL).is_some_and(|interval| interval != NEVER) {
        return Err(mistake(KINIT_INTERVAL, NO_KINIT));
    }
    let for_kinit = KINIT_PROPERTIES.into_iter().find(|key| get(key).is_some());
    for_kinit.map_or(Ok(()), |key| Err(mistake(key, NO_KINIT)))
}
