//! Expresses the settings of Confluent Cloud's managed sinks as those of Confluent's JDBC sink. The result is
//! only good for a draft, because the settings name neither the consumer group nor the schema registry.

use super::converters::JSON;
use super::jaas::{JAAS, MECHANISM};
use super::settings::{ConnectorSettings, OVERRIDE};

pub(super) const UNRESOLVED: &str = "a sink of Confluent Cloud can only be drafted, by the rules of \
     Confluent's JDBC sink. Its consumer group is named after its ID, so put that in place of \
     lcc-ID in start. Also fill in any masked secrets, and review the settings that the draft \
     lists as ignored";

/// The formats of records, each with its converter.
const FORMATS: [(&str, &str); 5] = [
    ("AVRO", "io.confluent.connect.avro.AvroConverter"),
    ("JSON", JSON),
    ("JSON_SR", "io.confluent.connect.json.JsonSchemaConverter"),
    ("PROTOBUF", "io.confluent.connect.protobuf.ProtobufConverter"),
    ("STRING", "org.apache.kafka.connect.storage.StringConverter"),
];

/// `scheme` is the database's name in a JDBC URL.
pub(super) fn rewrite(settings: &mut ConnectorSettings, scheme: &str) {
    address(settings, scheme);
    login(settings);
    settings.derive("connector.class", &format!("{OVERRIDE}group.id"), "connect-lcc-ID");

    for (key, converter) in [("input.data.format", "value.converter"), ("input.key.format", "key.converter")]
    {
        let format = settings.one_of(key, &FORMATS.map(|(name, _)| name));
        if let Some((_, class)) = FORMATS.iter().find(|(name, _)| Some(*name) == format) {
            settings.derive(key, converter, class);
        }
    }
}

fn address(settings: &mut ConnectorSettings, scheme: &str) {
    let Some(host) = settings.get("connection.host") else { return };
    let port = settings.get("connection.port").map(|port| format!(":{port}")).unwrap_or_default();
    let database = settings.get("db.name").unwrap_or_default();

    let query =
        match (scheme, settings.one_of("ssl.mode", &["prefer", "require", "verify-ca", "verify-full"])) {
            (_, None | Some("prefer")) => String::new(),
            ("mysql", Some("require")) => "?sslMode=REQUIRED".to_owned(),
            ("mysql", Some(mode)) => format!("?sslMode={mode}"),
            (_, Some(mode)) => format!("?sslmode={mode}"),
        };

    settings.derive(
        "connection.host",
        "connection.url",
        &format!("jdbc:{scheme}://{host}{port}/{database}{query}"),
    );
    for key in ["connection.port", "db.name", "ssl.mode"] {
        settings.take(key, "see connection.url");
    }
    for key in settings.unhandled("ssl.") {
        settings.refuse(&key, "is not imported. Name the certificate's file in the url of the target");
    }
}

fn login(settings: &mut ConnectorSettings) {
    if let Some(endpoint) = settings.get("kafka.endpoint") {
        let brokers = endpoint.trim_start_matches("SASL_SSL://");
        settings.derive("kafka.endpoint", &format!("{OVERRIDE}bootstrap.servers"), brokers);
    }

    // A service account has no key in the settings, so the user must supply one.
    let user = settings.get("kafka.api.key").unwrap_or_else(|| "${cloud:key}".to_owned());
    let password = settings.get("kafka.api.secret").unwrap_or_else(|| "${cloud:secret}".to_owned());
    let jaas = format!("PlainLoginModule required username={user:?} password={password:?};");

    settings.derive("kafka.api.key", JAAS, &jaas);
    settings.derive("kafka.api.secret", MECHANISM, "PLAIN");
    settings.derive("kafka.auth.mode", &format!("{OVERRIDE}security.protocol"), "SASL_SSL");
}
