//! Injects network faults between clients and brokers. Each broker has a relay in front of it, and advertises
//! the relay's address to the clients that connect through it.
//!
//! A relay [in front of](Network::in_front_of) a broker that is not configured for it rewrites the address in
//! the replies. Otherwise, bytes pass unchanged unless a fault is active. The `client.id` in the first
//! request identifies a connection's client.

use std::cell::Cell;
use std::collections::HashMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::BytesMut;
use kafka_protocol::messages::ApiKey;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::net::tcp::WriteHalf;
use tokio::sync::watch;

use super::first_batch::{FirstBatch, FirstBatchFault};
use super::replies::{InFlight, Loss, LostReply, Replies, Reply};
use super::request_fault::{AwaitedResponses, Cut, FaultKind, Late, RequestFault, RequestFaults};
use crate::ports;
use crate::relay::{self, Hooks, Relay};

/// The bytes of a request before the client id: size, API key, version, correlation id and the id's length.
const HEADER_SIZE: usize = 14;

/// The port that clients connect to, and the broker port that it forwards to.
#[derive(Debug, Clone, Copy)]
pub(super) struct Route {
    pub(super) from: u16,
    pub(super) to: u16,
}

impl Route {
    /// Chooses a port in front of the single local broker at this address.
    pub(super) fn to_running_broker(address: &str) -> Self {
        let port = address.strip_prefix("127.0.0.1:").or_else(|| address.strip_prefix("localhost:"));
        let to = port.and_then(|port| port.parse().ok()).expect("the address of one local broker");
        Self { from: ports::free(), to }
    }
}

/// Whether a client's traffic is forwarded, delayed or held.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Traffic {
    #[default]
    Forwarded,
    Delayed(Duration),
    Held,
}

/// The faults that apply to a client's connections.
#[derive(Debug, Clone, Copy, Default)]
struct Faults {
    traffic: Traffic,
    /// How often all connections were cut.
    cuts: u64,
    /// How often only the brokers' side of the connections was closed.
    half_opens: u64,
}

/// The faults and counters of one `client.id`.
#[derive(Debug, Default)]
struct Client {
    faults: watch::Sender<Faults>,
    opened: AtomicU64,
    broken: AtomicU64,
    late: AtomicU64,
    request_faults: RequestFaults,
    first_batch: FirstBatchFault,
    replies: Replies,
    /// The number of forwarded requests, by API key.
    requests: Mutex<HashMap<i16, u64>>,
}

/// The counters of one client since the network was started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Connections {
    /// Connections that reached a broker.
    pub opened: u64,
    /// Connections that were cut or left half open.
    pub broken: u64,
    /// Reads and connection attempts that were delayed.
    pub late: u64,
}

type Clients = Mutex<HashMap<String, Arc<Client>>>;

/// The relays of a cluster. Dropping it closes all connections.
#[derive(Debug)]
pub struct Network {
    routes: Vec<Route>,
    clients: Arc<Clients>,
    _relays: Vec<Relay>,
}

impl Network {
    /// Starts one relay for each broker.
    pub(super) fn start(brokers: u16) -> Self {
        Self::with_routes((0..brokers).map(|_| Route { from: ports::free(), to: ports::free() }).collect())
    }

    /// Starts a relay in front of a running broker, such as the shared one.
    ///
    /// # Panics
    /// If the address is not that of a single broker on this machine.
    pub fn in_front_of(address: &str) -> Self {
        Self::with_routes(vec![Route::to_running_broker(address)])
    }

    fn with_routes(routes: Vec<Route>) -> Self {
        let clients = Arc::<Clients>::default();
        let mut relays = Vec::new();
        for &route in &routes {
            let clients = Arc::clone(&clients);
            relays.push(Relay::start(route.from, async move |stream| serve(stream, route, &clients).await));
        }
        Self { routes, clients, _relays: relays }
    }

