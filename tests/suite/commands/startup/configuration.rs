//! Configuration errors exit with 2 and name the file, line and key. No server is contacted.

use super::fixture::{Row, Run};

const fn wrong(
    what: &'static str,
    file: &'static [(&'static str, &'static str)],
    expected: &'static [&'static str],
) -> Row {
    Row { what, sql: "", file, exit: 2, expected, run: Run::Ends }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_configuration_files_are_rejected() {
    let rows = vec![
        wrong(
            "no topics",
            &[("topics = ", "topcis = ")],
            &["oncesink.toml:8: unknown option \"topcis\" in [sinks.s]; did you mean \"topics\"?"],
        ),
        wrong(
            "an unknown section",
            &[("[http]", "[htpp]")],
            &["oncesink.toml:4: unknown option \"htpp\"", "did you mean \"http\"?"],
        ),
        wrong("not TOML", &[("group = \"@s\"", "group = @s")], &["oncesink.toml:9"]),
        wrong(
            "a forced property",
            &[("[http]", "\"enable.auto.commit\" = true\n[http]")],
            &["oncesink.toml:4: ", "enable.auto.commit"],
        ),
        wrong(
            "an unknown property",
            &[("[http]", "\"sesion.timeout.ms\" = 1\n[http]")],
            &["oncesink.toml:4: ", "sesion.timeout.ms", "session.timeout.ms"],
        ),
        wrong(
            "a time without a unit",
            &[("group = \"@s\"", "drain = \"20\"")],
            &["oncesink.toml:9: ", "drain"],
        ),
        wrong(
            "an unknown kind",
            &[("kind = \"postgres\"", "kind = \"oracle\"")],
            &["oncesink.toml:12: ", "oracle", "postgres"],
        ),
        wrong(
            "a URL of another kind",
            &[("\"@url\"", "\"mysql://h/d\"")],
            &["oncesink.toml:13: ", "postgres://"],
        ),
        wrong(
            "an unknown key of the table",
            &[("table = \"@t\"", "tabel = \"@t\"")],
            &["oncesink.toml:16: unknown option \"tabel\"", "did you mean \"table\"?"],
        ),
        wrong(
            "a format that is detected automatically",
            &[("table = \"@t\"", "format = \"avro\"")],
            &["oncesink.toml:16: ", "remove format", "[schema_registry]"],
        ),
        wrong(
            "a mode without its key",
            &[("table = \"@t\"", "mode = \"replace\"")],
            &["oncesink.toml:15: ", "key = [\"order_id\"]"],
        ),
    ];
    super::all("file", rows).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mistake_in_a_list_of_sections_ends_run() {
    use crate::harness::{TIMEOUT, TestPipeline};

    let pipeline = TestPipeline::new("section_list", 1).await;
    let file = format!(
        "{}[[sinks.ledger.table]]\n[[sinks.ledger.table]]\nmode = 'upsert'\ndelete = 'none'\nkey = ['nope']\n",
        pipeline.config()
    );
    let process = pipeline.command(&["run"]).file("oncesink.toml", &file).start();
    let decided = async || (!process.is_running() || process.text().contains("waiting for")).then_some(());
    oncesink_test_support::eventually(TIMEOUT, decided).await;
    assert!(!process.text().contains("waiting for"), "{}", process.text());
    assert_eq!(process.wait_exit(TIMEOUT).await, 3);
    let log = process.text();
    assert!(log.contains("[[sinks.ledger.table]] number 2") && log.contains("nope"), "{log}");
}
