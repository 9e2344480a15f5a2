//! If a broker advertises an unreachable address, the error names the broker's setting.

use std::net::TcpListener as Listener;

use oncesink::kafka::MockCluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy};
use tokio::net::{TcpListener, TcpStream};

use crate::harness::{TIMEOUT, command_output};

/// Starts a proxy for a broker that replaces the port in the broker's advertised address.
async fn relay(broker: String, advertised_port: u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let host = broker.rsplit_once(':').expect("a port").0.to_owned();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let server = TcpStream::connect(&broker).await.expect("the broker");
            let host = host.clone();
            let (mut from_client, mut to_client) = client.into_split();
            let (mut from_server, mut to_server) = server.into_split();
            tokio::spawn(async move { copy(&mut from_client, &mut to_server).await });
            tokio::spawn(async move {
                // The responses are small, so each arrives in a single read.
                let mut answer = vec![0; 1 << 20];
                while let Ok(length @ 1..) = from_server.read(&mut answer).await {
                    for port in host.len()..length.saturating_sub(4) {
                        if answer[..port].ends_with(host.as_bytes()) {
                            answer[port..port + 4].copy_from_slice(&u32::from(advertised_port).to_be_bytes());
                        }
                    }
                    if to_client.write_all(&answer[..length]).await.is_err() {
                        return;
                    }
                }
            });
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread")]
async fn unreachable_advertised_address_is_reported_with_the_broker_setting() {
    let cluster = MockCluster::start().expect("a cluster");
    cluster.create_topic("t", 1).expect("a topic");
    let closed = Listener::bind("127.0.0.1:0").expect("a port").local_addr().expect("an address").port();
    let broker = cluster.brokers().split(',').next().expect("a broker").to_owned();
    let address = relay(broker, closed).await;

    let file = |topic: &str| {
        format!(
            "[kafka]\nbrokers = '{address}'\n[http]\nlisten = '127.0.0.1:0'\n[sinks.o]\ntopics = ['{topic}']\n\
             target = {{ kind = 'sqlite', url = 'sqlite:x.db' }}\n"
        )
    };
    let advice = format!(
        "{address} answers, but advertises the address 127.0.0.1:{closed}, which cannot be reached from here: Connection refused. Correct advertised.listeners"
    );

    let runs = ["t", "^t.*"].map(|topic| super::advice::launch(&file(topic), &["run"]).start());
    command_output(super::advice::launch(&file("t"), &["check"]).run(TIMEOUT).await)
        .assert_failure(3, &advice);
    for run in runs {
        let advice = advice.clone();
        run.wait_for_line(move |line| line.text.contains(&advice), TIMEOUT).await;
    }
}