    /// Returns the ports for a broker. Broker ids start at 1.
    pub(super) fn route(&self, id: i32) -> Route {
        self.routes[id as usize - 1]
    }

    /// Returns the `bootstrap.servers` for clients that should connect through the relay.
    pub fn bootstrap(&self) -> String {
        let addresses: Vec<String> =
            self.routes.iter().map(|route| format!("127.0.0.1:{}", route.from)).collect();
        addresses.join(",")
    }

    /// Cuts each connection of the client in the middle of its next message.
    pub fn cut(&self, client: &str) {
        self.change(client, |faults| faults.cuts += 1);
    }

    /// Closes the brokers' side of the client's connections without notifying the client, and discards what
    /// it sends on them. New connections work.
    pub fn half_open(&self, client: &str) {
        self.change(client, |faults| faults.half_opens += 1);
    }

    /// Delays all further traffic of the client, in both directions.
    pub fn delay(&self, client: &str, delay: Duration) {
        self.change(client, |faults| faults.traffic = Traffic::Delayed(delay));
    }

    /// Holds all traffic of the client in both directions. New connections are accepted but held too, and
    /// none is closed.
    pub fn silence(&self, client: &str) {
        self.change(client, |faults| faults.traffic = Traffic::Held);
    }

    /// Ends `delay` and `silence`, and delivers the traffic that was held.
    pub fn pass(&self, client: &str) {
        self.change(client, |faults| faults.traffic = Traffic::Forwarded);
    }

    /// Cuts the connection of the client's next EndTxn, so that the client sends it again. The first copy
    /// reaches the broker late.
    pub fn delay_end(&self, client: &str, late: Late) -> RequestFault {
        client_state(&self.clients, client).request_faults.add(ApiKey::EndTxn, FaultKind::Late(late))
    }

    /// Cuts the connection of the client's next EndTxn.
    pub fn cut_end(&self, client: &str, cut: Cut) -> RequestFault {
        client_state(&self.clients, client).request_faults.add(ApiKey::EndTxn, FaultKind::Cut(cut))
    }

    /// Holds the client's next request of this type, and all later ones on its connection, until it is
    /// released or discarded.
    pub fn hold(&self, client: &str, api: ApiKey) -> RequestFault {
        client_state(&self.clients, client).request_faults.add(api, FaultKind::Hold)
    }

    /// Drops the reply to one request of this client, after the broker has executed the request.
    pub fn lose_reply(&self, client: &str, reply: Reply, loss: Loss) -> LostReply {
        client_state(&self.clients, client).replies.lose(reply, loss)
    }

    /// Answers the client's first batch for a topic with `NOT_LEADER_OR_FOLLOWER`, once it has sent a second one.
    pub fn fail_first_batch(&self, client: &str, topic: &str, fate: FirstBatch) {
        client_state(&self.clients, client).first_batch.arm(topic, fate);
    }

    /// Makes the broker seem to implement this request only up to the `highest` version, or not at all.
    pub fn limit_versions(&self, client: &str, api: ApiKey, highest: Option<i16>) {
        client_state(&self.clients, client).replies.limit_versions(api, highest);
    }

    /// Makes the broker seem to have the `reported` cluster id, or none, instead of its `real` one.
    pub fn replace_cluster_id(&self, client: &str, real: &str, reported: Option<&str>) {
        client_state(&self.clients, client).replies.replace_cluster_id(real, reported);
    }

    /// Makes every setting with the `real` value seem to have the `reported` one, which must be as long.
    pub fn replace_setting(&self, client: &str, real: &'static str, reported: &'static str) {
        client_state(&self.clients, client).replies.replace_setting(real, reported);
    }

    /// Sets whether the Metadata replies to this client list no brokers.
    pub fn hide_brokers(&self, client: &str, are_hidden: bool) {
        client_state(&self.clients, client).replies.hide_brokers(are_hidden);
    }

