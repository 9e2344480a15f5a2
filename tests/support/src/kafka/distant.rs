//! Provides a relay that makes a broker distant or slow, and counts its requests.
//!
//! Like a broker, it serves one request of a connection at a time. The delays of the network overlap, but the
//! times that the requests take add up. Producers with `acks = 0` are not supported.

use std::collections::{HashMap, HashSet};
use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use kafka_protocol::messages::ApiKey;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use super::network::{Route, split_frame};
use super::replies::replace_address;
use crate::relay::{self, Relay};

/// A running relay. Dropping it closes all of its connections.
#[derive(Debug)]
pub struct DistantBroker {
    link: Arc<Link>,
    relay: Relay,
}

#[derive(Debug)]
struct Link {
    route: Route,
    delay: Duration,
    request_time: Duration,
    requests: AtomicU64,
    /// For each API key, the number of connections that have sent such a request.
    connections: Mutex<HashMap<i16, usize>>,
}

impl DistantBroker {
    /// Starts a relay in front of a single broker on this machine. Each request occupies its connection for
    /// at least `request_time`, and its response then travels for `delay`.
    pub fn in_front_of(address: &str, delay: Duration, request_time: Duration) -> Self {
        let route = Route::to_running_broker(address);
        let link = Arc::new(Link {
            route,
            delay,
            request_time,
            requests: AtomicU64::new(0),
            connections: Mutex::default(),
        });

        let on_thread = Arc::clone(&link);
        let relay = Relay::start(route.from, async move |client| on_thread.serve(client).await);
        Self { link, relay }
    }

    /// Returns the `bootstrap.servers` for clients that should connect through the relay.
    pub fn bootstrap(&self) -> String {
        self.relay.address()
    }

    /// Returns the number of requests of all clients so far.
    pub fn requests(&self) -> u64 {
        self.link.requests.load(Ordering::SeqCst)
    }

    /// Returns the number of connections that have sent a request of this type.
    pub fn connections_with(&self, api: ApiKey) -> usize {
        self.link.connections.lock().expect("the counts").get(&(api as i16)).copied().unwrap_or(0)
    }
}

fn api_key(request: &[u8]) -> i16 {
    i16::from_be_bytes([request[4], request[5]])
}

impl Link {
    async fn serve(&self, mut client: TcpStream) -> io::Result<()> {
        let mut broker = relay::connect((Ipv4Addr::LOCALHOST, self.route.to)).await?;
        let (mut from_client, mut to_client) = client.split();
        let (queue, mut queued) = mpsc::unbounded_channel();

        let requests = async {
            let (mut buffer, mut sent) = (BytesMut::new(), HashSet::new());
            loop {
                let request = relay::read_message(&mut from_client, &mut buffer, split_frame).await?;
                if sent.insert(api_key(&request)) {
                    *self.connections.lock().expect("the counts").entry(api_key(&request)).or_default() += 1;
                }

                let response = self.exchange(&mut broker, &request).await?;
                queue.send((Instant::now() + self.delay, response)).map_err(io::Error::other)?;
            }
        };
        let deliveries = async {
            while let Some((due, response)) = queued.recv().await {
                relay::sleep_until(due).await;
                to_client.write_all(&response).await?;
            }
            Ok(())
        };

        tokio::select! {
            end = requests => end,
            end = deliveries => end,
        }
    }

    async fn exchange(&self, broker: &mut TcpStream, request: &[u8]) -> io::Result<BytesMut> {
        let due = Instant::now() + self.request_time;
        self.requests.fetch_add(1, Ordering::SeqCst);
        broker.write_all(request).await?;

        let mut response = relay::read_message(broker, &mut BytesMut::new(), split_frame).await?;
        let api = ApiKey::try_from(api_key(request));
        if matches!(api, Ok(ApiKey::Metadata | ApiKey::FindCoordinator | ApiKey::DescribeCluster)) {
            replace_address(&mut response, self.route);
        }

        relay::sleep_until(due).await;
        Ok(response)
    }
}
