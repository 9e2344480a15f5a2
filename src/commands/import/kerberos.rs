//! Converts a Kerberos login. oncesink takes its keytab from the environment, so the report says what to set.

use oncesink::config::{KafkaPropertyValidator, LibrdkafkaValidator};

use super::draft::ConfigDraft;
use super::jaas::{self, JAAS, MECHANISM};
use super::settings::{ConnectorSettings, OVERRIDE};

const SERVICE: &str = "consumer.override.sasl.kerberos.service.name";
const ENVIRONMENT: &str = "set KRB5_CLIENT_KTNAME to the login module's keyTab, and KRB5CCNAME to MEMORY:oncesink. \
     The keytab's first principal is used. With useTicketCache, set only KRB5CCNAME, to that cache";

pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft) {
    if !is_used(settings) {
        return;
    }
    settings.take(MECHANISM, draft.kafka.set("sasl.mechanism", "GSSAPI"));

    let in_login_module = || jaas::options(&settings.get(JAAS)?).ok()?.remove("serviceName");
    match settings.get(SERVICE).or_else(in_login_module) {
        Some(service) => settings.take(SERVICE, draft.kafka.set("sasl.kerberos.service.name", service)),
        None => settings.remark(SERVICE, "is missing; add it to [kafka] unless it is kafka"),
    }
    settings.replace_all(&format!("{OVERRIDE}sasl.kerberos."), "the Kerberos library renews the tickets");
    settings.replace(JAAS, "see (login)");

    if LibrdkafkaValidator.check("builtin.features", "sasl_gssapi").is_ok() {
        settings.remark("(login)", ENVIRONMENT);
    } else {
        let build = "Kerberos needs a source build of oncesink with the Cargo feature kerberos";
        settings.refuse("(login)", format!("{build}. Import with that build, and then {ENVIRONMENT}"));
    }
}

fn is_used(settings: &ConnectorSettings) -> bool {
    let protocol = settings.get(&format!("{OVERRIDE}security.protocol")).unwrap_or_default();
    let is_kerberos = match (settings.get(MECHANISM), settings.get(JAAS)) {
        (Some(mechanism), _) => mechanism == "GSSAPI",
        // GSSAPI is Java's default, but the mechanism may also be in a worker's file that was not given.
        (None, Some(jaas)) if jaas.contains("Krb5LoginModule") => true,
        (None, _) => settings.has(SERVICE),
    };
    is_kerberos && protocol.to_ascii_uppercase().starts_with("SASL")
}
