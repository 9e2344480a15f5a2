//! If one of several sinks in a process fails, it reports the cause immediately and the others continue.

use oncesink_test_support::process::{Launch, Process};

use crate::harness::{TIMEOUT, TestPipeline};

/// Returns a configuration file with two sinks that read the same topic in separate consumer groups. The
/// first sink writes to `first_table`, and the second to the pipeline's table.
fn two_sinks_config(pipeline: &TestPipeline, first_table: &str) -> String {
    let topic = &pipeline.topic;
    let sink = |name: &str, group: &str, table: &str| {
        format!(
            "[sinks.{name}]\ntopics = [\"{topic}\"]\ngroup = \"{group}\"\ntable = {{ table = \"{table}\" }}\ntarget = {{ kind = \"postgres\", url = \"{}\" }}\n",
            pipeline.url
        )
    };
    format!(
        "[kafka]\nbrokers = \"{}\"\n{}\n[http]\nlisten = \"127.0.0.1:0\"\n{}{}",
        pipeline.kafka.bootstrap(),
        pipeline.kafka_lines,
        sink("first", &format!("{topic}-first"), first_table),
        sink("second", topic, topic)
    )
}

fn launch(config: &str, args: &[&str]) -> Launch {
    let mut all = vec!["--config", "oncesink.toml"];
    all.extend(args);
    Launch::new(env!("CARGO_BIN_EXE_oncesink"))
        .file("oncesink.toml", config)
        .args(all)
        .env("RUST_LOG", "info")
}

/// Waits for a log line that contains all of `parts`.
pub(super) async fn wait_for_log(process: &Process, parts: &[&str]) {
    let parts: Vec<String> = parts.iter().map(|part| (*part).to_owned()).collect();
    process.wait_for_line(move |line| parts.iter().all(|part| line.text.contains(part)), TIMEOUT).await;
}

/// Sends SIGTERM to the process and returns its exit code.
async fn terminate_and_wait(process: Process) -> i32 {
    process.terminate();
    process.wait_exit(TIMEOUT).await
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_table_of_one_sink_does_not_block_the_other() {
    let mut pipeline = TestPipeline::new("several_table", 2).await;
    pipeline.produce(10).await;
    let config = two_sinks_config(&pipeline, "nowhere");

    let process = launch(&config, &["run"]).start();
    wait_for_log(&process, &["\"level\":\"WARN\"", "first: ", "no table nowhere", "Create it"]).await;
    pipeline.wait_for_all_rows().await;
    assert!(process.is_running());

    assert_eq!(terminate_and_wait(process).await, 3, "the exit code must show that one sink never started");

    // With `--until-end`, a sink does not wait for a missing table.
    let both_missing = config.replace(&format!("table = \"{}\"", pipeline.topic), "table = \"nowhere\"");
    let (code, lines) = launch(&both_missing, &["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 3, "{lines:?}");
    for name in ["first: ", "second: "] {
        assert!(
            lines.iter().any(|line| line.text.contains(name) && line.text.contains("no table")),
            "{lines:?}"
        );
    }

    // `check` fails because of the first sink, but it still checks the second one.
    let (code, lines) = launch(&config, &["check"]).run(TIMEOUT).await;
    assert_eq!(code, 3, "{lines:?}");
    assert!(lines.iter().any(|line| line.text.contains("second: exactly once")), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn process_exits_only_after_all_sinks_have_failed() {
    let mut pipeline = TestPipeline::new("several_later", 2).await;
    pipeline.kafka_lines = format!("group.instance.id = \"{}\"\n", pipeline.topic);
    pipeline.schema.execute(&format!("CREATE TABLE copy (LIKE \"{}\")", pipeline.topic)).await;
    let config = two_sinks_config(&pipeline, "copy");

    let process = launch(&config, &["run"]).start();
    pipeline.produce(10).await;
    pipeline.wait_for_rows_in("copy", 20).await;
    pipeline.wait_for_all_rows().await;

    // Another process fences the first sink by joining its consumer group with the same `group.instance.id`.
    let (first_only, second) = config.split_once("[sinks.second]").expect("two sinks");
    let first_replacement = launch(first_only, &["run"]).start();
    wait_for_log(&process, &["first: ended: ", "group.instance.id", "the other sink continues"]).await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    pipeline.wait_for_rows_in("copy", 40).await;

    // Once the second sink is fenced as well, the process exits with code 4.
    let (kafka, _) = first_only.split_once("[sinks.first]").expect("a sink");
    let second_replacement = launch(&format!("{kafka}[sinks.second]{second}"), &["run"]).start();
    assert_eq!(process.wait_exit(TIMEOUT).await, 4, "{}", process.text());
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    pipeline.wait_for_rows_in("copy", 60).await;
    assert_eq!(pipeline.schema.count("copy").await, 60);
    assert_eq!(
        (terminate_and_wait(first_replacement).await, terminate_and_wait(second_replacement).await),
        (0, 0)
    );
}

mod reports {
    use oncesink_test_support::eventually;
    use oncesink_test_support::scrape::Http;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn missing_table_is_reported_everywhere_until_it_is_created() {
        let mut pipeline = TestPipeline::new("several_seen", 2).await;
        pipeline.produce(10).await;
        let config = two_sinks_config(&pipeline, "late");

        let process = launch(&config, &["run"]).start();
        let http = Http::of(&process).await;
        let reason = "no table late";
        wait_for_log(&process, &["first: ", reason]).await;
        pipeline.wait_for_all_rows().await;

        let sink_up = async |sink| http.scrape().await.value("oncesink_sink_up", &[("sink", sink)]);
        let only_first_is_down = async || {
            let (status, text) = http.get("/readyz").await;
            let up_values = (sink_up("first").await, sink_up("second").await);
            (status == 503 && text.contains(reason) && up_values == (Some(0.0), Some(1.0))).then_some(())
        };
        eventually(TIMEOUT, only_first_is_down).await;
        let (_, lines) = launch(&config, &["status"]).run(TIMEOUT).await;
        assert!(
            lines.iter().any(|line| line.text.contains("first") && line.text.contains(reason)),
            "{lines:?}"
        );

        pipeline.schema.execute(&format!("CREATE TABLE late (LIKE \"{}\")", pipeline.topic)).await;
        pipeline.wait_for_rows_in("late", pipeline.expected_rows()).await;
        eventually(TIMEOUT, || async { (http.get("/readyz").await.0 == 200).then_some(()) }).await;
        assert_eq!(sink_up("first").await, Some(1.0));
        assert_eq!(terminate_and_wait(process).await, 0);
        assert_eq!(pipeline.schema.count("late").await, pipeline.expected_rows());
    }
}
