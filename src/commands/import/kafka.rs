//! Converts the settings for consuming records: the name, the consumer group, the brokers, the login, the
//! batch size and the error handling.

use oncesink::config::{KafkaPropertyValidator, LibrdkafkaValidator};
use oncesink::internal::kafka::FORCED_PROPERTIES;

use super::draft::ConfigDraft;
use super::kubernetes;
use super::settings::{ConnectorSettings, OVERRIDE};

/// The prefixes of properties that only tune or name the Java consumer.
const TUNING: [&str; 13] = [
    "auto.",
    "client.dns.",
    "client.id",
    "default.api.",
    "fetch.",
    "group.",
    "heartbeat.",
    "max.partition.",
    "max.poll.",
    "receive.buffer.",
    "request.timeout.",
    "send.buffer.",
    "session.",
];

pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, brokers: Option<&str>) {
    group(settings, draft);
    let key = format!("{OVERRIDE}bootstrap.servers");
    match brokers.map(str::to_owned).or_else(|| settings.get(&key)) {
        Some(brokers) => {
            settings.take(&key, draft.kafka.set("brokers", brokers.as_str()));
            settings.keep_references(&key, &brokers, "localhost");
        }
        None => settings.refuse(
            "bootstrap.servers",
            "is a setting of the worker: add --worker FILE or --brokers HOST:PORT",
        ),
    }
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

fn group(settings: &mut ConnectorSettings, draft: &mut ConfigDraft) {
    let Some(name) = settings.get("name") else {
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
    let mirror = draft.sink.set("mirror_offsets", true);
    settings.take("name", format!("[sinks.{}], {start}, {mirror}", draft.name));
    settings.take(&key, start);
}

fn property(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str) {
    let (name, value) = (key.trim_start_matches(OVERRIDE), settings.get(key).unwrap_or_default());
    let is_pem = settings.get(&format!("{OVERRIDE}ssl.truststore.type")).is_some_and(|kind| kind == "PEM");
    match name {
        "sasl.jaas.config" => login(settings, draft, key, &value),
        _ if name.starts_with(kubernetes::LOGIN) => settings.refuse(
            key,
            "refers to Kubernetes secrets, which cannot be imported. Remove this section from the copy, and \
             set security.protocol and the credentials in [kafka] after the import",
        ),
        "interceptor.classes" => match settings.list(key).iter().find(|class| !only_observes(class)) {
            Some(class) => settings.refuse(key, format!("{class} may change the records")),
            None => settings.replace(key, "oncesink has its own metrics"),
        },
        "isolation.level" => settings.replace(key, "always read_committed"),
        "ssl.truststore.type" if is_pem => settings.replace(key, "certificates are always PEM"),
        "ssl.truststore.location" if is_pem => settings.take(key, draft.kafka.set("ssl.ca.location", value)),
        "ssl.endpoint.identification.algorithm" if value.is_empty() => {
            settings.take(key, draft.kafka.set(name, "none"))
        }
        _ if name.starts_with("ssl.truststore.") || name.starts_with("ssl.key") => settings.refuse(
            key,
            "Java keystores are not supported. Export PEM files and, after the import, set \
             ssl.ca.location, ssl.certificate.location and ssl.key.location in [kafka]",
        ),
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

/// Returns whether this consumer interceptor is known to leave records as they are.
fn only_observes(class: &str) -> bool {
    [".MonitoringConsumerInterceptor", ".TracingConsumerInterceptor"].iter().any(|end| class.ends_with(end))
}

fn login(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str, jaas: &str) {
    let option = |name: &str| {
        let pattern = regex::Regex::new(&format!(r#"\s{name}\s*=\s*(?:"([^"\\]*)"|'([^'\\]*)')"#)).ok()?;
        Some(pattern.captures(jaas)?.extract::<1>().1[0])
    };
    let is_known = jaas.contains("PlainLoginModule") || jaas.contains("ScramLoginModule");
    let (true, Some(user), Some(password)) = (is_known, option("username"), option("password")) else {
        return settings.refuse(
            key,
            "only PLAIN and SCRAM can be imported, with a quoted username and password that contain no \
             backslashes. Configure any other authentication in [kafka] after the import",
        );
    };
    draft.kafka.set("sasl.username", settings.secret(key, user, "KAFKA_USER"));
    draft.kafka.set("sasl.password", settings.secret(key, password, "KAFKA_PASSWORD"));
    settings.take(key, "sasl.username and sasl.password in [kafka]");
}
