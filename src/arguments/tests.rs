//! Tests that valid command lines are accepted and invalid ones are refused.

use clap::CommandFactory;
use oncesink::position::StartPolicy;

use super::offsets::parse_position;
use super::*;

fn parse(line: &str) -> Result<CliArguments, clap::Error> {
    CliArguments::try_parse_from(line.split(' '))
}

#[test]
fn argument_definitions_are_consistent() {
    CliArguments::command().debug_assert();
}

#[test]
fn valid_command_lines_are_accepted() {
    for line in [
        "oncesink run",
        "oncesink --config a.toml run --until-end",
        "oncesink run --until-end --json --config a.toml",
        "oncesink check --json",
        "oncesink config",
        "oncesink config --resolved",
        "oncesink config --schema",
        "oncesink config --resolved --json",
        "oncesink demo",
        "oncesink demo --orders 3000 --kills 5",
        "oncesink demo query x",
        "oncesink demo child --parent 1 -- --config a.toml run",
        "oncesink migrate --print",
        "oncesink migrate --adopt next --group g",
        "oncesink preview",
        "oncesink preview shop --limit 20 --json",
        "oncesink status",
        "oncesink skip orders/3 --expect 18271 --reason x",
        "oncesink skip shop orders/3 --expect 18271 --reason x",
        "oncesink resume orders/3",
        "oncesink resume shop orders --reason x",
        "oncesink reset orders/3 --to 5 --expect 6 --reason x",
        "oncesink reset shop orders --reason x",
        "oncesink reset shop orders refunds/1 --to earliest --write-again --reason x",
        "oncesink reset shop orders --to stored --reason x",
        "oncesink resume",
        "oncesink resume shop",
        "oncesink resume shop orders/1 orders/2 refunds",
    ] {
        assert!(parse(line).is_ok(), "{line}: {:?}", parse(line).err());
    }
}

#[test]
fn invalid_command_lines_exit_with_code_2() {
    for line in [
        "oncesink",
        "oncesink rnu",
        "oncesink dead-letters discard",
        "oncesink dead-letters list --code no_such_code",
        "oncesink dead-letters replay --except-superseded",
        "oncesink demo --kills 4",
        "oncesink demo query",
        "oncesink preview --limit 0",
        "oncesink preview a t/0@1 c",
        "oncesink skip orders/3 --reason x",
        "oncesink skip orders/3 --expect 1",
        "oncesink skip --expect 1 --reason x",
        "oncesink skip a b c --expect 1 --reason x",
        "oncesink reset orders/3 --to 5",
        "oncesink reset orders/3 --to soon --reason x",
        "oncesink reset orders/3 --to=-5 --reason x",
        "oncesink migrate --adopt next",
        "oncesink migrate --adopt perhaps --group g",
    ] {
        assert_eq!(parse(line).expect_err(line).exit_code(), 2, "{line}");
    }
    let empty = ["oncesink", "reset", "orders/3", "--reason", " "];
    assert!(CliArguments::try_parse_from(empty).is_err());
}

#[test]
fn reset_positions_are_parsed() {
    assert_eq!(parse_position("0"), Ok(ResetPosition::Offset(0)));
    assert_eq!(parse_position("stored"), Ok(ResetPosition::Stored));
    assert_eq!(parse_position("latest"), Ok(ResetPosition::Policy(StartPolicy::Latest)));
    assert_eq!(
        parse_position("1970-01-01T00:00:01Z"),
        Ok(ResetPosition::Policy(StartPolicy::Timestamp(1000)))
    );
}

fn help(words: &str) -> String {
    parse(&format!("oncesink {words}--help")).expect_err("the help ends the parsing").to_string()
}

/// Returns the first word of each entry below a heading of the help.
fn entries<'h>(help: &'h str, heading: &str) -> Vec<&'h str> {
    let below = help.lines().skip_while(|line| *line != heading).skip(1);
    let section = below.take_while(|line| line.is_empty() || line.starts_with(' '));
    section
        .filter(|line| !line.starts_with("        "))
        .filter_map(|line| line.split_whitespace().next())
        .collect()
}

#[test]
fn help_lists_the_commands_for_setting_up_then_for_looking_and_then_for_intervening() {
    let expected = [
        "init import demo config preview test migrate check run",
        "status monitor events verify",
        "pause resume skip dead-letters reset dedupe",
        "completions help",
    ];
    assert_eq!(entries(&help(""), "Commands:").join(" "), expected.join(" "));
}

#[test]
fn flags_of_reset_and_verify_have_headings() {
    for (command, heading, flags) in [
        ("reset ", "Moving to a copy of the topic:", "--from --old-topic --same-offsets --reuse-offsets"),
        ("reset ", "Writing records again:", "--write-again --delete-rows --yes"),
        (
            "verify ",
            "Repairing the tables:",
            "--repair --yes --reason --table --offsets --sql --reverse-dir --allow-triggers",
        ),
    ] {
        assert_eq!(entries(&help(command), heading).join(" "), flags);
    }
}

#[test]
fn aliases_work_although_the_help_hides_them() {
    for (command, alias, value) in [
        ("config ", "--resolved", ""),
        ("dead-letters list ", "--reason", " invalid_json"),
        ("dead-letters replay ", "--reason", " invalid_json"),
        ("dead-letters discard ", "--why", " obsolete"),
    ] {
        assert!(!help(command).contains(alias), "{command}{alias}");
        assert!(parse(&format!("oncesink {command}{alias}{value}")).is_ok(), "{command}{alias}");
    }
}

#[test]
fn help_of_import_names_both_kinds_of_kubernetes_resource() {
    let help = help("import ").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(help.contains("a KafkaConnector of Strimzi, or as a Connector of Confluent"), "{help}");
}

#[test]
fn the_placeholder_of_a_suggested_command_is_no_reason() {
    for command in [
        "skip orders/3 --expect 1 --reason",
        "reset orders --to earliest --reason",
        "pause --reason",
        "resume --accept-damage --reason",
        "verify --repair --reason",
        "dedupe keep-ids --reason",
        "dedupe forget-ids --reason",
        "dead-letters discard --reason",
        "dead-letters discard --why",
        "dead-letters delete --reason",
    ] {
        for placeholder in ["...", "\"...\"", "…"] {
            let error = parse(&format!("oncesink {command} {placeholder}")).expect_err(command);
            assert!(error.to_string().contains("this is a placeholder"), "{command}: {error}");
        }
        assert!(parse(&format!("oncesink {command} later...")).is_ok(), "{command}");
    }
}
