//! Configuration errors exit with 2 before any server is contacted.

use std::time::Duration;

use oncesink_test_support::process::Launch;

use super::fixture::{CommandPipeline, run};
use crate::harness::command_output;

const EXIT_TIMEOUT: Duration = Duration::from_secs(60);

const BAD: &str = "[kafka]\nbrokers = \"127.0.0.1:1\"\n[sinks.o]\ntopcis = [\"t\"]\ntarget = { kind = \"postgres\", url = \"postgres://h/d\", colums = 1 }\n";

#[tokio::test]
async fn all_configuration_errors_are_reported_together() {
    let ended = run(BAD, "check").await;
    assert_eq!(ended.code, 2);
    assert_eq!(
        ended.err,
        "error: oncesink.toml:3: option \"topics\" is missing in [sinks.o]; write for instance: topics = \
         [\"orders\"]\noncesink.toml:4: unknown option \"topcis\" in [sinks.o]; did you mean \"topics\"?"
    );
}

#[tokio::test]
async fn options_of_the_bundled_sink_are_validated_by_every_command() {
    for command in ["check", "run", "migrate", "status"] {
        let ended = run(&BAD.replace("topcis", "topics"), command).await;
        ended.assert_failure(2, "oncesink.toml:5: unknown option \"colums\" in [sinks.o.target]");
    }
}

#[tokio::test]
async fn json_flag_prints_an_error_as_one_object() {
    let ended = run(BAD, "status --json").await;
    assert_eq!(ended.code, 2);
    assert!(ended.out.starts_with("{\"error\":\"oncesink.toml:3: option"), "{}", ended.out);
    assert!(ended.out.ends_with(",\"exit\":2}"), "{}", ended.out);
}

#[tokio::test]
async fn missing_configuration_file_is_reported() {
    run(BAD, "--config elsewhere.toml check")
        .await
        .assert_failure(2, "elsewhere.toml: cannot be read: No such file");
}

#[tokio::test]
async fn invalid_command_line_exits_with_code_2() {
    run(BAD, "skip t/0 --reason x").await.assert_failure(2, "--expect");
    run(BAD, "frobnicate").await.assert_failure(2, "frobnicate");
}

const GOOD: &str = "[kafka]\nbrokers = \"127.0.0.1:1\"\n[sinks.o]\ntopics = [\"t\", \"^in\\\\..*\"]\ntarget = { kind = \"postgres\", url = \"postgres://app:hunter2@h/d\" }\n";

#[tokio::test]
async fn the_resolved_configuration_can_be_read_again() {
    let launch = |file: &str| Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", file);
    let resolve = |file: &str, line: &str| {
        launch(file)
            .env("ONCESINK_SINKS__O__BATCH__ROWS", "5000")
            .env("ONCESINK_SINKS__O__TABLE__UNKNOWN_FIELDS", "ignore")
            .args(line.split(' '))
            .run(EXIT_TIMEOUT)
    };

    let printed = command_output(resolve(GOOD, "config --resolved").await).assert_success();
    for line in [
        "brokers = \"127.0.0.1:1\"\n",
        "url = \"postgres://app:***@h/d\"\n",
        "topics = [\"t\", \"^in\\\\..*\"]\n",
        "rows = 5000                              # from ONCESINK_SINKS__O__BATCH__ROWS\n",
        "unknown_fields = \"ignore\"                # from ONCESINK_SINKS__O__TABLE__UNKNOWN_FIELDS\n",
        "group = \"oncesink-o\"                     # default\n",
    ] {
        assert!(format!("{printed}\n").contains(line), "{line}{printed}");
    }

    let again = command_output(launch(&printed).args(["config", "--resolved"]).run(EXIT_TIMEOUT).await)
        .assert_success();
    let values = |text: &str| -> Vec<String> {
        text.lines().map(|line| line.split(" #").next().unwrap_or(line).trim().to_owned()).collect()
    };
    assert_eq!(values(&again), values(&printed));

    let json = command_output(resolve(GOOD, "config --resolved --json").await).assert_success();
    let keys: serde_json::Value = serde_json::from_str(&json).unwrap();
    let rows = keys.as_array().unwrap().iter().find(|key| key["path"][3] == "rows").unwrap();
    assert_eq!((&rows["value"], &rows["from"]), (&5000.into(), &"ONCESINK_SINKS__O__BATCH__ROWS".into()));
    assert!(!format!("{printed}{json}").contains("hunter2"));

    assert_eq!(
        run(GOOD, "config").await.assert_success(),
        run(GOOD, "config --resolved").await.assert_success()
    );
    run(BAD, "config --resolved").await.assert_failure(2, "unknown option \"topcis\"");
}

#[tokio::test]
async fn misspelt_environment_variable_suggests_the_nearest_option() {
    for (name, expected) in [
        ("ONCESINK_SINKS__O__TABEL__TABLE", "unknown option \"tabel\" in [sinks.o]; did you mean \"table\"?"),
        (
            "ONCESINK_SINKS__O__TABLE__TABEL",
            "unknown option \"tabel\" in [sinks.o.table]; did you mean \"table\"?",
        ),
        (
            "ONCESINK_SINKS__O__TARGET__PASWORD",
            "unknown option \"pasword\" in [sinks.o.target]; did you mean \"password\"?",
        ),
        (
            "ONCESINK_SINKS__O__TABLES__TT__TABLE",
            "sinks.o.tables.\"tt\": this topic is not listed in topics, and no pattern there matches it; did you mean \"t\"?",
        ),
        (
            "ONCESINK_KAFKA__SECURITY__PROTCOL",
            "unknown option \"security.protcol\" in [kafka]; did you mean \"security.protocol\"?",
        ),
        ("ONCESINK_SINK__O__DRAIN", "unknown option \"sink\" at the top level; did you mean \"sinks\"?"),
    ] {
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", GOOD).env(name, "x");
        command_output(launch.args(["check"]).run(EXIT_TIMEOUT).await)
            .assert_failure(2, &format!("{name}: {expected}"));
    }
}

#[tokio::test]
async fn suggested_commands_include_the_config_flag() {
    let fixture = CommandPipeline::new("remedy").await;
    let launch = |args: &[&str]| {
        Launch::new(env!("CARGO_BIN_EXE_oncesink"))
            .file("my shop.toml", &fixture.file())
            .args(args.iter().copied())
    };

    let named = ["--config", "my shop.toml", "check"];
    let output = command_output(launch(&named).run(EXIT_TIMEOUT).await);
    output.assert_failure(3, "Run: oncesink migrate --config 'my shop.toml' (for your DBA: oncesink migrate --print --config 'my shop.toml')");

    command_output(launch(&["migrate", "--config", "my shop.toml"]).run(EXIT_TIMEOUT).await).assert_success();
    fixture.stopped_at(0, 3).await;
    let status = command_output(launch(&["--config", "my shop.toml", "status"]).run(EXIT_TIMEOUT).await)
        .assert_success();
    let place = format!("o {}/0", fixture.topic);
    for command in [
        format!("oncesink resume {place} --config 'my shop.toml'"),
        format!("oncesink skip {place} --expect 3 --reason \"...\" --config 'my shop.toml'"),
    ] {
        assert!(status.contains(&command), "{command}: {status}");
    }

    // The flag is omitted for the default file.
    fixture
        .run("--config oncesink.toml status")
        .await
        .assert_success()
        .lines()
        .for_each(|line| assert!(!line.contains("--config")));
}
