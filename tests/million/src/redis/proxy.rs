//! A proxy in front of Redis that catches a write of counters, before or after the server has run it.
//!
//! Each instance has its own port, so that a caught write identifies its instance. A connection passes one
//! request and its reply at a time.

use std::io::{self, BufRead, Read};
use std::net::Ipv4Addr;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use bytes::{Buf, BytesMut};
use oncesink_test_support::free_port;
use oncesink_test_support::relay::{self, Hooks, Relay};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedWriteHalf;
use tokio::sync::{mpsc, oneshot};

use super::counters::PREFIX;

/// The moment at which a write is caught.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    /// The server has not received the request.
    BeforeServer,
    /// The server has replied, and the client has not received the reply.
    AfterServer,
}

struct Trap {
    moment: Moment,
    /// The number of writes that still pass.
    passes: i64,
    catcher: oneshot::Sender<CaughtWrite>,
}

/// The proxy of one server.
#[derive(Clone)]
pub(super) struct Proxy {
    server_port: u16,
    trap: Arc<Mutex<Option<Trap>>>,
}

impl Proxy {
    pub(super) fn new(server_port: u16) -> Self {
        Self { server_port, trap: Arc::default() }
    }

    /// Opens a port for an instance.
    pub(super) fn listen(&self, instance: usize) -> Relay {
        let proxy = self.clone();
        Relay::start(free_port(), async move |client: TcpStream| {
            // While the server is down, the client's connection is closed at once.
            let server = relay::connect((Ipv4Addr::LOCALHOST, proxy.server_port)).await?;
            let (from_client, to_client) = client.into_split();
            let session = Session { proxy, instance, to_client, server, replies: BytesMut::new() };
            relay::forward(from_client, BytesMut::new(), session).await
        })
    }

    /// Lets `passes` writes through, and catches the next one.
    pub(super) fn catch(&self, moment: Moment, passes: i64) -> oneshot::Receiver<CaughtWrite> {
        let (catcher, caught) = oneshot::channel();
        *self.trap.lock().expect("the trap's lock") = Some(Trap { moment, passes, catcher });
        caught
    }

    /// Counts a write that has reached `moment`, and returns the catcher if it is to be caught.
    fn catcher(&self, moment: Moment) -> Option<oneshot::Sender<CaughtWrite>> {
        let mut slot = self.trap.lock().expect("the trap's lock");
        slot.as_mut().filter(|trap| trap.moment == moment)?.passes -= 1;
        slot.take_if(|trap| trap.passes < 0).map(|trap| trap.catcher)
    }
}

/// A write that the proxy is holding back. Dropping it closes the connection on both sides.
pub(super) struct CaughtWrite {
    /// The instance that sent the write.
    pub(super) instance: usize,
    commands: mpsc::UnboundedSender<Command>,
}

/// What a session does with its caught write.
enum Command {
    DisconnectClient,
    /// The session reports on this channel that the server has replied.
    Deliver(oneshot::Sender<()>),
}

impl CaughtWrite {
    /// Closes the connection on the client's side only.
    pub(super) fn disconnect_client(&self) {
        self.commands.send(Command::DisconnectClient).expect("the session is waiting");
    }

    /// Sends the request to the server, even if the client is gone. Returns whether the server replied.
    pub(super) async fn deliver(self) -> bool {
        let (sender, replied) = oneshot::channel();
        self.commands.send(Command::Deliver(sender)).expect("the session is waiting");
        replied.await.is_ok()
    }
}

struct Session {
    proxy: Proxy,
    instance: usize,
    to_client: OwnedWriteHalf,
    server: TcpStream,
    /// The read buffer of `server`.
    replies: BytesMut,
}

impl Hooks for Session {
    type Message = Message;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<Message> {
        Message::split(buffer)
    }

    async fn on_message(&mut self, request: Message) -> io::Result<()> {
        let is_write = request.writes_counters();
        if is_write && let Some(catcher) = self.proxy.catcher(Moment::BeforeServer) {
            return self.hold(&request, catcher).await;
        }
        let reply = self.send(&request).await?;
        if is_write && let Some(catcher) = self.proxy.catcher(Moment::AfterServer) {
            return self.hold(&request, catcher).await;
        }
        self.to_client.write_all(&reply.bytes).await
    }
}

impl Session {
    /// Waits until the caught write is delivered or dropped.
    async fn hold(&mut self, request: &Message, catcher: oneshot::Sender<CaughtWrite>) -> io::Result<()> {
        let (commands, mut received) = mpsc::unbounded_channel();
        let _ = catcher.send(CaughtWrite { instance: self.instance, commands });
        while let Some(command) = received.recv().await {
            match command {
                Command::DisconnectClient => {
                    // The client may be gone already.
                    let _ = self.to_client.shutdown().await;
                }
                Command::Deliver(replied) => {
                    let reply = self.send(request).await?;
                    let _ = replied.send(());
                    return self.to_client.write_all(&reply.bytes).await;
                }
            }
        }
        Err(relay::cut())
    }

    /// Sends a request to the server, and returns the reply.
    async fn send(&mut self, request: &Message) -> io::Result<Message> {
        self.server.write_all(&request.bytes).await?;
        relay::read_message(&mut self.server, &mut self.replies, Message::split).await
    }
}

/// One request or reply in the Redis protocol.
#[derive(Default)]
struct Message {
    bytes: Vec<u8>,
    /// The positions of its bulk strings, which are the words of a request.
    words: Vec<Range<usize>>,
}

impl Message {
    /// Removes the next message from the buffer, if it is complete.
    fn split(buffer: &mut BytesMut) -> Option<Self> {
        let message = Self::read(&mut &buffer[..]).ok()?;
        buffer.advance(message.bytes.len());
        Some(message)
    }

    fn read(from: &mut impl BufRead) -> io::Result<Self> {
        let mut message = Self::default();
        let mut values_left = 1;
        while values_left > 0 {
            values_left -= 1;
            let start = message.bytes.len();
            from.read_until(b'\n', &mut message.bytes)?;
            let [kind, text @ .., b'\r', b'\n'] = &message.bytes[start..] else {
                return Err(io::ErrorKind::UnexpectedEof.into());
            };
            // A null has the length -1, and nothing follows it.
            let length = str::from_utf8(text).ok().and_then(|text| text.parse::<usize>().ok());
            match (*kind, length) {
                (b'*' | b'~', Some(length)) => values_left += length,
                (b'%', Some(length)) => values_left += 2 * length,
                (b'$' | b'=' | b'!', Some(length)) => {
                    let start = message.bytes.len();
                    message.bytes.resize(start + length + 2, 0);
                    Read::read_exact(from, &mut message.bytes[start..])?;
                    message.words.push(start..start + length);
                }
                _ => {}
            }
        }
        Ok(message)
    }

    /// Returns whether this is a script call with a counter among its keys.
    fn writes_counters(&self) -> bool {
        let mut words = self.words.iter().map(|word| &self.bytes[word.clone()]);
        let is_script = words.next().is_some_and(|command| command.starts_with(b"EVAL"));
        let keys = words.nth(1).and_then(|count| str::from_utf8(count).ok()?.parse().ok());
        is_script && words.take(keys.unwrap_or(0)).any(|key| key.starts_with(PREFIX.as_bytes()))
    }
}
