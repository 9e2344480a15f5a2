//! Forwards both directions of each proxy session. The client's direction is read message by message.
//!
//! A message is forwarded completely or not at all, except by `StallMidway`. A client's disconnect is
//! forwarded as the end of its stream, so the server still runs what it has received, as it would without a
//! proxy.

use std::future::pending;
use std::io;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedWriteHalf;

use super::fault::{Action, Outgoing, Transaction};
use super::wire::postgres::{self, Opening};
use super::wire::{self, Frame, ProtocolState, Request, mysql};
use super::{Protocol, Shared};
use crate::relay::{self, Hooks};

/// Runs a session until it ends or all sessions are cut.
pub(super) async fn serve(client: TcpStream, shared: &Shared) -> io::Result<()> {
    let mut cuts = shared.cuts.subscribe();

    tokio::select! {
        end = run(client, shared) => end,
        _ = cuts.changed() => Ok(()),
    }
}

/// The state that the two directions of a session share.
#[derive(Debug, Default)]
struct Progress {
    /// The number of responses that the client has requested. In Postgres, each ends with ReadyForQuery.
    expected: u64,
    /// The number of responses that the server has completed.
    ready: u64,
    discard: Option<Discard>,
}

/// The response with this number and all later ones are discarded.
#[derive(Debug, Clone, Copy)]
struct Discard {
    number: u64,
    then_stall: bool,
}

async fn run(mut client: TcpStream, shared: &Shared) -> io::Result<()> {
    let mut buffer = BytesMut::new();
    let (server, protocol): (_, Box<dyn ProtocolState>) = match shared.protocol {
        Protocol::Postgres => match open_postgres(&mut client, shared, &mut buffer).await? {
            Some(server) => (server, Box::new(postgres::Session::default())),
            None => return Ok(()),
        },
        Protocol::Mysql => (open_mysql(&mut client, shared).await?, Box::new(mysql::Session::default())),
    };
    shared.seen().sessions += 1;

    let protocol = Mutex::new(protocol);
    let progress = Mutex::new(Progress { expected: 1, ..Progress::default() });
    let (from_client, to_client) = client.into_split();
    let (from_server, to_server) = server.into_split();
    let requests = Requests {
        shared,
        progress: &progress,
        protocol: &protocol,
        transaction: Transaction::default(),
        to_server,
    };
    let responses = Responses { shared, progress: &progress, protocol: &protocol, to_client };

    tokio::select! {
        end = relay::forward(from_client, buffer, requests) => end,
        end = relay::forward(from_server, BytesMut::new(), responses) => end,
    }
}

/// Connects to the server and forwards the startup message. Returns `None` for a cancel request.
async fn open_postgres(
    client: &mut TcpStream,
    shared: &Shared,
    buffer: &mut BytesMut,
) -> io::Result<Option<TcpStream>> {
    let opening = loop {
        match relay::read_message(client, buffer, postgres::opening).await? {
            Opening::Encryption => client.write_all(b"N").await?,
            opening => break opening,
        }
    };

    let mut server = connect(shared).await?;
    match opening {
        Opening::Startup(packet) => server.write_all(&packet).await?,
        Opening::Cancel(packet) => {
            server.write_all(&packet).await?;
            server.read_buf(buffer).await?;
            return Ok(None);
        }
        Opening::Encryption => unreachable!("handled above"),
    }
    Ok(Some(server))
}

/// Connects to the server and forwards its greeting.
async fn open_mysql(client: &mut TcpStream, shared: &Shared) -> io::Result<TcpStream> {
    let mut server = connect(shared).await?;
    let greeting = relay::read_message(&mut server, &mut BytesMut::new(), mysql::greeting).await?;
    client.write_all(greeting.bytes()).await?;
    Ok(server)
}

async fn connect(shared: &Shared) -> io::Result<TcpStream> {
    wait_while_black_hole(shared).await;
    relay::connect(&shared.server).await
}

/// Waits while the proxy is a black hole.
async fn wait_while_black_hole(shared: &Shared) {
    let _ = shared.is_black_hole.subscribe().wait_for(|is_black_hole| !is_black_hole).await;
}

