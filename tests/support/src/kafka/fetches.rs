//! Provides a relay that delays a broker's fetch responses, or empties them permanently. To the client,
//! everything works except that its fetchers seem never to have started.
//!
//! In other responses, only the broker's address changes. [`Fetches::empty`] does not affect connections
//! that are opened later.

use std::cell::RefCell;
use std::collections::HashMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::BytesMut;
use kafka_protocol::messages::ApiKey;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::net::tcp::WriteHalf;
use tokio::sync::Notify;

use super::network::{Direction, Route, split_frame};
use super::replies::replace_address;
use crate::ports;
use crate::relay::{self, Hooks, Relay};

/// The first version of a fetch with compact lists and tagged fields.
const FIRST_FLEXIBLE_VERSION: i16 = 12;
/// A broker would hold a fetch that finds nothing for about this long.
const EMPTY_FETCH_WAIT: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
struct Shared {
    opened: AtomicU64,
    fetch_received: Notify,
    /// Connections with a lower number get empty fetch responses.
    empty_below: AtomicU64,
    emptied: AtomicU64,
    /// The number of connections that have sent a fetch.
    fetching: AtomicU64,
    /// The delay of each fetch response, in milliseconds.
    delay_ms: AtomicU64,
}

/// A running relay. Dropping it closes all of its connections.
#[derive(Debug)]
pub struct Fetches {
    pub(super) route: Route,
    shared: Arc<Shared>,
    relay: Relay,
}

impl Fetches {
    /// Listens for clients, on behalf of a broker that is started [behind](super::KafkaOptions::behind) it.
    pub async fn relay() -> Self {
        Self::with_route(Route { from: ports::free(), to: ports::free() })
    }

    /// Starts a relay in front of a single running broker on this machine, such as the shared one.
    pub fn in_front_of(address: &str) -> Self {
        Self::with_route(Route::to_running_broker(address))
    }

    fn with_route(route: Route) -> Self {
        let shared = Arc::<Shared>::default();
        let on_thread = Arc::clone(&shared);
        let relay = Relay::start(route.from, async move |client| serve(client, route, &on_thread).await);
        Self { route, shared, relay }
    }

    /// Returns the `bootstrap.servers` for clients that should connect through the relay.
    pub fn bootstrap(&self) -> String {
        self.relay.address()
    }

    /// Empties all further fetch responses on the open connections. It first waits for a fetch, because a
    /// client may open that connection only once it has partitions.
    pub async fn empty(&self) {
        self.shared.fetch_received.notified().await;
        self.shared.empty_below.store(self.shared.opened.load(Ordering::SeqCst), Ordering::SeqCst);
    }

    /// Delays every further fetch response, and the responses that follow it on its connection.
    pub fn delay(&self, by: Duration) {
        self.shared.delay_ms.store(by.as_millis() as u64, Ordering::SeqCst);
    }

    /// Returns the number of connections that have sent a fetch.
    pub fn connections(&self) -> u64 {
        self.shared.fetching.load(Ordering::SeqCst)
    }

    /// Returns the number of responses that were emptied.
    pub fn emptied(&self) -> u64 {
        self.shared.emptied.load(Ordering::SeqCst)
    }
}

async fn serve(mut client: TcpStream, route: Route, shared: &Shared) -> io::Result<()> {
    let mut broker = relay::connect((Ipv4Addr::LOCALHOST, route.to)).await?;
    let number = shared.opened.fetch_add(1, Ordering::SeqCst);

    let (from_client, to_client) = client.split();
    let (from_broker, to_broker) = broker.split();
    let unanswered = &RefCell::default();
    let flow = |direction, to| Flow { direction, to, route, number, shared, unanswered, has_fetched: false };

    tokio::select! {
        end = relay::forward(from_client, BytesMut::new(), flow(Direction::Requests, to_broker)) => end,
        end = relay::forward(from_broker, BytesMut::new(), flow(Direction::Responses, to_client)) => end,
    }
}

/// One direction of a connection.
struct Flow<'a> {
    direction: Direction,
    to: WriteHalf<'a>,
    route: Route,
    /// The number of connections that were opened before this one.
    number: u64,
    shared: &'a Shared,
    /// The API versions of unanswered fetches, by correlation id.
    unanswered: &'a RefCell<HashMap<[u8; 4], i16>>,
    has_fetched: bool,
}

impl Hooks for Flow<'_> {
    type Message = BytesMut;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<BytesMut> {
        split_frame(buffer)
    }

    async fn on_message(&mut self, mut frame: BytesMut) -> io::Result<()> {
        match self.direction {
            Direction::Requests => self.note_request(&frame),
            Direction::Responses => self.edit_response(&mut frame).await,
        }
        self.to.write_all(&frame).await
    }
}

impl Flow<'_> {
    /// A request starts with its size, API key, version and correlation id.
    fn note_request(&mut self, frame: &[u8]) {
        if i16::from_be_bytes([frame[4], frame[5]]) != ApiKey::Fetch as i16 {
            return;
        }

        let version = i16::from_be_bytes([frame[6], frame[7]]);
        let id = *frame[8..].first_chunk().expect("a correlation id");
        self.unanswered.borrow_mut().insert(id, version);

        self.shared.fetch_received.notify_one();
        if !self.has_fetched {
            self.has_fetched = true;
            self.shared.fetching.fetch_add(1, Ordering::SeqCst);
        }
    }

    async fn edit_response(&self, frame: &mut BytesMut) {
        let id = *frame[4..].first_chunk().expect("a correlation id");
        let Some(version) = self.unanswered.borrow_mut().remove(&id) else {
            return replace_address(frame, self.route);
        };

        tokio::time::sleep(Duration::from_millis(self.shared.delay_ms.load(Ordering::SeqCst))).await;
        if self.number < self.shared.empty_below.load(Ordering::SeqCst) {
            tokio::time::sleep(EMPTY_FETCH_WAIT).await;
            let body = empty_response(id, version);
            *frame = (body.len() as u32).to_be_bytes().iter().chain(&body).collect();
            self.shared.emptied.fetch_add(1, Ordering::SeqCst);
        }
    }
}

/// Builds a fetch response without partitions, for version 7 or later.
fn empty_response(id: [u8; 4], version: i16) -> Vec<u8> {
    // The throttle time, the error code and the session id are all zero.
    let head = [0; 4 + 2 + 4];
    if version < FIRST_FLEXIBLE_VERSION {
        [&id[..], &head, &[0; 4]].concat()
    } else {
        // A compact array starts with its length plus one. The zeros around it are empty lists of tagged
        // fields.
        [&id[..], &[0], &head, &[1], &[0]].concat()
    }
}
