//! If one of several sinks in a process fails, it reports the cause immediately and the others continue.

use oncesink_test_support::process::{Launch, Process};

use crate::harness::{PATIENCE, TestPipeline};

/// Two sinks over one topic, each with a group and a table of its own; the first table may be another one.
fn file(pipeline: &TestPipeline, first_table: &str) -> String {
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

fn launch(file: &str, args: &[&str]) -> Launch {
    let mut all = vec!["--config", "oncesink.toml"];
    all.extend(args);
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", file).args(all).env("RUST_LOG", "info")
}

pub(super) async fn says(process: &Process, parts: &[&str]) {
    let parts: Vec<String> = parts.iter().map(|part| (*part).to_owned()).collect();
    process.wait_for_line(move |line| parts.iter().all(|part| line.text.contains(part)), PATIENCE).await;
}

async fn end(process: Process) -> i32 {
    process.terminate();
    process.wait_exit(PATIENCE).await
}

#[tokio::test(flavor = "multi_thread")]
async fn one_waits_for_its_table_and_the_other_flows_on() {
    let mut pipeline = TestPipeline::new("several_table", 2).await;
    pipeline.produce(10).await;
    let list = file(&pipeline, "nowhere");
    let process = launch(&list, &["run"]).start();
    says(&process, &["\"level\":\"WARN\"", "first: ", "no table nowhere", "Create it"]).await;
    pipeline.all_once().await;
    assert!(process.is_running());
    assert_eq!(end(process).await, 3, "one of the two did nothing");
    // Until the end nobody is waited for.
    let both = list.replace(&format!("table = \"{}\"", pipeline.topic), "table = \"nowhere\"");
    let (code, lines) = launch(&both, &["run", "--until-end"]).run(PATIENCE).await;
    assert_eq!(code, 3, "{lines:?}");
    for name in ["first: ", "second: "] {
        assert!(
            lines.iter().any(|line| line.text.contains(name) && line.text.contains("no table")),
            "{lines:?}"
        );
    }
    // `check` names the bad one, and looks at the good one too.
    let (code, lines) = launch(&list, &["check"]).run(PATIENCE).await;
    assert_eq!(code, 3, "{lines:?}");
    assert!(lines.iter().any(|line| line.text.contains("second: exactly once")), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_fails_later_does_not_end_the_other_and_4_is_for_all_of_them() {
    let mut pipeline = TestPipeline::new("several_later", 2).await;
    pipeline.kafka_lines = format!("group.instance.id = \"{}\"\n", pipeline.topic);
    pipeline.schema.execute(&format!("CREATE TABLE copy (LIKE \"{}\")", pipeline.topic)).await;
    let list = file(&pipeline, "copy");
    let process = launch(&list, &["run"]).start();
    pipeline.produce(10).await;
    pipeline.rows_reach_in("copy", 20).await;
    pipeline.all_once().await;

    // Another process bears the same name in the group of the first sink only.
    let (head, second) = list.split_once("[sinks.second]").expect("two sinks");
    let usurper = launch(head, &["run"]).start();
    says(&process, &["first: ended: ", "group.instance.id", "the other sink continues"]).await;
    pipeline.produce(10).await;
    pipeline.all_once().await;
    pipeline.rows_reach_in("copy", 40).await;
    let (kafka, _) = head.split_once("[sinks.first]").expect("a sink");
    let other = launch(&format!("{kafka}[sinks.second]{second}"), &["run"]).start();
    assert_eq!(process.wait_exit(PATIENCE).await, 4, "{}", process.text());
    pipeline.produce(10).await;
    pipeline.all_once().await;
    pipeline.rows_reach_in("copy", 60).await;
    assert_eq!(pipeline.schema.count("copy").await, 60);
    assert_eq!((end(usurper).await, end(other).await), (0, 0));
}

mod reports {
    use oncesink_test_support::eventually;
    use oncesink_test_support::scrape::Http;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn one_of_two_without_its_table_is_seen_everywhere_and_begins_when_it_is_there() {
        let mut pipeline = TestPipeline::new("several_seen", 2).await;
        pipeline.produce(10).await;
        let file = file(&pipeline, "late");
        let process = launch(&file, &["run"]).start();
        let http = Http::of(&process).await;
        let why = "no table late";
        says(&process, &["first: ", why]).await;
        pipeline.all_once().await;
        let up = async |sink| http.scrape().await.value("oncesink_sink_up", &[("sink", sink)]);
        let only_the_first = async || {
            let (status, text) = http.get("/readyz").await;
            let ups = (up("first").await, up("second").await);
            (status == 503 && text.contains(why) && ups == (Some(0.0), Some(1.0))).then_some(())
        };
        eventually(PATIENCE, only_the_first).await;
        let (_, lines) = launch(&file, &["status"]).run(PATIENCE).await;
        assert!(lines.iter().any(|line| line.text.contains("first") && line.text.contains(why)), "{lines:?}");

        pipeline.schema.execute(&format!("CREATE TABLE late (LIKE \"{}\")", pipeline.topic)).await;
        pipeline.rows_reach_in("late", pipeline.expected()).await;
        eventually(PATIENCE, || async { (http.get("/readyz").await.0 == 200).then_some(()) }).await;
        assert_eq!(up("first").await, Some(1.0));
        assert_eq!(end(process).await, 0);
        assert_eq!(pipeline.schema.count("late").await, pipeline.expected());
    }
}
