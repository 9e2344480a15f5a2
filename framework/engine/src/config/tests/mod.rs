//! Tests of valid and invalid configurations.

use std::time::Duration;

use super::*;
use crate::model::position::StartPolicy;

mod mistakes;
mod resolved;
mod sink_config;

struct Properties;

impl KafkaPropertyValidator for Properties {
    fn known(&self) -> Vec<String> {
        [
            "bootstrap.servers",
            "metadata.broker.list",
            "security.protocol",
            "sasl.mechanism",
            "sasl.password",
            "session.timeout.ms",
            "heartbeat.interval.ms",
            "group.protocol",
            "group.id",
            "fetch.wait.max.ms",
            "client.rack",
            "max.poll.interval.ms",
        ]
        .map(ToOwned::to_owned)
        .into()
    }

    fn check(&self, property: &str, value: &str) -> Result<(), RefusedProperty> {
        match (property, value.parse::<u32>()) {
            ("fetch.wait.max.ms" | "session.timeout.ms", Err(_)) => {
                Err(RefusedProperty::Invalid(format!("expected a number for {property}, found {value}")))
            }
            _ if self.known().iter().any(|known| known == property) => Ok(()),
            _ => Err(RefusedProperty::Unknown),
        }
    }
}

const fn kind(
    name: &'static str,
    schemes: &'static [&'static str],
    example: &'static str,
    one_writer: bool,
) -> SinkKind {
    let refuses = if one_writer {
        |choice| (choice != OptionalFeature::DeadLetters).then_some("it has one")
    } else {
        |_| None
    };
    SinkKind { name, schemes, example, check_url: |_| Ok(()), one_writer, refuses }
}

pub(super) const KINDS: &[SinkKind] = &[
    kind("postgres", &["postgres", "postgresql"], "postgres://app@localhost/shop", false),
    kind("ledger", &["postgres", "postgresql"], "postgres://app@localhost/shop", false),
    kind("sqlite", &["sqlite"], "sqlite:shop.db", true),
];

