//! Tests that the message for every kind of error names the location, the option and the fix.

use super::*;

type Case<'a> = (String, &'a [(&'a str, &'a str)], &'a str);

#[test]
fn errors_name_the_location_the_option_and_the_fix() {
    let long = "x".repeat(256);
    let deep = format!("ONCESINK_{}A", "A__".repeat(30_000));
    let variables = [(deep.as_str(), "1")];
    let too_deep = format!("{deep}: no option is nested more than 32 sections");
    let cases: Vec<Case<'_>> = vec![
        // Invalid TOML.
        ("[kafka\n".into(), &[], "oncesink.toml:1: invalid TOML: "),
        ("[kafka]\nbrokers = localhost\n".into(), &[], "oncesink.toml:2: invalid TOML: "),
        (kafka("brokers = \"again\""), &[], "oncesink.toml:3: invalid TOML: duplicate key"),
        // Unknown options.
        (
            sink("wrtiers = 2"),
            &[],
            "oncesink.toml:6: unknown option \"wrtiers\" in [sinks.o]; did you mean \"writers\"?",
        ),
        (
            sink("batch = { row = 1 }"),
            &[],
            "oncesink.toml:6: unknown option \"row\" in [sinks.o.batch]; did you mean \"rows\"?",
        ),
        (
            sink("[htpp]\nlisten = \"127.0.0.1:1\""),
            &[],
            "oncesink.toml:6: unknown option \"htpp\" at the top level; did you mean \"http\"?",
        ),
        (
            kafka("security.protcol = \"ssl\""),
            &[],
            "oncesink.toml:3: unknown option \"security.protcol\" in [kafka]; did you mean \"security.protocol\"?",
        ),
        (
            sink("[http]\nport = 1"),
            &[],
            "oncesink.toml:7: unknown option \"port\" in [http]; expected one of: listen",
        ),
        (
            sink(""),
            &[("ONCESINK_SINKS__O__WRITER", "1")],
            "ONCESINK_SINKS__O__WRITER: unknown option \"writer\" in [sinks.o]; did you mean \"writers\"?",
        ),
        (
            sink(""),
            &[("ONCESINK_HTPP__LISTEN", "1")],
            "ONCESINK_HTPP__LISTEN: unknown option \"htpp\" at the top level; did you mean \"http\"?",
        ),
        // Planned options.
        (
            sink("[http]\nadmin = { listen = \"x\" }"),
            &[],
            "oncesink.toml:7: unknown option \"admin\" in [http]; the HTTP endpoints are read-only",
        ),
        (
            sink("dead_letters = \"x\""),
            &[],
            "oncesink.toml:6: unknown option \"dead_letters\" in [sinks.o]; write on_bad_record = \"dead-letter\"",
        ),
        // Features that a store does not support.
        (
            target("pooler = true").replace("ledger", "sqlite").replace("postgres://h/d", "sqlite:x.db"),
            &[],
            "oncesink.toml:8: sinks.o.target.pooler: this is not supported for kind = \"sqlite\": it has one",
        ),
        (
            target("durability = \"asynchronous\"")
                .replace("ledger", "sqlite")
                .replace("postgres://h/d", "sqlite:x.db"),
            &[],
            "oncesink.toml:8: sinks.o.target.durability: this is not supported for kind = \"sqlite\": it has one",
        ),
        (
            target("durability = \"async\""),
            &[],
            "oncesink.toml:8: sinks.o.target.durability: unknown value \"async\"",
        ),
        (
            target(""),
            &[("ONCESINK_SINKS__O__TARGET__POOLER", "yes")],
            "ONCESINK_SINKS__O__TARGET__POOLER: sinks.o.target.pooler: \"yes\" is neither true nor false",
        ),
        (
            sink("on_bad_record = { policy = \"dead-letter\", stop_after = \"1000 in 10 min\" }"),
            &[],
            "oncesink.toml:6: sinks.o.on_bad_record: write \"stop\", \"dead-letter\" or \"skip\", and set a limit with bad_records_max",
        ),
        (
            sink("on_bad_record = \"dead_letter\""),
            &[],
            "oncesink.toml:6: sinks.o.on_bad_record: unknown value \"dead_letter\"; did you mean \"dead-letter\"",
        ),
        (
            sink("").replace("[\"t\"]", "[\"^t(.*\"]"),
            &[],
            "oncesink.toml:4: sinks.o.topics: \"^t(.*\" is not a valid regex: unclosed group",
        ),
        (
            sink("").replace("[\"t\"]", "[\"^t.*\", \"^t.*\"]"),
            &[],
            "oncesink.toml:4: sinks.o.topics: \"^t.*\" is listed twice",
        ),
        (
            sink("[sinks.o.tables.\"shop.ordres\"]\ntable = \"x\"")
                .replace("[\"t\"]", "[\"shop.orders\", \"^t.*\"]"),
            &[],
            "oncesink.toml:6: sinks.o.tables.\"shop.ordres\": this topic is not listed in topics, and no pattern there matches it; did you mean \"shop.orders\"?",
        ),
        (
            sink("[sinks.o.tables.x]\ntable = \"x\""),
            &[],
            "oncesink.toml:6: sinks.o.tables.\"x\": this topic is not listed in topics; did you mean \"t\"?",
        ),
        (
            sink(""),
            &[("ONCESINK_SINKS__O__TOPICS", "[\"t\", 1]")],
            "ONCESINK_SINKS__O__TOPICS: sinks.o.topics: a value that begins with [ must be a TOML list of strings",
        ),
        // Missing options.
        ("".into(), &[], "oncesink.toml: option \"brokers\" is missing in [kafka]; write for instance"),
        ("[kafka]\nbrokers = \"b\"\n".into(), &[], "oncesink.toml: there is no sink; add a [sinks.<name>]"),
        (
            target("").replace("kind = \"ledger\"\n", ""),
            &[],
            "oncesink.toml:5: option \"kind\" is missing in [sinks.o.target]",
        ),
        (
            target("").replace("url = \"postgres://h/d\"\n", ""),
            &[],
            "oncesink.toml:5: option \"url\" is missing in [sinks.o.target]",
        ),
        // Wrong type.
        (
            sink("writers = \"2\""),
            &[],
            "oncesink.toml:6: sinks.o.writers: expected a whole number, found a string",
        ),
        (
            sink("").replace("[\"t\"]", "\"t\""),
            &[],
            "oncesink.toml:4: sinks.o.topics: expected a list of strings, found a string",
        ),
        (sink("batch = 10"), &[], "oncesink.toml:6: sinks.o.batch: expected a table, found an integer"),
        (
            sink(""),
            &[("ONCESINK_SINKS__O__WRITERS", "two")],
            "ONCESINK_SINKS__O__WRITERS: sinks.o.writers: \"two\" is not a whole number",
        ),
        (
            sink(""),
            &[("ONCESINK_SINKS__O__TOPICS__X", "1")],
            "ONCESINK_SINKS__O__TOPICS__X: sinks.o.topics is not a section, so it has no option \"x\"",
        ),
        // Units.
        (
            sink("drain = 20"),
            &[],
            "oncesink.toml:6: sinks.o.drain: 20 has no unit; write for instance \"20 s\"",
        ),
        (
            sink("timeout = \"20 parsecs\""),
            &[],
            "oncesink.toml:6: sinks.o.timeout: \"20 parsecs\" is not a valid duration",
        ),
        (sink("memory = \"64\""), &[], "oncesink.toml:6: sinks.o.memory: \"64\" is not a valid size"),
        (
            sink("batch = { bytes = 4 }"),
            &[],
            "oncesink.toml:6: sinks.o.batch.bytes: 4 has no unit; write for instance \"4 MiB\"",
        ),
        // Ranges.
        (
            sink("writers = 0"),
            &[],
            "oncesink.toml:6: sinks.o.writers: 0 is out of range; the allowed range is 1 to 64",
        ),
        (
            sink("timeout = \"5 ms\""),
            &[],
            "oncesink.toml:6: sinks.o.timeout: 5 ms is out of range; the allowed range is 1 s to 1 h",
        ),
        (
            sink("batch = { bytes = \"1 GiB\" }"),
            &[],
            "oncesink.toml:6: sinks.o.batch.bytes: 1 GiB is out of range; the allowed range is 1 KiB to 512 MiB",
        ),
        // Unknown values.
        (
            sink("start = \"earlyest\""),
            &[],
            "oncesink.toml:6: sinks.o.start: unknown value \"earlyest\"; write none, earliest, latest or a time",
        ),
        (
            sink("on_expired = 5"),
            &[],
            "oncesink.toml:6: sinks.o.on_expired: expected a string, found an integer",
        ),
        (
            sink("on_expired = \"stpo\""),
            &[],
            "oncesink.toml:6: sinks.o.on_expired: unknown value \"stpo\"; write stop, earliest, latest",
        ),
        (
            sink("into_rows = \"yes\""),
            &[],
            "oncesink.toml:6: sinks.o.into_rows: unknown value \"yes\"; expected one of: accept",
        ),
        (
            target("").replace("\"ledger\"", "\"legder\""),
            &[],
            "oncesink.toml:6: sinks.o.target.kind: unknown value \"legder\"; did you mean \"ledger\"?",
        ),
        (
            target("").replace("\"ledger\"", "\"oracle\""),
            &[],
            "oncesink.toml:6: sinks.o.target.kind: unknown value \"oracle\"; expected one of: ledger, postgres",
        ),
        // Kafka.
        (
            kafka("enable.auto.commit = true"),
            &[],
            "oncesink.toml:3: kafka: \"enable.auto.commit\" cannot be set: offsets are stored in the database",
        ),
        (
            kafka("\"group.id\" = \"x\""),
            &[],
            "oncesink.toml:3: kafka: \"group.id\" cannot be set: each sink has its own consumer group; set group in [sinks.<name>]",
        ),
        (
            kafka("isolation.level = \"read_uncommitted\""),
            &[],
            "oncesink.toml:3: kafka: \"isolation.level\" cannot be set: records of aborted",
        ),
        (
            kafka("check.crcs = false"),
            &[],
            "oncesink.toml:3: kafka: \"check.crcs\" cannot be set: it is always on; without it, corrupted data",
        ),
        (
            kafka("api.version.request = false"),
            &[],
            "oncesink.toml:3: kafka: \"api.version.request\" cannot be set: it is always on; without it",
        ),
        (
            kafka("\"topic.blacklist\" = \"x\""),
            &[],
            "oncesink.toml:3: kafka: \"topic.blacklist\" cannot be set: the topics to read",
        ),
        (
            kafka("auto.commit.enable = true"),
            &[],
            "oncesink.toml:3: kafka: \"auto.commit.enable\" cannot be set: offsets are stored",
        ),
        (
            kafka("group.protocol = \"consumer\"\nsession.timeout.ms = 6000"),
            &[],
            "oncesink.toml:4: kafka: \"session.timeout.ms\" cannot be set under group.protocol = \"consumer\": the broker's group.consumer.session.timeout.ms applies",
        ),
        (
            kafka("session.timeout.ms = 600000\nmax.poll.interval.ms = 300000"),
            &[],
            "oncesink.toml:4: kafka: \"max.poll.interval.ms\" must be at least as long as \"session.timeout.ms\"; remove it",
        ),
        (
            kafka("max.poll.interval.ms = 5000"),
            &[],
            "oncesink.toml:3: kafka: \"max.poll.interval.ms\" must be at least as long as",
        ),
        (
            kafka("sasl.mechanism = \"OAUTHBEARER\""),
            &[],
            "oncesink.toml:3: kafka: \"sasl.mechanism\": OAUTHBEARER needs a token source; set sasl.oauthbearer.method to",
        ),
        (
            kafka("heartbeat.interval.ms = 100\ngroup.protocol = \"consumer\""),
            &[],
            "oncesink.toml:3: kafka: \"heartbeat.interval.ms\" cannot be set: it is derived from session",
        ),
        (
            kafka("group.protocol = \"classical\""),
            &[],
            "oncesink.toml:3: kafka: \"group.protocol\": unknown value \"classical\"; expected one of: classic, consumer",
        ),
        (
            kafka("bootstrap.servers = \"x\""),
            &[],
            "oncesink.toml:3: kafka: \"bootstrap.servers\" is given twice as ",
        ),
        (
            kafka("security.protocol = \"ssl\"\n\"security.protocol\" = \"ssl\""),
            &[],
            "oncesink.toml:4: kafka: \"security.protocol\" is given twice",
        ),
        (
            kafka("fetch.wait.max.ms = \"soon\""),
            &[],
            "oncesink.toml:3: kafka: \"fetch.wait.max.ms\": expected a number for fetch.wait.max.ms, found soon",
        ),
        (
            kafka("client.rack = [\"a\"]"),
            &[],
            "oncesink.toml:3: kafka: \"client.rack\": expected a string, a number or a boolean, found a list",
        ),
        // Names.
        (
            sink("").replace("sinks.o]", "sinks.Orders]"),
            &[],
            "oncesink.toml:3: \"Orders\" is not a valid sink name: use only lowercase letters",
        ),
        (sink("").replace("sinks.o]", "sinks.1a]"), &[], "oncesink.toml:3: \"1a\" is not a valid sink name"),
        (
            sink(&format!("group = \"{long}\"")),
            &[],
            "oncesink.toml:6: sinks.o.group: a group name can have at most 255 characters, but this one has 256",
        ),
        (sink("group = \"g \""), &[], "oncesink.toml:6: sinks.o.group: \"g \" begins or ends with a space"),
        (sink("group = \"\""), &[], "oncesink.toml:6: sinks.o.group: must not be empty"),
        (
            sink("").replace("[\"t\"]", "[]"),
            &[],
            "oncesink.toml:4: sinks.o.topics: must name at least one topic",
        ),
        (
            sink("").replace("[\"t\"]", "[\"t\",\n\"t\"]"),
            &[],
            "oncesink.toml:5: sinks.o.topics: \"t\" is listed twice",
        ),
        (
            sink("").replace("\"t\"", &format!("\"{}\"", &long[..250])),
            &[],
            "oncesink.toml:4: sinks.o.topics: a topic name can have at most 249 characters, but this one has 250",
        ),
        (
            sink("").replace("\"t\"", "\"a topic\""),
            &[],
            "oncesink.toml:4: sinks.o.topics: \"a topic\" is not a valid topic name",
        ),
        (
            target("offsets = \"a.b.c\""),
            &[],
            "oncesink.toml:8: sinks.o.target.offsets: \"a.b.c\" is not a valid table name",
        ),
        (
            sink("[http]\nlisten = \"9719\""),
            &[],
            "oncesink.toml:7: http.listen: \"9719\" is not an address with a port",
        ),
        // Connections.
        (
            target("").replace("postgres://h", "mysql://h"),
            &[],
            "oncesink.toml:7: sinks.o.target.url: the URL scheme \"mysql\" does not match kind = \"ledger\", which needs a URL like \"postgres://app@localhost/shop\"",
        ),
        (
            target("").replace("postgres://h/d", "jdbc:postgresql://h/d?user=u"),
            &[],
            "oncesink.toml:7: sinks.o.target.url: this is a JDBC URL. Write it without \"jdbc:\"",
        ),
        (
            target("").replace("postgres://h/d", "/var/run"),
            &[],
            "oncesink.toml:7: sinks.o.target.url: this is not a valid URL",
        ),
        (
            target("password = \"x\"").replace("//h/", "//u:p@h/"),
            &[],
            "oncesink.toml:8: sinks.o.target.password: url also contains a password",
        ),
        (
            target("password = \"x\"").replace("//h/d", "//h/d?password=p"),
            &[],
            "oncesink.toml:8: sinks.o.target.password: url also contains a password",
        ),
        // Secrets.
        (
            target("").replace("postgres://h/d", "${env:NOT_SET}"),
            &[],
            "oncesink.toml:7: sinks.o.target.url: the environment variable NOT_SET is not set",
        ),
        (
            target("password = \"${env:NOT_SET}\""),
            &[],
            "oncesink.toml:8: sinks.o.target.password: the environment variable NOT_SET is not set",
        ),
        (
            target("password = \"${file:/nonexistent/x}\""),
            &[],
            "oncesink.toml:8: sinks.o.target.password: cannot read /nonexistent/x: ",
        ),
        (
            target(r#"password = "${a\nb:x}""#),
            &[],
            r#"oncesink.toml:8: sinks.o.target.password: unknown source "a\nb" in "${a\nb:...}"; expected file or env"#,
        ),
        (
            target(r#"password = "${file:/nonexistent/\u001b}""#),
            &[],
            r"oncesink.toml:8: sinks.o.target.password: cannot read /nonexistent/\u{1b}: ",
        ),
        (
            target("password = \"${vault:x}\""),
            &[],
            "oncesink.toml:8: sinks.o.target.password: unknown source \"vault\" in \"${vault:...}\"; expected file or env",
        ),
        (
            kafka("fetch.wait.max.ms = \"${env:S}\""),
            &[("S", "topsecret")],
            "oncesink.toml:3: kafka: \"fetch.wait.max.ms\": expected a number for fetch.wait.max.ms, found ${env:S}",
        ),
        (
            sink("timeout = \"${env:S}\""),
            &[("S", "topsecret")],
            "oncesink.toml:6: sinks.o.timeout: \"${env:S}\" is not a valid duration",
        ),
        (
            sink("").replace("[\"t\"]", "[\"top ${env:S}\"]"),
            &[("S", "topsecret")],
            "oncesink.toml:4: sinks.o.topics: \"top ${env:S}\" is not a valid topic",
        ),
        (sink(""), &variables, &too_deep),
        // Combinations of options.
        (
            sink("memory = \"5 MiB\""),
            &[],
            "oncesink.toml:6: sinks.o.memory: 5 MiB is too small for 2 writers, at least 6 MiB is needed",
        ),
        (
            sink("writers = 30"),
            &[],
            "oncesink.toml:3: sinks.o.memory: 64 MiB is too small for 30 writers, at least 90 MiB is needed",
        ),
        (
            sink("batch = { bytes = \"16 MiB\" }"),
            &[],
            "oncesink.toml:6: sinks.o.batch.bytes: 16 MiB does not fit memory = \"64 MiB\" with 2 writers, because each writer needs room for three batches; set memory to at least 96 MiB",
        ),
        (
            sink(
                "group = \"g\"\n[sinks.p]\ngroup = \"g\"\ntopics = [\"u\"]\ntarget = { kind = \"postgres\", url = \"postgres://h/d\" }",
            ),
            &[],
            "oncesink.toml:8: sinks.p.group: \"g\" is also the group of [sinks.o]",
        ),
        (
            sink(
                "[sinks.p]\ngroup = \"oncesink-o\"\ntopics = [\"u\"]\ntarget = { kind = \"postgres\", url = \"postgres://h/d\" }",
            ),
            &[],
            "oncesink.toml:7: sinks.p.group: \"oncesink-o\" is also the group of [sinks.o]",
        ),
    ];
    for (text, variables, expected) in cases {
        let error = load(&text, variables).expect_err(expected).to_string();
        assert!(
            error.lines().count() == 1 && error.starts_with(expected),
            "\n expected: {expected}\n found:    {error}\n in:\n{text}"
        );
    }
}
