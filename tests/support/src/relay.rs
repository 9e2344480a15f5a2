//! The TCP relay that all test proxies are built on.
//!
//! A [`Relay`] accepts connections, and [`forward`] reads one direction of a connection. A proxy supplies the
//! [`Hooks`] that know its protocol and its faults.

use std::io;
use std::net::Ipv4Addr;
use std::time::Instant;

use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::net::{TcpListener, TcpStream, ToSocketAddrs};
use tokio::sync::watch;
use tokio::task::{LocalSet, spawn_local};

/// The maximum number of bytes in one read.
const CHUNK: usize = 65_536;

/// A listener on loopback. It has its own thread and runtime, so a test may block. Dropping it closes all of
/// its connections.
#[derive(Debug)]
pub struct Relay {
    port: u16,
    is_open: watch::Sender<bool>,
}

impl Relay {
    /// Listens on a port from [`free_port`](crate::free_port), and calls `serve` for each client. An error
    /// from `serve` only closes that connection.
    pub fn start(
        port: u16,
        serve: impl AsyncFnOnce(TcpStream) -> io::Result<()> + Clone + Send + 'static,
    ) -> Self {
        let listener = bind(port);
        let (is_open, changes) = watch::channel(true);
        std::thread::spawn(move || {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            LocalSet::new().block_on(&runtime, listen(listener, changes, serve));
        });
        Self { port, is_open }
    }

    /// Returns the port that clients connect to.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the `host:port` that clients connect to.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Closes or reopens the port a moment later. Existing connections are not affected.
    pub fn set_open(&self, is_open: bool) {
        self.is_open.send_replace(is_open);
    }
}

fn bind(port: u16) -> std::net::TcpListener {
    let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("binding a relay's port");
    listener.set_nonblocking(true).expect("a non-blocking listener");
    listener
}

/// Accepts connections until the relay is dropped.
async fn listen(
    mut bound: std::net::TcpListener,
    mut is_open: watch::Receiver<bool>,
    serve: impl AsyncFnOnce(TcpStream) -> io::Result<()> + Clone + 'static,
) {
    let port = bound.local_addr().expect("the relay's address").port();
    loop {
        let listener = TcpListener::from_std(bound).expect("registering a listener");
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    let serve = serve.clone();
                    spawn_local(async move {
                        let (client, _) = accepted?;
                        client.set_nodelay(true)?;
                        serve(client).await
                    });
                }
                closed = is_open.wait_for(|is_open| !is_open) => match closed {
                    Ok(_) => break,
                    Err(_) => return,
                },
            }
        }
        drop(listener);
        if is_open.wait_for(|is_open| *is_open).await.is_err() {
            return;
        }
        bound = bind(port);
    }
}

/// Opens the connection from a relay to its server.
pub async fn connect(server: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(server).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// What a proxy does with one direction of a connection. While a hook waits, nothing more is read. An error
/// from a hook ends [`forward`].
#[expect(async_fn_in_trait, reason = "a connection stays on the thread of its relay")]
pub trait Hooks {
    /// The unit in which data is passed on.
    type Message;

    /// Removes the next message from the buffer, if it is complete.
    fn split(&mut self, buffer: &mut BytesMut) -> Option<Self::Message>;

    /// Is called after each read, with the bytes that are not split yet and the number of new ones.
    async fn on_read(&mut self, _buffer: &[u8], _new_bytes: usize) -> io::Result<()> {
        Ok(())
    }

    /// Passes a message on, or applies a fault to it.
    async fn on_message(&mut self, message: Self::Message) -> io::Result<()>;

    /// Is called when the stream ends, with the bytes of an incomplete last message or with the read error.
    async fn on_end(&mut self, rest: io::Result<&[u8]>) -> io::Result<()> {
        rest.map(drop)
    }
}

/// Passes a stream to the hooks until it ends. `buffer` holds the bytes that were already read from it.
pub async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut buffer: BytesMut,
    mut hooks: impl Hooks,
) -> io::Result<()> {
    loop {
        while let Some(message) = hooks.split(&mut buffer) {
            hooks.on_message(message).await?;
        }
        let new_bytes = match read_chunk(&mut from, &mut buffer).await {
            Ok(new_bytes) => new_bytes,
            Err(error) => return hooks.on_end(Err(error)).await,
        };
        hooks.on_read(&buffer, new_bytes).await?;
        if new_bytes == 0 {
            return hooks.on_end(Ok(&buffer)).await;
        }
    }
}

/// Reads until `split` returns a message, for example during a handshake. The end of the stream is an error.
pub async fn read_message<M>(
    from: &mut (impl AsyncRead + Unpin),
    buffer: &mut BytesMut,
    split: impl Fn(&mut BytesMut) -> Option<M>,
) -> io::Result<M> {
    loop {
        if let Some(message) = split(buffer) {
            return Ok(message);
        }
        if read_chunk(from, buffer).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

async fn read_chunk(from: &mut (impl AsyncRead + Unpin), buffer: &mut BytesMut) -> io::Result<usize> {
    buffer.reserve(CHUNK);
    from.take(CHUNK as u64).read_buf(buffer).await
}

/// Sleeps on a thread, because the timers of the runtime are only accurate to a millisecond.
pub(crate) async fn sleep_until(due: Instant) {
    if Instant::now() < due {
        let sleep = move || std::thread::sleep(due.saturating_duration_since(Instant::now()));
        // This fails only when the relay is shutting down.
        let _ = tokio::task::spawn_blocking(sleep).await;
    }
}

/// Returns the error with which a hook cuts its connection.
pub fn cut() -> io::Error {
    io::ErrorKind::ConnectionAborted.into()
}
