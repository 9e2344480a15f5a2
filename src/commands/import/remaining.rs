//! Handles the settings that remain after the conversion: those that need no oncesink option, and unknown
//! ones.

use super::ConnectorVendor;
use super::converters::NULL_DEFAULT;
use super::settings::ConnectorSettings;

/// The prefixes of settings that need no option, each with an explanation of what oncesink does instead.
const UNNEEDED: [(&[&str], &str); 10] = [
    (&["tasks.max"], "one process with two writers; more processes share the partitions"),
    (
        &[
            "connection.pool.",
            "connection.provider",
            "connection.driver",
            "hibernate.c3p0.",
            "hibernate.agroal.",
        ],
        "one connection for each writer",
    ),
    (
        &[
            "connection.attempts",
            "connection.backoff.ms",
            "connection.restart.on.errors",
            "errors.retry.",
            "flush.max.retries",
            "flush.retry.delay.ms",
            "max.retries",
            "retry.backoff.ms",
        ],
        "oncesink retries until the database is available again",
    ),
    (&["errors.log.", "trim.sensitive.log"], "bad records are logged without their contents"),
    (&["errors.deadletterqueue."], "dead letters go to the table oncesink_dead_letters, not to a topic"),
    (&["use.reduction.buffer"], "records with the same key are always merged within a batch"),
    (
        &["dialect.", "hibernate.dialect", "mssql.", "table.types"],
        "oncesink reads what it needs from the database catalog",
    ),
    (&["header.converter"], "headers are read without conversion"),
    (&["config.action.reload"], "secrets in files are read again at each connection"),
    (&["predicates"], "no imported transform uses it"),
];

/// Settings that only some of the three sinks have. Connect ignores them in the others.
const VENDOR_SPECIFIC: [(&[ConnectorVendor], &[&str]); 4] = [
    (
        &[ConnectorVendor::Debezium],
        &[
            "collection.name.format",
            "connection.username",
            "database.time_zone",
            "field.exclude.list",
            "field.include.list",
            "primary.key.fields",
            "primary.key.mode",
            "quote.identifiers",
            "schema.evolution",
            "truncate.enabled",
            "use.time.zone",
        ],
    ),
    (
        &[ConnectorVendor::Confluent, ConnectorVendor::Aiven],
        &[
            "auto.create",
            "auto.evolve",
            "connection.user",
            "db.timezone",
            "fields.whitelist",
            "pk.fields",
            "pk.mode",
        ],
    ),
    (&[ConnectorVendor::Confluent], &["quote.sql.identifiers", NULL_DEFAULT]),
    (
        &[ConnectorVendor::Aiven],
        &["sql.quote.identifiers", "table.name.normalize", "topics.to.tables.mapping"],
    ),
];

/// Settings with the values at which they ask for what oncesink does anyway.
const MATCHING_VALUES: [(&str, &[&str]); 5] = [
    ("collection.naming.strategy", &["io.debezium.sink.naming.DefaultCollectionNamingStrategy"]),
    ("table.naming.strategy", &["io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy"]),
    (
        "column.naming.strategy",
        &[
            "io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy",
            "io.debezium.sink.naming.DefaultColumnNamingStrategy",
        ],
    ),
    ("date.calendar.system", &["PROLEPTIC_GREGORIAN"]),
    // `check` names the columns in which the connector may have moved a date.
    ("date.timezone", &["DB_TIMEZONE", "UTC"]),
];

pub(super) fn translate(settings: &mut ConnectorSettings, vendor: ConnectorVendor) {
    for (beginnings, says) in UNNEEDED {
        beginnings.iter().for_each(|begin| settings.replace_all(begin, says));
    }
    for (_, keys) in VENDOR_SPECIFIC.iter().filter(|(vendors, _)| !vendors.contains(&vendor)) {
        keys.iter().for_each(|key| settings.replace(key, "ignored, because it belongs to another JDBC sink"));
    }
    for (key, values) in MATCHING_VALUES {
        if settings.one_of(key, values).is_some() {
            settings.replace(key, "no option is needed");
        }
    }

    for key in settings.unhandled("") {
        if key.ends_with(".plugin.version") {
            settings.replace(&key, "oncesink loads no plugins");
        } else if !settings.has(&key) {
            settings.replace(&key, "ignored, because it is empty");
        } else if let Some(reader) = reader(&key, vendor) {
            settings.refuse(
                &key,
                format!("is not supported. {reader}, so check what it does before you remove it"),
            );
        } else {
            let owner = if key.starts_with("transforms.") { "transform" } else { "connector" };
            settings.replace(
                &key,
                format!("ignored, as in Connect, because no known version of this {owner} has it"),
            );
        }
    }
}

/// Says which part of Connect reads an unhandled setting, if any does.
fn reader(key: &str, vendor: ConnectorVendor) -> Option<&'static str> {
    let begins = |beginnings: &[&str]| beginnings.iter().any(|begin| key.starts_with(begin));
    let is_transform = key.starts_with("transforms.");
    let reader = match vendor {
        _ if begins(&["key.converter.", "value.converter."]) => "Connect passes it to the converter",
        _ if is_transform
            && [
                ".route.by.field",
                ".drop.fields.",
                ".field.syntax.version",
                ".operation.header",
                ".add.source.fields",
            ]
            .iter()
            .any(|name| key.contains(name)) =>
        {
            "The transform reads it"
        }
        _ if begins(&["admin.override.", "confluent.", "csfle.", "principal."]) => "The worker reads it",
        ConnectorVendor::Debezium if begins(&["hibernate."]) => "The connector passes it to Hibernate",
        ConnectorVendor::Debezium
            if begins(&["cloud.events.", "collection.naming.", "column.naming.", "openlineage."]) =>
        {
            "The connector reads it"
        }
        ConnectorVendor::Confluent if begins(&["jdbc.credentials."]) => "The connector reads it",
        ConnectorVendor::Confluent | ConnectorVendor::Aiven if begins(&["connection."]) => {
            "The connector may pass it to the JDBC driver"
        }
        _ => return None,
    };
    Some(reader)
}
