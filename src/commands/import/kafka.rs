//! Converts the settings for consuming records: the name, the consumer group, the brokers, the consumer's
//! properties, the batch size and the error handling.

use oncesink::config::{KafkaPropertyValidator, LibrdkafkaValidator};
use oncesink::internal::kafka::FORCED_PROPERTIES;

use super::draft::ConfigDraft;
use super::settings::{ConnectorSettings, OVERRIDE};
use super::{jaas, kerberos, stores, tokens};

/// The prefixes of properties that only tune or name the Java consumer.
const TUNING: [&str; 20] = [
    "auto.",
    "client.dns.",
    "client.id",
    "confluent.monitoring.",
    "default.api.",
    "fetch.",
    "group.",
    "heartbeat.",
    "max.partition.",
    "max.poll.",
    "receive.buffer.",
    "request.timeout.",
    "sasl.login.connect.",
    "sasl.login.read.",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "send.buffer.",
    "session.",
    "ssl.enabled.protocols",
    "ssl.protocol",
];

pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, brokers: Option<&str>) {
    group(settings, draft);
    let key = format!("{OVERRIDE}bootstrap.servers");
    let brokers = brokers.map(str::to_owned).or_else(|| settings.get(&key).map(without_comment));
    match &brokers {
        Some(brokers) => {
            settings.take(&key, draft.kafka.set("brokers", brokers.as_str()));
            settings.keep_references(&key, brokers, "localhost");
        }
        None => settings.refuse(
            "bootstrap.servers",
            "is a setting of the worker: add --worker FILE or --brokers HOST:PORT",
        ),
    }

    tokens::translate(settings, draft, &brokers.unwrap_or_default());
    kerberos::translate(settings, draft);
    jaas::report_missing_password(settings);
    for key in settings.unhandled(OVERRIDE) {
        property(settings, draft, &key);
    }

    match settings.one_of("errors.tolerance", &["none", "all"]) {
        Some("all") => {
            let line = draft.sink.set("on_bad_record", "dead-letter");
            settings.replace("errors.tolerance", format!("{line}: bad records are kept in a table"));
        }
        _ => settings.take("errors.tolerance", "a bad record stops its partition"),
    }
    match settings.get("batch.size").map(|size| size.parse::<u32>()) {
        Some(Ok(size)) => settings.take("batch.size", draft.sink.set("batch.rows", size.max(1))),
        Some(Err(_)) => settings.refuse("batch.size", "expected a number"),
        None => {}
    }
}

/// No address contains `#`, so it begins a comment even where other values can contain it.
fn without_comment(mut brokers: String) -> String {
    let address = brokers.split('#').next().unwrap_or_default();
    brokers.truncate(address.trim_end().len());
    brokers
}

fn group(settings: &mut ConnectorSettings, draft: &mut ConfigDraft) {
    let Some(name) = settings.get("name") else {
        "unnamed".clone_into(&mut draft.name);
        return settings.refuse("name", "is missing; it is needed to find the connector's offsets");
    };
    let words: Vec<&str> =
        name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    draft.name = words.join("_").to_lowercase();
    if !draft.name.starts_with(char::is_alphabetic) {
        draft.name.insert_str(0, "sink_");
    }
    let key = format!("{OVERRIDE}group.id");
    let group = settings.get(&key).unwrap_or_else(|| format!("connect-{name}"));
    // The connector took over our consumer group earlier, so the offsets that are stored for that group are
    // stale. Use a new group name.
    if let Some(behind) = group.strip_prefix(&format!("oncesink-{}", draft.name)) {
        let moves = behind.strip_prefix('-').and_then(|number| number.parse::<u32>().ok()).unwrap_or(1);
        draft.sink.set("group", format!("oncesink-{}-{}", draft.name, moves.saturating_add(1)));
    }
    let start = draft.sink.set("start", format!("group:{group}"));
    settings.take("name", format!("[sinks.{}], {start}", draft.name));
    settings.take(&key, start);
}

fn property(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str) {
    let (name, value) = (key.trim_start_matches(OVERRIDE), settings.get(key).unwrap_or_default());
    match name {
        "sasl.jaas.config" => jaas::translate_password(settings, draft),
        "interceptor.classes" => match settings.list(key).iter().find(|class| !only_observes(class)) {
            Some(class) => settings.refuse(key, format!("{class} may change the records")),
            None => settings.replace(key, "oncesink has its own metrics"),
        },
        "auto.offset.reset" if value == "none" => {
            settings.replace(key, "the first start needs the connector's offsets; then set start = \"none\"");
        }
        "isolation.level" => settings.replace(key, "always read_committed"),
        "ssl.endpoint.identification.algorithm" if value.is_empty() => {
            settings.take(key, draft.kafka.set(name, "none"))
        }
        "ssl.cipher.suites" => ciphers(settings, draft, key),
        _ if stores::is_property(name) => stores::translate(settings, draft, key),
        _ if FORCED_PROPERTIES.contains(&name) || TUNING.iter().any(|begin| name.starts_with(begin)) => {
            settings.replace(key, "oncesink uses its own value");
        }
        _ if LibrdkafkaValidator.check(name, &value).is_ok() => {
            draft.kafka.set(name, value);
            settings.take(key, format!("{name} in [kafka]"));
        }
        _ => settings.refuse(key, "librdkafka does not support this property or this value"),
    }
}

/// Converts Java's names of cipher suites to those of OpenSSL. The option does not apply to the suites of TLS 1.3,
/// which are the standard names without `_WITH_`.
fn ciphers(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str) {
    const UNRESTRICTED: &str = "The ciphers of TLS 1.3 can be restricted only on the brokers";

    let mut names = Vec::new();
    for suite in settings.list(key) {
        if suite.starts_with("TLS_") && !suite.contains("_WITH_") {
            continue;
        }
        // The function panics for a name with a NUL character.
        match (!suite.contains('\0')).then(|| openssl::ssl::cipher_name(&suite)) {
            Some(name) if name != "(NONE)" => names.push(name.to_owned()),
            _ => names.push(suite),
        }
    }

    if names.is_empty() {
        return settings
            .replace(key, format!("oncesink offers the default ciphers of OpenSSL. {UNRESTRICTED}"));
    }
    settings.take(key, format!("{}. {UNRESTRICTED}", draft.kafka.set("ssl.cipher.suites", names.join(":"))));
}

/// Returns whether this consumer interceptor is known to leave records as they are.
fn only_observes(class: &str) -> bool {
    [".MonitoringConsumerInterceptor", ".TracingConsumerInterceptor"].iter().any(|end| class.ends_with(end))
}
