//! Integration with systemd and Kubernetes.

use tokio::net::UnixDatagram;

use super::*;

async fn wait_for_notification(socket: &UnixDatagram, expected: &str) -> String {
    let receive = async {
        loop {
            let mut message = Vec::with_capacity(4096);
            socket.recv_buf(&mut message).await.unwrap();
            if let Some(message) =
                String::from_utf8(message).ok().filter(|message| message.contains(expected))
            {
                return message;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, receive).await.expect(expected)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_stopped_partition_is_reported_without_failing_the_probes() {
    let mut pipeline = TestPipeline::new("managers", 1).await;
    pipeline.produce(1).await;
    let launch = pipeline.command(&["run"]);
    let name = launch.path("notify");
    let socket = UnixDatagram::bind(&name).unwrap();
    let process = launch.env("NOTIFY_SOCKET", name.to_str().unwrap()).start();
    wait_for_notification(&socket, "READY=1\nWATCHDOG=1\nSTATUS=running\n").await;

    send_bad_record(&pipeline).await;
    assert!(wait_for_notification(&socket, "/0: stopped").await.contains("WATCHDOG=1"));
    let http = Http::of(&process).await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |(status, _)| *status == 503).await;
    for probe in values(&text("kubernetes/oncesink.yaml"), "path: ") {
        assert_eq!(http.get(probe).await.0, 200, "{probe}");
    }

    process.terminate();
    wait_for_notification(&socket, "STOPPING=1").await;
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_manifest_configures_the_port_that_it_probes() {
    let manifest = text("kubernetes/oncesink.yaml");
    let file = manifest.split_once("oncesink.toml: |").unwrap().1.split_once("---").unwrap().0;
    let file =
        values(&manifest, "mountPath: ").iter().fold(file.to_owned(), |file, mount| file.replace(mount, "."));
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file).file("db", "x");

    let (code, lines) = launch.args(["config", "--resolved"]).run(TIMEOUT).await;
    let listen = format!("0.0.0.0:{}", values(&manifest, "containerPort: ")[0]);
    assert!(code == 0 && lines.iter().any(|line| line.text.contains(&listen)), "{lines:#?}");
}
