//! Injects network faults between clients and brokers. Each broker has a relay in front of it, and advertises
//! the relay's address to the clients that connect through it.
//!
//! A relay [in front of](Network::in_front_of) a broker that is not configured for it rewrites the address in
//! the replies. Otherwise, bytes pass unchanged unless a fault is active. The `client.id` in the first
//! request identifies a connection's client. The relays have their own thread and runtime, so a test may
//! block.

use std::collections::HashMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::BytesMut;
use kafka_protocol::messages::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{oneshot, watch};

use super::replies::{InFlight, Loss, LostReply, Replies, Reply};
use super::snare::{Awaited, Cut, Harm, Late, Snare, Snares};
use crate::ports;

/// The bytes of a request before the client id: size, API key, version, correlation id and the id's length.
const HEADER: usize = 14;
const CHUNK: usize = 65_536;

/// The port that clients connect to, and the broker port that it forwards to.
#[derive(Debug, Clone, Copy)]
pub(super) struct Way {
    pub(super) from: u16,
    pub(super) to: u16,
}

/// Whether a client's traffic is forwarded, delayed or held.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Pace {
    #[default]
    Prompt,
    Late(Duration),
    Silent,
}

/// The faults that apply to a client's connections.
#[derive(Debug, Clone, Copy, Default)]
struct Weather {
    pace: Pace,
    /// `cuts` counts how often all connections were cut, and `halves` how often only the brokers' side was
    /// closed.
    cuts: u64,
    halves: u64,
}

/// A client, by its id.
#[derive(Debug, Default)]
struct Client {
    weather: watch::Sender<Weather>,
    opened: AtomicU64,
    broken: AtomicU64,
    late: AtomicU64,
    snares: Snares,
    replies: Replies,
    /// The number of forwarded requests, by API key.
    requests: Mutex<HashMap<i16, u64>>,
}

/// Counts of one client since the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Connections {
    /// Connections that reached a broker.
    pub opened: u64,
    /// Connections that were cut or left half open.
    pub broken: u64,
    /// Pieces of traffic that were delayed.
    pub late: u64,
}

type Clients = Mutex<HashMap<String, Arc<Client>>>;

/// The relays of a cluster. Dropping it closes all connections.
#[derive(Debug)]
pub struct Network {
    ways: Vec<Way>,
    clients: Arc<Clients>,
    // Dropped with the network, which ends the thread.
    _end: oneshot::Sender<()>,
}

impl Network {
    /// Starts one relay for each broker.
    pub(super) fn start(brokers: u16) -> Self {
        Self::along((0..brokers).map(|_| Way { from: ports::free(), to: ports::free() }).collect())
    }

    /// Starts a relay in front of a running broker, such as the shared one.
    ///
    /// # Panics
    /// Unless the address is that of a single broker on this machine.
    pub fn in_front_of(address: &str) -> Self {
        let port = address.strip_prefix("127.0.0.1:").or_else(|| address.strip_prefix("localhost:"));
        let to = port.and_then(|port| port.parse().ok()).expect("the address of one local broker");
        Self::along(vec![Way { from: ports::free(), to }])
    }

