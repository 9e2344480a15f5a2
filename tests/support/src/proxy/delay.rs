//! Provides a proxy that simulates the distance to a database. It delays every reply and counts round trips.
//!
//! It does not read the protocol, so it works with TLS and takes little CPU time from a benchmark.

use std::cell::Cell;
use std::io;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::net::tcp::WriteHalf;
use tokio::sync::{mpsc, watch};

use crate::relay::{self, Hooks, Relay};
use crate::{ports, url};

/// A running proxy that delays replies. Dropping it closes all of its connections.
pub struct DelayProxy {
    url: String,
    round_trips: watch::Receiver<u64>,
    connections: watch::Receiver<Connections>,
    _relay: Relay,
}

#[derive(Default)]
struct Connections {
    opened: u64,
    open: u64,
    peak: u64,
}

impl DelayProxy {
    /// Starts a proxy in front of the server of a database URL.
    pub fn start(url: &str, delay: Duration) -> Self {
        let (counter, round_trips) = watch::channel(0);
        let (connection_counter, connections) = watch::channel(Connections::default());
        let server = url::address(url).to_owned();
        let relay = Relay::start(ports::free(), async move |client| {
            let server = relay::connect(server).await?;
            connection_counter.send_modify(|connections| {
                connections.opened += 1;
                connections.open += 1;
                connections.peak = connections.peak.max(connections.open);
            });

            let end = serve(client, server, delay, counter).await;
            connection_counter.send_modify(|connections| connections.open -= 1);
            end
        });
        Self { url: url::with_address(url, &relay.address()), round_trips, connections, _relay: relay }
    }

    /// Returns the database URL with the proxy's address.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the number of round trips on all connections so far. A round trip begins when a client sends
    /// something after it has received a reply, so requests that travel together count once.
    pub fn round_trips(&self) -> u64 {
        *self.round_trips.borrow()
    }

    /// Returns the number of connections that have been opened so far.
    pub fn logins(&self) -> u64 {
        self.connections.borrow().opened
    }

    /// Returns the largest number of connections that were open at the same time.
    pub fn peak_connections(&self) -> u64 {
        self.connections.borrow().peak
    }

    /// Waits until there have been more than `limit` round trips.
    pub async fn exceeds(&self, limit: u64) {
        self.round_trips.clone().wait_for(|count| *count > limit).await.expect("the proxy is running");
    }
}

/// Forwards both directions of a connection until it is closed.
async fn serve(
    mut client: TcpStream,
    mut server: TcpStream,
    delay: Duration,
    round_trips: watch::Sender<u64>,
) -> io::Result<()> {
    let (from_client, mut to_client) = client.split();
    let (from_server, to_server) = server.split();
    let has_reply = &Cell::new(true);
    let (queue, mut queued) = mpsc::unbounded_channel();

    let requests =
        relay::forward(from_client, BytesMut::new(), Requests { to_server, has_reply, round_trips });
    let replies = relay::forward(from_server, BytesMut::new(), Replies { delay, queue });
    let deliveries = async {
        while let Some((due, reply)) = queued.recv().await {
            relay::sleep_until(due).await;
            has_reply.set(true);
            to_client.write_all(&reply).await?;
        }
        Ok(())
    };

    tokio::select! {
        end = requests => end,
        (_, end) = async { tokio::join!(replies, deliveries) } => end,
    }
}

/// Forwards requests at once, and counts the round trips.
struct Requests<'a> {
    to_server: WriteHalf<'a>,
    has_reply: &'a Cell<bool>,
    round_trips: watch::Sender<u64>,
}

impl Hooks for Requests<'_> {
    type Message = BytesMut;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<BytesMut> {
        (!buffer.is_empty()).then(|| buffer.split())
    }

    async fn on_message(&mut self, request: BytesMut) -> io::Result<()> {
        if self.has_reply.replace(false) {
            self.round_trips.send_modify(|count| *count += 1);
        }
        self.to_server.write_all(&request).await
    }
}

/// Queues replies, so that the parts of a long reply wait at the same time, as they do on a network.
struct Replies {
    delay: Duration,
    queue: mpsc::UnboundedSender<(Instant, BytesMut)>,
}

impl Hooks for Replies {
    type Message = BytesMut;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<BytesMut> {
        (!buffer.is_empty()).then(|| buffer.split())
    }

    async fn on_message(&mut self, reply: BytesMut) -> io::Result<()> {
        self.queue.send((Instant::now() + self.delay, reply)).map_err(io::Error::other)
    }
}