    /// Sets whether the heartbeats of the consumer protocol deliver no assignment to this client.
    pub fn hide_assignments(&self, client: &str, are_hidden: bool) {
        client_state(&self.clients, client).replies.hide_assignments(are_hidden);
    }

    /// Returns how many of the client's Metadata requests asked for its permissions on topics.
    pub fn permission_checks(&self, client: &str) -> u64 {
        client_state(&self.clients, client).replies.permission_checks()
    }

    /// Returns how many of the client's Metadata requests asked for all topics.
    pub fn topic_listings(&self, client: &str) -> u64 {
        client_state(&self.clients, client).replies.topic_listings()
    }

    /// Returns the type of every request that the client has sent.
    pub fn request_types(&self, client: &str) -> Vec<ApiKey> {
        let client = client_state(&self.clients, client);
        let requests = client.requests.lock().expect("the requests' lock");
        requests.keys().map(|key| ApiKey::try_from(*key).expect("a known API key")).collect()
    }

    /// Returns how many requests of this type were forwarded from the client to a broker.
    pub fn requests(&self, client: &str, api: ApiKey) -> u64 {
        let client = client_state(&self.clients, client);
        let requests = client.requests.lock().expect("the requests' lock");
        requests.get(&(api as i16)).copied().unwrap_or(0)
    }

    /// Returns the connection counters of a client.
    pub fn seen(&self, client: &str) -> Connections {
        let client = client_state(&self.clients, client);
        let count = |counter: &AtomicU64| counter.load(Ordering::SeqCst);
        Connections {
            opened: count(&client.opened),
            broken: count(&client.broken),
            late: count(&client.late),
        }
    }

    fn change(&self, client: &str, change: impl FnOnce(&mut Faults)) {
        client_state(&self.clients, client).faults.send_modify(change);
    }
}

fn client_state(clients: &Clients, id: &str) -> Arc<Client> {
    Arc::clone(clients.lock().expect("the clients' lock").entry(id.to_owned()).or_default())
}

/// Returns the `client.id` of the first request, and leaves the request in the buffer.
fn client_id(buffer: &mut BytesMut) -> Option<String> {
    let (header, rest) = buffer.split_at_checked(HEADER_SIZE)?;
    let length = i16::from_be_bytes(*header.last_chunk()?).max(0);
    Some(String::from_utf8_lossy(rest.get(..length as usize)?).into_owned())
}

/// Removes a complete request or response from the buffer, including its size prefix.
pub(super) fn split_frame(buffer: &mut BytesMut) -> Option<BytesMut> {
    let size = 4 + u32::from_be_bytes(*buffer.first_chunk()?) as usize;
    (size <= buffer.len()).then(|| buffer.split_to(size))
}

async fn serve(mut client_stream: TcpStream, route: Route, clients: &Clients) -> io::Result<()> {
    let mut buffer = BytesMut::new();
    let client =
        client_state(clients, &relay::read_message(&mut client_stream, &mut buffer, client_id).await?);

    wait_while_held(&client).await;
    let mut faults = client.faults.subscribe();
    let initial = *faults.borrow();
    let mut broker_stream = relay::connect((Ipv4Addr::LOCALHOST, route.to)).await?;
    client.opened.fetch_add(1, Ordering::SeqCst);

    let in_flight = InFlight::new(route);
    let awaited = AwaitedResponses::default();
    let first_batch = Cell::default();
    let (from_client, to_client) = client_stream.split();
    let (from_broker, to_broker) = broker_stream.split();
    let flow = |direction, to| Flow {
        direction,
        to,
        broker_port: route.to,
        client: &client,
        in_flight: &in_flight,
        awaited: &awaited,
        first_batch: &first_batch,
        initial_cuts: initial.cuts,
    };

    let requests = relay::forward(from_client, buffer, flow(Direction::Requests, to_broker));
    let responses = relay::forward(from_broker, BytesMut::new(), flow(Direction::Responses, to_client));
    tokio::select! {
        end = async { tokio::try_join!(requests, responses) } => return end.map(drop),
        _ = faults.wait_for(|now| now.half_opens != initial.half_opens) => {}
    }

    drop(broker_stream);
    drop(awaited);
    client.broken.fetch_add(1, Ordering::SeqCst);

    // Discard the client's data until it closes the connection.
    tokio::io::copy(&mut client_stream, &mut tokio::io::sink()).await.map(drop)
}

