//! A proxy in front of Redis that catches a write of counters, before or after the server has run it.
//!
//! Each instance has its own port, so that a caught write identifies its instance. A connection passes one
//! request and its reply at a time.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::thread;

use tokio::sync::oneshot;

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

/// The proxy of one server. Its ports stay open until the process ends.
#[derive(Clone)]
pub(super) struct Proxy {
    server_port: u16,
    trap: Arc<Mutex<Option<Trap>>>,
}

impl Proxy {
    pub(super) fn new(server_port: u16) -> Self {
        Self { server_port, trap: Arc::default() }
    }

    /// Opens a port for an instance, and returns its number.
    pub(super) fn listen(&self, instance: usize) -> u16 {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("binding the proxy's port");
        let (port, proxy) = (listener.local_addr().expect("the proxy's address").port(), self.clone());
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                // While the server is down, the client's connection is closed at once.
                let Ok(server) = TcpStream::connect((Ipv4Addr::LOCALHOST, proxy.server_port)) else {
                    continue;
                };
                let [client, server] = [client, server].map(|stream| {
                    let _ = stream.set_nodelay(true);
                    BufReader::new(stream)
                });
                Session { proxy: proxy.clone(), instance, client, server }.spawn();
            }
        });
        port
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
    session: Session,
    request: Message,
}

impl CaughtWrite {
    /// Returns the instance that sent the write.
    pub(super) fn instance(&self) -> usize {
        self.session.instance
    }

    /// Closes the connection on the client's side only.
    pub(super) fn disconnect_client(&self) {
        let _ = self.session.client.get_ref().shutdown(Shutdown::Both);
    }

    /// Sends the request to the server, even if the client is gone. Returns whether the server replied.
    pub(super) fn deliver(mut self) -> bool {
        let Ok(reply) = self.session.ask(&self.request) else { return false };
        if self.session.client.get_mut().write_all(&reply.bytes).is_ok() {
            self.session.spawn();
        }
        true
    }
}

struct Session {
    proxy: Proxy,
    instance: usize,
    client: BufReader<TcpStream>,
    server: BufReader<TcpStream>,
}

impl Session {
    fn spawn(self) {
        thread::spawn(move || self.relay());
    }

    /// Runs until a write is caught or either side closes the connection.
    fn relay(mut self) -> io::Result<()> {
        loop {
            let request = Message::read(&mut self.client)?;
            let is_write = request.writes_counters();
            let catcher_at = |proxy: &Proxy, moment| if is_write { proxy.catcher(moment) } else { None };
            let mut catcher = catcher_at(&self.proxy, Moment::BeforeServer);
            if catcher.is_none() {
                let reply = self.ask(&request)?;
                catcher = catcher_at(&self.proxy, Moment::AfterServer);
                if catcher.is_none() {
                    self.client.get_mut().write_all(&reply.bytes)?;
                }
            }
            if let Some(catcher) = catcher {
                let _ = catcher.send(CaughtWrite { session: self, request });
                return Ok(());
            }
        }
    }

    fn ask(&mut self, request: &Message) -> io::Result<Message> {
        self.server.get_mut().write_all(&request.bytes)?;
        Message::read(&mut self.server)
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
    fn read(from: &mut impl BufRead) -> io::Result<Self> {
        let (mut message, mut values_left) = (Self::default(), 1);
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