fn lock<'a>(protocol: &'a Mutex<Box<dyn ProtocolState>>) -> MutexGuard<'a, Box<dyn ProtocolState>> {
    protocol.lock().expect("the protocol state's lock")
}

fn take(protocol: &Mutex<Box<dyn ProtocolState>>, buffer: &mut BytesMut) -> Option<Frame> {
    lock(protocol).take(buffer)
}

/// The direction from the client to the server.
struct Requests<'a> {
    shared: &'a Shared,
    progress: &'a Mutex<Progress>,
    protocol: &'a Mutex<Box<dyn ProtocolState>>,
    transaction: Transaction,
    to_server: OwnedWriteHalf,
}

impl Hooks for Requests<'_> {
    type Message = Frame;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<Frame> {
        take(self.protocol, buffer)
    }

    async fn on_message(&mut self, frame: Frame) -> io::Result<()> {
        self.wait_while_blocked().await;
        self.handle(&frame).await
    }

    /// Forwards the end of the stream, and leaves it to the server to close the session.
    async fn on_end(&mut self, _: io::Result<&[u8]>) -> io::Result<()> {
        self.wait_while_blocked().await;
        self.to_server.shutdown().await?;
        pending().await
    }
}

impl Requests<'_> {
    async fn wait_while_blocked(&self) {
        wait_while_black_hole(self.shared).await;
        if self.is_blocked_by_fault() {
            pending::<()>().await;
        }
    }

    async fn handle(&mut self, frame: &Frame) -> io::Result<()> {
        let message = lock(self.protocol).on_request(frame);
        let commits = matches!(&message.request, Request::Statement(sql) if wire::commits(sql));
        let action = match &message.request {
            Request::Statement(sql) => {
                if wire::begins(sql) {
                    self.transaction = Transaction::default();
                }
                self.transaction.statements.push(sql.clone());
                self.shared.seen().commits += u64::from(commits);
                self.shared.action(&Outgoing::Statement { sql, commits }, &self.transaction)
            }
            Request::CopyData(bytes) => {
                self.transaction.copied += bytes;
                self.shared.action(&Outgoing::CopyData, &self.transaction)
            }
            Request::Other => None,
        };

        if let Some(action) = action {
            self.apply(action, frame).await?;
        }

        self.progress().expected += u64::from(message.expects_ready);
        self.shared.seen().trips += u64::from(message.waits);
        match action {
            Some(Action::ReplaceText(from, to)) => {
                self.to_server.write_all(&replace_text(frame.bytes(), from, to)).await?;
            }
            _ => self.to_server.write_all(frame.bytes()).await?,
        }

        if commits {
            self.shared.seen().commits_forwarded += 1;
            self.transaction = Transaction::default();
        }
        Ok(())
    }

    /// Fails if the session is to be closed without forwarding the message.
    async fn apply(&mut self, action: Action, frame: &Frame) -> io::Result<()> {
        match action {
            Action::CutBefore => {
                self.shared.seen().cuts += 1;
                return Err(relay::cut());
            }
            Action::StallBefore | Action::StallMidway => {
                if action == Action::StallMidway {
                    let (half, _) = frame.bytes().split_at(frame.bytes().len() / 2);
                    self.to_server.write_all(half).await?;
                }
                self.progress().discard = Some(Discard { number: 0, then_stall: true });
                self.shared.seen().stalls += 1;
                pending::<()>().await;
            }
            Action::CutAfter | Action::StallAfter => {
                let mut progress = self.progress();
                let number = progress.expected + 1;
                progress.discard = Some(Discard { number, then_stall: action == Action::StallAfter });
            }
            Action::Delay(time) => {
                let _held = Held::new(self.shared);
                tokio::time::sleep(time).await;
            }
            Action::Hold => {
                let mut releases = self.shared.releases.subscribe();
                let _held = Held::new(self.shared);
                let _ = releases.changed().await;
            }
            Action::HoldAlive => self.hold_alive().await?,
            Action::ReplaceText(..) => {}
            Action::Count => self.shared.seen().counted += 1,
        }
        Ok(())
    }

    /// Waits for a release. Meanwhile, it keeps sending a message that has no effect and gets no response.
    async fn hold_alive(&mut self) -> io::Result<()> {
        const FLUSH: &[u8] = b"H\0\0\0\x04";
        const CLOSE_UNKNOWN_STATEMENT: &[u8] = b"\x05\0\0\0\x19\0\0\0\0";
        let message = match self.shared.protocol {
            Protocol::Postgres => FLUSH,
            Protocol::Mysql => CLOSE_UNKNOWN_STATEMENT,
        };

        let mut releases = self.shared.releases.subscribe();
        let _held = Held::new(self.shared);
        while tokio::time::timeout(Duration::from_secs(1), releases.changed()).await.is_err() {
            self.to_server.write_all(message).await?;
        }
        Ok(())
    }

    /// Whether a fault prevents any further message of this session from reaching the server.
    fn is_blocked_by_fault(&self) -> bool {
        let progress = self.progress();
        progress.discard.is_some_and(|discard| progress.expected >= discard.number)
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().expect("the progress lock")
    }
}