/// Waits while the client's traffic is held or delayed.
async fn wait_while_held(client: &Client) {
    let traffic = client.faults.borrow().traffic;
    if let Traffic::Delayed(delay) = traffic {
        tokio::time::sleep(delay).await;
        client.late.fetch_add(1, Ordering::SeqCst);
    }

    let _ = client.faults.subscribe().wait_for(|now| now.traffic != Traffic::Held).await;
}

/// What one direction of a connection carries.
#[derive(Clone, Copy)]
pub(super) enum Direction {
    Requests,
    Responses,
}

/// Applies a client's faults to one direction of a connection.
struct Flow<'a> {
    direction: Direction,
    to: WriteHalf<'a>,
    broker_port: u16,
    client: &'a Client,
    in_flight: &'a InFlight,
    awaited: &'a AwaitedResponses,
    /// The correlation id of the batch that is going to fail, if it was sent on this connection.
    first_batch: &'a Cell<Option<[u8; 4]>>,
    /// The value of [`Faults::cuts`] when the connection was opened.
    initial_cuts: u64,
}

impl Hooks for Flow<'_> {
    type Message = BytesMut;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<BytesMut> {
        split_frame(buffer)
    }

    async fn on_read(&mut self, buffer: &[u8], new_bytes: usize) -> io::Result<()> {
        wait_while_held(self.client).await;
        if self.client.faults.borrow().cuts != self.initial_cuts {
            self.to.write_all(&buffer[..buffer.len() - new_bytes.div_ceil(2)]).await?;
            return Err(self.cut_connection());
        }
        Ok(())
    }

    async fn on_message(&mut self, mut frame: BytesMut) -> io::Result<()> {
        match self.direction {
            Direction::Requests => self.on_request(&mut frame).await,
            Direction::Responses => self.on_response(frame).await,
        }
    }

    async fn on_end(&mut self, rest: io::Result<&[u8]>) -> io::Result<()> {
        self.to.write_all(rest?).await?;
        self.to.shutdown().await
    }
}

impl Flow<'_> {
    async fn on_request(&mut self, frame: &mut [u8]) -> io::Result<()> {
        if self.client.request_faults.intercept(frame, self.broker_port, self.awaited).await.is_err() {
            return Err(self.cut_connection());
        }

        if let Some(correlation) = self.client.first_batch.on_request(frame) {
            self.first_batch.set(Some(correlation));
        }
        self.client.replies.sent(frame, self.in_flight);
        self.to.write_all(frame).await?;

        let api = i16::from_be_bytes([frame[4], frame[5]]);
        *self.client.requests.lock().expect("the requests' lock").entry(api).or_default() += 1;
        Ok(())
    }

    async fn on_response(&mut self, mut frame: BytesMut) -> io::Result<()> {
        self.awaited.on_response(&frame);
        if self.first_batch.get().is_some_and(|correlation| frame[4..8] == correlation) {
            self.client.first_batch.fail(&mut frame).await;
        }

        match self.client.replies.received(&mut frame, self.in_flight) {
            None => self.to.write_all(&frame).await,
            Some(Loss::Swallow) => Ok(()),
            Some(Loss::Cut) => Err(self.cut_connection()),
        }
    }

    /// Counts the connection as broken, and returns the error that closes it.
    fn cut_connection(&self) -> io::Error {
        self.client.broken.fetch_add(1, Ordering::SeqCst);
        relay::cut()
    }
}
