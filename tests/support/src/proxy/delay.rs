//! A proxy that simulates the distance to a database. It delays every reply and counts round trips.
//!
//! It does not read the protocol, so it works with TLS and takes little CPU time from a benchmark. It uses
//! threads, because the timers of the async runtime are only accurate to a millisecond.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::{ports, url};

/// A running proxy that delays replies. Once it is dropped, it accepts no further connections.
pub struct DelayProxy {
    url: String,
    address: SocketAddr,
    round_trips: watch::Receiver<u64>,
    is_dropped: Arc<AtomicBool>,
}

impl DelayProxy {
    /// Starts a proxy in front of the server of a database URL.
    pub fn start(url: &str, delay: Duration) -> Self {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, ports::free()));
        let listener = TcpListener::bind(address).expect("binding the proxy's port");
        let (counter, round_trips) = watch::channel(0);
        let is_dropped = Arc::new(AtomicBool::new(false));
        let (server, must_stop) = (url::address(url).to_owned(), Arc::clone(&is_dropped));
        thread::spawn(move || {
            for client in listener.incoming().take_while(|_| !must_stop.load(Ordering::SeqCst)) {
                let (server, counter) = (server.clone(), counter.clone());
                // After an error, the client sees a closed connection.
                thread::spawn(move || relay(&client?, &TcpStream::connect(server)?, delay, &counter));
            }
        });
        Self { url: url::with_address(url, &address.to_string()), address, round_trips, is_dropped }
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

    /// Waits until there have been more than `limit` round trips.
    pub async fn exceeds(&self, limit: u64) {
        self.round_trips.clone().wait_for(|count| *count > limit).await.expect("the proxy is running");
    }
}

impl Drop for DelayProxy {
    fn drop(&mut self) {
        self.is_dropped.store(true, Ordering::SeqCst);
        // This wakes the thread that accepts connections.
        let _ = TcpStream::connect(self.address);
    }
}

/// Forwards both directions of a connection until it is closed.
fn relay(
    mut client: &TcpStream,
    mut server: &TcpStream,
    delay: Duration,
    counter: &watch::Sender<u64>,
) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let has_reply = &AtomicBool::new(true);
    // The queue lets the parts of a long reply wait at the same time, as they do on a network.
    let (queue, replies) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(move || {
            read_while(client, |request| {
                if has_reply.swap(false, Ordering::SeqCst) {
                    counter.send_modify(|count| *count += 1);
                }
                server.write_all(request).is_ok()
            });
            server.shutdown(Shutdown::Both)
        });
        scope.spawn(move || {
            read_while(server, |reply| queue.send((Instant::now() + delay, reply.to_vec())).is_ok());
        });
        for (due, reply) in replies {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            has_reply.store(true, Ordering::SeqCst);
            if client.write_all(&reply).is_err() {
                break;
            }
        }
        client.shutdown(Shutdown::Both)
    })
}

/// Passes what arrives to `forward`, until the stream ends or `forward` returns false.
fn read_while(mut stream: &TcpStream, mut forward: impl FnMut(&[u8]) -> bool) {
    let mut buffer = vec![0; 256 * 1024];
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        if !forward(&buffer[..length]) {
            break;
        }
    }
}