/// Replaces a text with another of the same length, so that all length fields stay valid.
fn replace_text(bytes: &[u8], from: &str, to: &str) -> Vec<u8> {
    assert_eq!(from.len(), to.len(), "{from} and {to} must have the same length");
    let mut bytes = bytes.to_vec();
    let found = bytes.windows(from.len()).position(|window| window == from.as_bytes());
    let start = found.unwrap_or_else(|| panic!("{from} is not in the message"));
    bytes[start..start + from.len()].copy_from_slice(to.as_bytes());
    bytes
}

/// Counts a message as held for as long as it lives, also when its session is cut meanwhile.
struct Held<'a>(&'a Shared);

impl<'a> Held<'a> {
    fn new(shared: &'a Shared) -> Self {
        shared.seen().held += 1;
        Self(shared)
    }
}

impl Drop for Held<'_> {
    fn drop(&mut self) {
        self.0.seen().held -= 1;
    }
}

/// The direction from the server to the client.
struct Responses<'a> {
    shared: &'a Shared,
    progress: &'a Mutex<Progress>,
    protocol: &'a Mutex<Box<dyn ProtocolState>>,
    to_client: OwnedWriteHalf,
}

/// The frames that arrived together. They are sent in one write.
#[derive(Default)]
struct Response {
    /// The frames that no fault discards.
    forwarded: BytesMut,
    /// The fault whose discarded response is now complete.
    completed: Option<Discard>,
}

impl Hooks for Responses<'_> {
    type Message = Response;

    fn split(&mut self, buffer: &mut BytesMut) -> Option<Response> {
        let mut response: Option<Response> = None;
        while let Some(frame) = take(self.protocol, buffer) {
            let response = response.get_or_insert_default();
            let message = lock(self.protocol).on_response(&frame);
            self.shared.seen().commits_applied += u64::from(message.committed);

            let mut progress = self.progress.lock().expect("the progress lock");
            let discard = progress.discard.filter(|discard| progress.ready + 1 >= discard.number);
            progress.ready += u64::from(message.ready);
            match discard {
                None => response.forwarded.extend_from_slice(frame.bytes()),
                Some(discard) if progress.ready == discard.number => response.completed = Some(discard),
                Some(_) => {}
            }
        }
        response
    }

    async fn on_message(&mut self, response: Response) -> io::Result<()> {
        wait_while_black_hole(self.shared).await;
        // The server must finish its work even if the client has disconnected.
        let _ = self.to_client.write_all(&response.forwarded).await;

        match response.completed {
            Some(Discard { then_stall: true, .. }) => {
                self.shared.seen().stalls += 1;
                pending().await
            }
            Some(_) => {
                self.shared.seen().cuts += 1;
                Err(relay::cut())
            }
            None => Ok(()),
        }
    }

    async fn on_end(&mut self, _: io::Result<&[u8]>) -> io::Result<()> {
        let discard = self.progress.lock().expect("the progress lock").discard;
        if discard.is_some_and(|discard| discard.then_stall) {
            // The client does not learn that the server has ended the session.
            pending::<()>().await;
        }
        Ok(())
    }
}