    fn along(ways: Vec<Way>) -> Self {
        let bind = |way: &Way| {
            let listener =
                std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, way.from)).expect("binding a relay's port");
            listener.set_nonblocking(true).expect("a listener for the runtime");
            (listener, way.to)
        };
        let listeners: Vec<_> = ways.iter().map(bind).collect();
        let clients = Arc::<Clients>::default();
        let (end, ended) = oneshot::channel::<()>();
        let on_thread = Arc::clone(&clients);
        std::thread::Builder::new()
            .name("network".into())
            .spawn(move || {
                let runtime =
                    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
                runtime.block_on(async {
                    for (listener, to) in listeners {
                        let listener = TcpListener::from_std(listener).expect("a listener of the runtime");
                        tokio::spawn(listen(listener, to, Arc::clone(&on_thread)));
                    }
                    let _ = ended.await;
                });
            })
            .expect("starting the network's thread");
        Self { ways, clients, _end: end }
    }

    /// Returns the ports for a broker. Broker ids start at 1.
    pub(super) fn way(&self, id: i32) -> Way {
        self.ways[id as usize - 1]
    }

    /// Returns the `bootstrap.servers` for clients that should connect through the relay.
    pub fn bootstrap(&self) -> String {
        let addresses: Vec<String> = self.ways.iter().map(|way| format!("127.0.0.1:{}", way.from)).collect();
        addresses.join(",")
    }

    /// Cuts each connection of the client in the middle of its next message.
    pub fn cut(&self, client: &str) {
        self.change(client, |weather| weather.cuts += 1);
    }

    /// Closes the brokers' side of the client's connections without telling the client, and discards what it
    /// sends on them. New connections work.
    pub fn half_open(&self, client: &str) {
        self.change(client, |weather| weather.halves += 1);
    }

    /// Delays all further traffic of the client, in both directions.
    pub fn delay(&self, client: &str, late: Duration) {
        self.change(client, |weather| weather.pace = Pace::Late(late));
    }

    /// Holds all traffic of the client in both directions. New connections are accepted but held too, and
    /// none is closed.
    pub fn silence(&self, client: &str) {
        self.change(client, |weather| weather.pace = Pace::Silent);
    }

    /// Ends `delay` and `silence`, and delivers the traffic that was held.
    pub fn pass(&self, client: &str) {
        self.change(client, |weather| weather.pace = Pace::Prompt);
    }

    /// The client's next EndTxn loses its connection, so that the client sends it again; the first copy
    /// reaches the broker late.
    pub fn delay_end(&self, client: &str, late: Late) -> Snare {
        known(&self.clients, client).snares.lay(ApiKey::EndTxn, Harm::Late(late))
    }

    /// The client's next EndTxn loses its connection.
    pub fn cut_end(&self, client: &str, cut: Cut) -> Snare {
        known(&self.clients, client).snares.lay(ApiKey::EndTxn, Harm::Cut(cut))
    }

    /// Holds the client's next request of this type, and all later ones on its connection, until it is
    /// released or discarded.
    pub fn hold(&self, client: &str, api: ApiKey) -> Snare {
        known(&self.clients, client).snares.lay(api, Harm::Hold)
    }

    /// The broker carries out one request of this client, but the reply is lost.
    pub fn lose_reply(&self, client: &str, reply: Reply, loss: Loss) -> LostReply {
        known(&self.clients, client).replies.lose(reply, loss)
    }

    /// The broker seems to implement this request only up to the `highest` version, or not at all.
    pub fn limit_versions(&self, client: &str, api: ApiKey, highest: Option<i16>) {
        known(&self.clients, client).replies.limit_versions(api, highest);
    }

    /// The broker seems to have the `reported` cluster id, or none, instead of its `real` one.
    pub fn replace_cluster_id(&self, client: &str, real: &str, reported: Option<&str>) {
        known(&self.clients, client).replies.replace_cluster_id(real, reported);
    }

    /// Returns how many of the client's Metadata requests asked for its permissions on topics.
    pub fn permission_checks(&self, client: &str) -> u64 {
        known(&self.clients, client).replies.permission_checks()
    }

    /// Returns the type of every request that the client has sent.
    pub fn request_types(&self, client: &str) -> Vec<ApiKey> {
        let client = known(&self.clients, client);
        let requests = client.requests.lock().expect("the requests' lock");
        requests.keys().map(|key| ApiKey::try_from(*key).expect("a known API key")).collect()
    }

    /// How many requests of this kind have passed from the client to a broker.
    pub fn requests(&self, client: &str, api: ApiKey) -> u64 {
        let client = known(&self.clients, client);
        let requests = client.requests.lock().expect("the requests' lock");
        requests.get(&(api as i16)).copied().unwrap_or(0)
    }

    /// Returns the connection counters of a client.
    pub fn seen(&self, client: &str) -> Connections {
        let client = known(&self.clients, client);
        let count = |counter: &AtomicU64| counter.load(Ordering::SeqCst);
        Connections {
            opened: count(&client.opened),
            broken: count(&client.broken),
            late: count(&client.late),
        }
    }

    fn change(&self, client: &str, change: impl FnOnce(&mut Weather)) {
        known(&self.clients, client).weather.send_modify(change);
    }
}

fn known(clients: &Clients, id: &str) -> Arc<Client> {
    Arc::clone(clients.lock().expect("the clients' lock").entry(id.to_owned()).or_default())
}

async fn listen(listener: TcpListener, broker: u16, clients: Arc<Clients>) {
    loop {
        if let Ok((stream, _)) = listener.accept().await {
            let clients = Arc::clone(&clients);
            // A broken connection is closed on both sides, so the error needs no handling.
            tokio::spawn(async move { drop(connection(stream, broker, &clients).await) });
        }
    }
}

