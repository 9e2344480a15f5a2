//! A relay that delays a broker's fetch responses, or empties them permanently. To the client, everything
//! works except that its fetchers seem never to have started.
//!
//! Other responses pass unchanged. [`Fetches::empty`] does not affect connections that are opened later.

use std::collections::HashMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

use super::network::Way;
use crate::ports;

const FETCH: i16 = 1;
/// The first version of a fetch with compact lists and tagged fields.
const FLEXIBLE: i16 = 12;
/// A broker would hold a fetch that finds nothing for about this long.
const HELD: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
struct Shared {
    opened: AtomicU64,
    begun: Notify,
    /// Connections with a lower number get empty fetch responses.
    starved: AtomicU64,
    emptied: AtomicU64,
    /// The number of connections that have sent a fetch.
    fetching: AtomicU64,
    /// How many milliseconds late a fetch is answered.
    late: AtomicU64,
}

/// The relay; it ends with the runtime on which it was made.
#[derive(Debug)]
pub struct Fetches {
    pub(super) way: Way,
    shared: Arc<Shared>,
}

impl Fetches {
    /// Listens for clients, on behalf of a broker that is started [behind](super::KafkaOptions::behind) it.
    pub async fn relay() -> Self {
        let way = Way { from: ports::free(), to: ports::free() };
        let listener =
            TcpListener::bind((Ipv4Addr::LOCALHOST, way.from)).await.expect("binding the relay's port");
        let relay = Self { way, shared: Arc::default() };
        let shared = Arc::clone(&relay.shared);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let Ok(broker) = TcpStream::connect((Ipv4Addr::LOCALHOST, way.to)).await else { continue };
                let number = shared.opened.fetch_add(1, Ordering::SeqCst);
                let (from_client, to_client) = client.into_split();
                let (from_broker, to_broker) = broker.into_split();
                let asked = Asked::default();
                tokio::spawn(requests(from_client, to_broker, Arc::clone(&asked), Arc::clone(&shared)));
                tokio::spawn(answers(from_broker, to_client, asked, number, Arc::clone(&shared)));
            }
        });
        relay
    }

    /// Returns the `bootstrap.servers` for clients that should connect through the relay.
    pub fn bootstrap(&self) -> String {
        format!("127.0.0.1:{}", self.way.from)
    }

    /// Empties all further fetch responses on the open connections. It first waits for a fetch, because a
    /// client may open that connection only once it has partitions.
    pub async fn empty(&self) {
        self.shared.begun.notified().await;
        self.shared.starved.store(self.shared.opened.load(Ordering::SeqCst), Ordering::SeqCst);
    }

    /// Delays every further fetch response, and the responses that follow it on its connection.
    pub fn delay(&self, by: Duration) {
        self.shared.late.store(by.as_millis() as u64, Ordering::SeqCst);
    }

    /// The number of connections that have sent a fetch.
    pub fn connections(&self) -> u64 {
        self.shared.fetching.load(Ordering::SeqCst)
    }

    /// How many answers were emptied.
    pub fn emptied(&self) -> u64 {
        self.shared.emptied.load(Ordering::SeqCst)
    }
}

/// The API versions of unanswered fetches, by correlation id.
type Asked = Arc<Mutex<HashMap<[u8; 4], i16>>>;

/// Reads a message and strips its length prefix.
async fn read(from: &mut OwnedReadHalf) -> io::Result<Vec<u8>> {
    let length = from.read_u32().await?;
    let mut message = vec![0; length as usize];
    from.read_exact(&mut message).await?;
    Ok(message)
}

async fn write(to: &mut OwnedWriteHalf, message: &[u8]) -> io::Result<()> {
    to.write_u32(message.len() as u32).await?;
    to.write_all(message).await
}

async fn requests(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    asked: Asked,
    shared: Arc<Shared>,
) -> io::Result<()> {
    let mut fetched = false;
    loop {
        let request = read(&mut from).await?;
        // A request starts with its API key, version and correlation id.
        if let [k0, k1, v0, v1, id @ ..] = request.as_slice()
            && i16::from_be_bytes([*k0, *k1]) == FETCH
            && let Some(id) = id.first_chunk()
        {
            asked.lock().expect("the fetches' lock").insert(*id, i16::from_be_bytes([*v0, *v1]));
            shared.begun.notify_one();
            shared.fetching.fetch_add(u64::from(!std::mem::replace(&mut fetched, true)), Ordering::SeqCst);
        }
        write(&mut to, &request).await?;
    }
}

async fn answers(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    asked: Asked,
    number: u64,
    shared: Arc<Shared>,
) -> io::Result<()> {
    loop {
        let mut answer = read(&mut from).await?;
        let id = *answer.first_chunk().expect("an answer begins with its correlation id");
        let fetch = asked.lock().expect("the fetches' lock").remove(&id);
        if fetch.is_some() {
            tokio::time::sleep(Duration::from_millis(shared.late.load(Ordering::SeqCst))).await;
        }
        if let Some(version) = fetch.filter(|_| number < shared.starved.load(Ordering::SeqCst)) {
            tokio::time::sleep(HELD).await;
            answer = nothing(id, version);
            shared.emptied.fetch_add(1, Ordering::SeqCst);
        }
        write(&mut to, &answer).await?;
    }
}

/// Builds a fetch response without partitions, for version 7 or later.
fn nothing(id: [u8; 4], version: i16) -> Vec<u8> {
    // No throttling, no error, no session.
    let head = [0; 4 + 2 + 4];
    if version < FLEXIBLE {
        [&id[..], &head, &[0; 4]].concat()
    } else {
        // A compact array starts with its length plus one. The zeros around it are empty lists of tagged
        // fields.
        [&id[..], &[0], &head, &[1], &[0]].concat()
    }
}