fn environment(variables: &[(&str, &str)]) -> Environment {
    variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn load(text: &str, variables: &[(&str, &str)]) -> Result<Config, ConfigError> {
    let known = SupportedKindsAndProperties { kafka: &Properties, kinds: KINDS };
    Config::parse(text, "oncesink.toml", &environment(variables), &known)
}

const SIMPLE: &str = r#"[kafka]
brokers = "localhost:9092"

[sinks.orders]
topics = ["orders"]
target = { kind = "postgres", url = "postgres://app@localhost/shop" }
"#;

/// Returns a configuration with one sink that has these lines, starting at line 6.
fn sink(lines: &str) -> String {
    format!(
        "[kafka]\nbrokers = \"b:9092\"\n[sinks.o]\ntopics = [\"t\"]\ntarget = {{ kind = \"postgres\", url = \"postgres://h/d\" }}\n{lines}\n"
    )
}

/// Returns a configuration whose target has these lines, starting at line 8.
fn target(lines: &str) -> String {
    format!(
        "[kafka]\nbrokers = \"b:9092\"\n[sinks.o]\ntopics = [\"t\"]\n[sinks.o.target]\nkind = \"ledger\"\nurl = \"postgres://h/d\"\n{lines}\n"
    )
}

/// Returns a configuration whose `[kafka]` section has these lines, starting at line 3.
fn kafka(lines: &str) -> String {
    format!(
        "[kafka]\nbrokers = \"b:9092\"\n{lines}\n[sinks.o]\ntopics = [\"t\"]\ntarget = {{ kind = \"postgres\", url = \"postgres://h/d\" }}\n"
    )
}

#[test]
fn the_simplest_file_has_all_defaults() {
    let config = load(SIMPLE, &[]).unwrap();
    let sink = &config.sinks[0];
    assert_eq!(sink.name, "orders");
    assert_eq!(sink.group, "oncesink-orders");
    assert_eq!(sink.start, StartPolicy::Earliest);
    assert_eq!((sink.writers, sink.memory), (2, 64 << 20));
    assert_eq!(sink.batch, BatchSection { rows: 10_000, bytes: 4 << 20, linger: Duration::from_millis(5) });
    assert_eq!(sink.target.offsets, "kafka_offsets");
    assert!(!sink.into_rows);
    assert_eq!(config.http.listen.to_string(), "127.0.0.1:9719");
    assert_eq!(config.kafka.brokers(), "localhost:9092");
    assert_eq!(config.kafka.properties["session.timeout.ms"].expose(), "10000");
}

#[test]
fn reference_file_shows_the_defaults() {
    let reference = load(REFERENCE, &[]).unwrap();
    let minimal = SIMPLE.replace("orders", "example");
    assert_eq!(reference, load(&minimal, &[]).unwrap());
}

#[test]
fn dotted_keys_are_the_same_quoted_or_not() {
    let nested = load(&kafka("security.protocol = \"ssl\"\nfetch.wait.max.ms = 7"), &[]).unwrap();
    let quoted = load(&kafka("\"security.protocol\" = \"ssl\"\n\"fetch.wait.max.ms\" = \"7\""), &[]).unwrap();
    assert_eq!(nested, quoted);
    assert_eq!(nested.kafka.properties["security.protocol"].expose(), "ssl");
    assert_eq!(nested.kafka.protocol, GroupProtocol::Cooperative);
    let consumer = load(&kafka("group.protocol = \"consumer\""), &[]).unwrap();
    assert_eq!(consumer.kafka.protocol, GroupProtocol::Consumer);
    assert!(!consumer.kafka.properties.contains_key("session.timeout.ms"));
}

#[test]
fn policies_units_and_numbers_are_parsed() {
    let config = load(
        &sink("start = 2026-11-01T00:00:00Z\non_expired = \"latest\"\nwriters = 1\ninto_rows = \"accept\"\nbatch = { rows = 1_0, bytes = \"64 kB\", linger = \"1 s\" }"),
        &[],
    )
    .unwrap();
    let sink = &config.sinks[0];
    assert_eq!(sink.start, StartPolicy::Timestamp(1_793_491_200_000));
    assert_eq!(sink.on_expired, OnExpired::Continue(StartPolicy::Latest));
    assert_eq!(sink.batch, BatchSection { rows: 10, bytes: 64_000, linger: Duration::from_secs(1) });
    assert!(sink.into_rows);
}

#[test]
fn environment_overrides_the_file_and_keeps_strings_unchanged() {
    let config = load(
        SIMPLE,
        &[
            ("ONCESINK_SINKS__ORDERS__TARGET__PASSWORD", "00123"),
            ("ONCESINK_SINKS__ORDERS__BATCH__ROWS", "5000"),
            ("ONCESINK_SINKS__ORDERS__TOPICS", "orders, returns"),
            ("ONCESINK_KAFKA__SECURITY__PROTOCOL", "ssl"),
            ("ONCESINK_KAFKA__BOOTSTRAP__SERVERS", "elsewhere:9092"),
            ("ONCESINK_HTTP__LISTEN", "localhost:0"),
            ("ONCESINK_TEST_KAFKA__X", "no key"),
            ("ONCESINK_LOG", "debug"),
            ("ONCESINK_PORT_9719_TCP", "made by Kubernetes"),
        ],
    )
    .unwrap();
    let sink = &config.sinks[0];
    assert_eq!(sink.target.password.as_ref().unwrap().expose(), "00123");
    assert_eq!(sink.batch.rows, 5000);
    assert_eq!(sink.topics, ["orders", "returns"]);
    let listed = "[\"orders\", \"^re.{1,9}$\"]";
    let config_with_list = load(SIMPLE, &[("ONCESINK_SINKS__ORDERS__TOPICS", listed)]).unwrap();
    assert_eq!(config_with_list.sinks[0].topics, ["orders", "^re.{1,9}$"]);
    assert_eq!(config.kafka.properties["security.protocol"].expose(), "ssl");
    assert_eq!(config.kafka.brokers(), "elsewhere:9092");
    assert_eq!(config.http.listen.to_string(), "127.0.0.1:0");
}

#[test]
fn a_variable_names_a_topic_without_its_dots() {
    let file = target("largest_cents = 1").replace("[\"t\"]", "[\"shop.orders\", \"Shop-Items\"]");
    let variables = [
        ("ONCESINK_SINKS__O__TABLES__SHOP_ORDERS__TABLE", "one"),
        ("ONCESINK_SINKS__O__TABLES__SHOP_ITEMS__TABLE", "two"),
        ("ONCESINK_SINKS__O__TABLES__SHOP_ITEMS__KEY", "id"),
    ];
    let config = load(&file, &variables).unwrap();
    assert_eq!(
        format!("{:?}", config.sinks[0].tables),
        "{\"tables\": {\"Shop-Items\": {\"key\": <a string>, \"table\": <a string>}, \"shop.orders\": {\"table\": <a string>}}}"
    );
    let wrong = load(&file, &[("ONCESINK_SINKS__O__TABLES__SHOP_ORDRES__TABLE", "one")]).unwrap_err();
    assert_eq!(
        wrong.to_string(),
        "ONCESINK_SINKS__O__TABLES__SHOP_ORDRES__TABLE: sinks.o.tables.\"shop_ordres\": this topic is not listed in topics; did you mean \"shop.orders\"?"
    );
}

#[test]
fn several_sinks_are_loaded_and_all_errors_are_reported_together() {
    let two = format!(
        "{SIMPLE}[sinks.returns]\ntopics = [\"orders\"]\ntarget = {{ kind = \"ledger\", url = \"postgresql://h/d\" }}\n"
    );
    assert_eq!(load(&two, &[]).unwrap().sinks.len(), 2);
    let bad = SIMPLE.replace("topics", "topcis").replace("brokers", "borkers");
    let error = load(&bad, &[]).unwrap_err();
    assert_eq!(
        error.to_string(),
        "oncesink.toml:2: unknown option \"borkers\" in [kafka]; did you mean \
         \"brokers\"?\noncesink.toml:4: option \"topics\" is missing in [sinks.orders]; write for instance: \
         topics = [\"orders\"]\noncesink.toml:5: unknown option \"topcis\" in [sinks.orders]; did you mean \
         \"topics\"?"
    );
}

#[test]
fn nothing_secret_is_printed() {
    let text = target("password = \"hunter2\"")
        .replace("[sinks.o]\n", "\"sasl.password\" = \"hunter2\"\n[sinks.o]\n");
    let config = load(&text.replace("postgres://h/d", "postgres://app@h:5432/d?x=hunter2"), &[]).unwrap();
    assert!(!format!("{config:?} {config:#?}").contains("hunter2"));
    assert_eq!(config.sinks[0].target.shown(), "postgres://h:5432/d");
}

#[test]
fn librdkafka_validates_names_values_and_aliases() {
    let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: KINDS };
    let parse = |lines: &str| Config::parse(&kafka(lines), "oncesink.toml", &environment(&[]), &known);
    let aliases = "sasl.mechanism = \"PLAIN\"\nmax.partition.fetch.bytes = 1000\nfetch.wait.max.ms = 100";
    assert!(parse(aliases).is_ok(), "{:?}", parse(aliases).err());
    for (lines, expected) in [
        (
            "fetch.wiat.max.ms = 1",
            "oncesink.toml:3: unknown option \"fetch.wiat.max.ms\" in [kafka]; did you mean \"fetch.wait.max.ms\"?",
        ),
        ("fetch.wait.max.ms = 99999999", "oncesink.toml:3: kafka: \"fetch.wait.max.ms\": "),
        ("security.protocol = \"tsl\"", "oncesink.toml:3: kafka: \"security.protocol\": "),
    ] {
        let error = parse(lines).expect_err(expected).to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn a_forced_kafka_property_is_accepted_only_with_the_value_that_the_sink_uses() {
    let expected = load(&kafka(""), &[]).unwrap().kafka;
    for lines in [
        "enable.auto.commit = false\nisolation.level = \"read_committed\"",
        "\"enable.auto.commit\" = \"False\"\n\"isolation.level\" = \"READ_COMMITTED\"",
        "auto.commit.enable = 0",
    ] {
        assert_eq!(load(&kafka(lines), &[]).unwrap().kafka, expected, "{lines}");
    }

    for (variable, accepted, refused) in [
        ("ONCESINK_KAFKA__ENABLE__AUTO__COMMIT", "false", "true"),
        ("ONCESINK_KAFKA__ISOLATION__LEVEL", "read_committed", "read_uncommitted"),
    ] {
        assert_eq!(load(&kafka(""), &[(variable, accepted)]).unwrap().kafka, expected);

        let error = load(&kafka(""), &[(variable, refused)]).unwrap_err().to_string();
        assert!(error.contains(&format!("Only {accepted} is accepted")), "{error}");
    }
}

#[test]
fn schema_registry_section_is_redacted_and_validated() {
    let with = |lines: &str| format!("{SIMPLE}\n[schema_registry]\n{lines}");
    let variables = [("ONCESINK_SCHEMA_REGISTRY__TOKEN", "4711")];
    let shown = resolved::resolved(&with("url = 'http://a,https://b/c'"), &variables).toml();
    assert!(shown.contains("https://b/c") && shown.contains("token = \"***\""), "{shown}");
    assert!(shown.contains("unknown_schema_wait = \"1 min\""), "{shown}");
    let lines = "url = 'http://r'\nunknown_schema_wait = '2 s'\nheaders.X-Key = 'hunter2'\nheaders.pool = '${env:POOL}'";
    let variables = [("POOL", "hunter2"), ("ONCESINK_SCHEMA_REGISTRY__HEADERS__PIN", "4711")];
    let shown = resolved::resolved(&with(lines), &variables);
    let all = format!("{}{:?}", shown.toml(), Vec::from_iter(shown.keys().iter().map(|key| &key.value)));
    for line in
        ["X-Key = \"***\"", "pin = \"***\"", "pool = \"${env:POOL}\"", "unknown_schema_wait = \"2 s\""]
    {
        assert!(all.contains(line) && !all.contains("hunter2") && !all.contains("4711"), "{line}: {all}");
    }
    for (lines, expected) in [
        ("url = 'http://r'\nheaders = 'hunter2'", "expected a table"),
        ("url = 'http://r'\nheaders.'a b' = 'hunter2'", "not a valid name"),
        ("url = 'http://r'\nheaders.a = \"hunter2\\nb: c\"", "one line"),
        ("url = 'http://r'\nheaders.a = 'hunter2'\nheaders.A = 'b'", "given twice"),
        ("url = 'http://r'\ntoken = 'a'\nheaders.Authorization = 'hunter2'", "cannot be combined"),
        ("url = 'http://r'\nunknown_schema_wait = '2 days'", "out of range"),
        ("", "\"url\" is missing"),
        ("url = 'registry:8081'", "expected URLs"),
        ("url = 'http://r:port'", "expected URLs"),
        ("url = 'http://r,'", "expected URLs"),
        ("url = 'http://a:hunter2@r'", "Set username and password"),
        ("url = 'http://r'\ntokn = 'hunter2'", "\"token\""),
        ("url = 'http://r'\npassword = 'hunter2'", "set together"),
        ("url = 'http://r'\nusername = 'a'\npassword = '${env:NONE}'", "is not set"),
        ("url = 'http://r'\nusername = 'a'\ntoken = 'hunter2'", "cannot both"),
        ("url = 'http://r'\nca = 'a'", "https://"),
        ("url = 'https://r'\ncertificate = 'a'\nkey = '-----BEGIN hunter2'", "file names"),
    ] {
        let message = load(&with(lines), &[]).unwrap_err().to_string();
        assert!(
            message.contains(expected) && !message.contains("hunter2") && message.lines().count() == 1,
            "{message}"
        );
    }
}

#[test]
fn a_configuration_that_sets_linger_is_paced_only_on_request() {
    for (lines, milliseconds) in
        [("", 100), ("batch.linger = '5 ms'", 0), ("batch = { linger = '5 ms', interval = '30 ms' }", 30)]
    {
        let config = load(&sink(lines), &[]).unwrap();
        assert_eq!(config.sinks[0].batch_interval.as_millis(), milliseconds, "{lines}");
    }
}