async fn connection(mut near: TcpStream, broker: u16, clients: &Clients) -> io::Result<()> {
    near.set_nodelay(true)?;
    let mut first = vec![0; HEADER];
    near.read_exact(&mut first).await?;
    let length = i16::from_be_bytes([first[HEADER - 2], first[HEADER - 1]]).max(0);
    first.resize(HEADER + length as usize, 0);
    near.read_exact(&mut first[HEADER..]).await?;
    let client = known(clients, &String::from_utf8_lossy(&first[HEADER..]));

    let mut weather = client.weather.subscribe();
    passes(&client, &mut weather).await;
    let begin = *weather.borrow();
    let mut far = TcpStream::connect((Ipv4Addr::LOCALHOST, broker)).await?;
    far.set_nodelay(true)?;
    client.opened.fetch_add(1, Ordering::SeqCst);

    let in_flight = InFlight::new(Way { from: near.local_addr()?.port(), to: broker });
    let ((from_near, to_near), (from_far, to_far)) = (near.split(), far.split());
    let awaited = Awaited::default();
    let flow = |from, to, read: &[u8]| Flow {
        from,
        to,
        read: read.into(),
        client: &client,
        in_flight: &in_flight,
        cuts: begin.cuts,
    };
    let there = flow(from_near, to_far, &first).requests(broker, &awaited);
    let back = flow(from_far, to_near, &[]).answers(&awaited);
    tokio::select! {
        done = async { tokio::try_join!(there, back) } => return done.map(drop),
        _ = weather.wait_for(|now| now.halves != begin.halves) => {}
    }
    drop((far, awaited));
    client.broken.fetch_add(1, Ordering::SeqCst);
    // Discard the client's data until it closes the connection.
    while near.read(&mut first).await? > 0 {}
    Ok(())
}

/// Waits while the client's traffic is held or delayed.
async fn passes(client: &Client, weather: &mut watch::Receiver<Weather>) {
    let pace = weather.borrow_and_update().pace;
    if let Pace::Late(late) = pace {
        tokio::time::sleep(late).await;
        client.late.fetch_add(1, Ordering::SeqCst);
    }
    let _ = weather.wait_for(|now| now.pace != Pace::Silent).await;
}

/// One direction of a connection. It runs until it has forwarded the end of the stream, and fails if the
/// connection breaks or is cut.
struct Flow<'a> {
    from: ReadHalf<'a>,
    to: WriteHalf<'a>,
    /// Bytes that have not been forwarded yet.
    read: BytesMut,
    client: &'a Client,
    in_flight: &'a InFlight,
    cuts: u64,
}

impl Flow<'_> {
    async fn requests(mut self, broker: u16, awaited: &Awaited) -> io::Result<()> {
        while let Some(frame) = self.frame().await? {
            if self.client.snares.pass(&frame, broker, awaited).await.is_err() {
                return Err(self.broken());
            }
            self.client.replies.sent(&frame, self.in_flight);
            self.to.write_all(&frame).await?;
            let api = i16::from_be_bytes([frame[4], frame[5]]);
            *self.client.requests.lock().expect("the requests' lock").entry(api).or_default() += 1;
        }
        Ok(())
    }

    async fn answers(mut self, awaited: &Awaited) -> io::Result<()> {
        while let Some(mut frame) = self.frame().await? {
            awaited.came(&frame);
            match self.client.replies.received(&mut frame, self.in_flight) {
                None => self.to.write_all(&frame).await?,
                Some(Loss::Swallow) => {}
                Some(Loss::Cut) => return Err(self.broken()),
            }
        }
        Ok(())
    }

    /// Reads the next request or response, including its size prefix.
    async fn frame(&mut self) -> io::Result<Option<BytesMut>> {
        let mut weather = self.client.weather.subscribe();
        loop {
            let size = self.read.first_chunk().map(|size| 4 + u32::from_be_bytes(*size) as usize);
            if let Some(size) = size.filter(|size| *size <= self.read.len()) {
                return Ok(Some(self.read.split_to(size)));
            }
            self.read.reserve(CHUNK);
            let count = (&mut self.from).take(CHUNK as u64).read_buf(&mut self.read).await?;
            passes(self.client, &mut weather).await;
            if weather.borrow().cuts != self.cuts {
                self.to.write_all(&self.read[..self.read.len() - count.div_ceil(2)]).await?;
                return Err(self.broken());
            }
            if count == 0 {
                self.to.write_all(&self.read).await?;
                return self.to.shutdown().await.map(|()| None);
            }
        }
    }

    fn broken(&self) -> io::Error {
        self.client.broken.fetch_add(1, Ordering::SeqCst);
        io::ErrorKind::ConnectionAborted.into()
    }
}
