//! Sinks of one file that would pass records to each other forever.

use oncesink_test_support::process::Launch;

use crate::harness::TIMEOUT;

/// Loads a configuration, and returns the exit code and the output. Each sink is given as its topics, its
/// output and extra lines. The sinks are named `s0`, `s1` and so on.
async fn load_config(sinks: &[(&str, &str, &str)]) -> (i32, String) {
    let sections = sinks.iter().enumerate().map(|(nth, (topics, output, lines))| {
        format!("[sinks.s{nth}]\ntopics = [{topics}]\n{lines}\ntarget = {{ kind = 'kafka', topic = '{output}' }}\n")
    });
    let file = format!("kafka.brokers = 'unused:9092'\n{}", sections.collect::<String>());

    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file);
    let (code, lines) = launch.args(["config", "--resolved"]).run(TIMEOUT).await;
    (code, lines.iter().map(|line| &*line.text).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_loop_is_a_configuration_error() {
    let loops: [(&[_], &str); 3] = [
        (
            &[("'a'", "b", "into_rows = 'accept'"), ("'b'", "a", "")],
            "sink s1 writes it to a, then sink s0 writes it to b",
        ),
        (
            &[("'^in[.]'", "mid.${topic}", ""), ("'^mid[.]'", "out", ""), ("'out'", "in.again", "")],
            "s2 writes it to in.again, then sink s0 writes it to mid.in.again, then sink s1 writes it to out",
        ),
        (
            &[("'a'", "b", "on_bad_record = 'dead-letter'"), ("'^.*dead-letters'", "a", "")],
            "sink s0 writes it to s0.dead-letters",
        ),
    ];

    for (sinks, cycle) in loops {
        let (code, output) = load_config(sinks).await;
        assert!(code == 2 && output.contains("oncesink.toml:") && output.contains(cycle), "{code}: {output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chain_that_ends_is_accepted() {
    let chains: [&[_]; 3] = [
        &[("'a'", "b", ""), ("'b'", "c", ""), ("'a', 'b'", "c", "")],
        &[("'a', 'c'", "${topic}.out", ""), ("'a.out'", "c", "")],
        &[("'a'", "b", ""), ("'^.*dead-letters'", "a", "")],
    ];

    for sinks in chains {
        let (code, output) = load_config(sinks).await;
        assert_eq!(code, 0, "{output}");
    }
}
