//! Forwards both directions of each proxy session. The client's direction is read message by message.
//!
//! A message is forwarded whole or not at all, except by `StallMidway`. A client's disconnect is forwarded as
//! the end of its stream, so the server still runs what it has received, as it would without a proxy.

use std::future::pending;
use std::io;
use std::net::Ipv4Addr;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};

use super::fault::{Action, Passing, Transaction};
use super::wire::postgres::{self, Opening};
use super::wire::{self, Dialogue, Frame, Request, mysql};
use super::{Mode, Protocol, Shared};

/// Accepts sessions for ever.
pub(super) async fn listen(listener: TcpListener, shared: Arc<Shared>) {
    let address = listener.local_addr().expect("the proxy's address");
    let mut mode = shared.mode.subscribe();
    let mut open = Some(listener);
    loop {
        let refuses = *mode.borrow_and_update() == Mode::Refuse;
        if refuses {
            open = None;
            if mode.changed().await.is_err() {
                return;
            }
            continue;
        }
        if open.is_none() {
            open = Some(
                TcpListener::bind((Ipv4Addr::LOCALHOST, address.port()))
                    .await
                    .expect("binding the proxy's port again"),
            );
        }
        let listener = open.as_ref().expect("bound above");
        tokio::select! {
            accepted = listener.accept() => {
                if let Ok((client, _)) = accepted {
                    tokio::spawn(session(client, Arc::clone(&shared)));
                }
            }
            changed = mode.changed() => if changed.is_err() { return },
        }
    }
}

async fn session(client: TcpStream, shared: Arc<Shared>) {
    let mut cuts = shared.cuts.subscribe();
    let relay = async {
        let _ = relay(client, &shared).await;
    };
    tokio::select! {
        () = relay => {}
        _ = cuts.changed() => {}
    }
}

/// What the two directions of a session tell each other.
#[derive(Debug, Default)]
struct Answers {
    /// How many ReadyForQuery the server owes or has sent.
    asked: u64,
    ready: u64,
    swallow: Option<Swallow>,
}

/// The answer that ends with the ReadyForQuery of this number, and all after it, are not passed on.
#[derive(Debug, Clone, Copy)]
struct Swallow {
    number: u64,
    then_stall: bool,
}

async fn relay(mut client: TcpStream, shared: &Shared) -> io::Result<()> {
    client.set_nodelay(true)?;
    let mut buffer = BytesMut::new();
    let (server, dialogue): (_, Box<dyn Dialogue>) = match shared.protocol {
        Protocol::Postgres => match open_postgres(&mut client, shared, &mut buffer).await? {
            Some(server) => (server, Box::new(postgres::Session::default())),
            None => return Ok(()),
        },
        Protocol::Mysql => (open_mysql(&mut client, shared).await?, Box::new(mysql::Session::default())),
    };
    shared.seen().sessions += 1;

    let dialogue = Mutex::new(dialogue);
    let answers = Mutex::new(Answers { asked: 1, ..Answers::default() });
    let (from_client, to_client) = client.into_split();
    let (from_server, to_server) = server.into_split();
    let mut requests = Requests {
        shared,
        answers: &answers,
        dialogue: &dialogue,
        transaction: Transaction::default(),
        to_server,
    };
    tokio::select! {
        end = requests.run(from_client, buffer) => end,
        end = answer(shared, &answers, &dialogue, from_server, to_client) => end,
    }
}

/// Connects to the server and forwards the startup message. Returns `None` for a cancel request.
async fn open_postgres(
    client: &mut TcpStream,
    shared: &Shared,
    buffer: &mut BytesMut,
) -> io::Result<Option<TcpStream>> {
    let opening = loop {
        match postgres::opening(buffer) {
            Some(Opening::Encryption) => client.write_all(b"N").await?,
            Some(opening) => break opening,
            None if client.read_buf(buffer).await? == 0 => return Ok(None),
            None => {}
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
        Opening::Encryption => unreachable!("answered above"),
    }
    Ok(Some(server))
}

/// Connects to the server and forwards its greeting.
async fn open_mysql(client: &mut TcpStream, shared: &Shared) -> io::Result<TcpStream> {
    let mut server = connect(shared).await?;
    let mut buffer = BytesMut::new();
    let greeting = loop {
        match mysql::greeting(&mut buffer) {
            Some(greeting) => break greeting,
            None if server.read_buf(&mut buffer).await? == 0 => {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            None => {}
        }
    };
    client.write_all(greeting.bytes()).await?;
    Ok(server)
}

async fn connect(shared: &Shared) -> io::Result<TcpStream> {
    pass(shared).await;
    let server = TcpStream::connect(&shared.server).await?;
    server.set_nodelay(true)?;
    Ok(server)
}

/// Waits while the proxy is a black hole.
async fn pass(shared: &Shared) {
    let mut mode = shared.mode.subscribe();
    let _ = mode.wait_for(|mode| *mode != Mode::BlackHole).await;
}

fn dialogue<'a>(of: &'a Mutex<Box<dyn Dialogue>>) -> MutexGuard<'a, Box<dyn Dialogue>> {
    of.lock().expect("the dialogue's lock")
}

fn take(of: &Mutex<Box<dyn Dialogue>>, buffer: &mut BytesMut) -> Option<Frame> {
    dialogue(of).take(buffer)
}

/// The direction from the client to the server.
struct Requests<'a> {
    shared: &'a Shared,
    answers: &'a Mutex<Answers>,
    dialogue: &'a Mutex<Box<dyn Dialogue>>,
    transaction: Transaction,
    to_server: OwnedWriteHalf,
}

impl Requests<'_> {
    /// Runs until a fault closes the session. If the client's stream ends, that is forwarded, and the server
    /// closes the session.
    async fn run(&mut self, mut from_client: OwnedReadHalf, mut buffer: BytesMut) -> io::Result<()> {
        loop {
            while let Some(frame) = take(self.dialogue, &mut buffer) {
                pass(self.shared).await;
                if self.is_over() {
                    pending::<()>().await;
                }
                if self.handle(&frame).await?.is_break() {
                    return Ok(());
                }
            }
            if !matches!(from_client.read_buf(&mut buffer).await, Ok(1..)) {
                pass(self.shared).await;
                if self.is_over() {
                    pending::<()>().await;
                }
                self.to_server.shutdown().await?;
                pending::<()>().await;
            }
        }
    }

    async fn handle(&mut self, frame: &Frame) -> io::Result<ControlFlow<()>> {
        let asked = dialogue(self.dialogue).asked(frame);
        let commits = matches!(&asked.request, Request::Statement(sql) if wire::commits(sql));
        let action = match &asked.request {
            Request::Statement(sql) => {
                if wire::begins(sql) {
                    self.transaction = Transaction::default();
                }
                self.transaction.statements.push(sql.clone());
                self.shared.seen().commits += u64::from(commits);
                self.shared.action(&Passing::Statement { sql, commits }, &self.transaction)
            }
            Request::CopyData(bytes) => {
                self.transaction.copied += bytes;
                self.shared.action(&Passing::CopyData, &self.transaction)
            }
            Request::Other => None,
        };
        if let Some(action) = action
            && self.act(action, frame).await?.is_break()
        {
            return Ok(ControlFlow::Break(()));
        }
        self.answers().asked += u64::from(asked.owes_ready);
        self.shared.seen().trips += u64::from(asked.waits);
        match action {
            Some(Action::Respell(from, to)) => {
                self.to_server.write_all(&respelt(frame.bytes(), from, to)).await?;
            }
            _ => self.to_server.write_all(frame.bytes()).await?,
        }
        if commits {
            self.shared.seen().commits_forwarded += 1;
            self.transaction = Transaction::default();
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Breaks if the session is to be closed without forwarding the message.
    async fn act(&mut self, action: Action, frame: &Frame) -> io::Result<ControlFlow<()>> {
        match action {
            Action::CutBefore => {
                self.shared.seen().cuts += 1;
                return Ok(ControlFlow::Break(()));
            }
            Action::StallBefore | Action::StallMidway => {
                if action == Action::StallMidway {
                    let (half, _) = frame.bytes().split_at(frame.bytes().len() / 2);
                    self.to_server.write_all(half).await?;
                }
                self.answers().swallow = Some(Swallow { number: 0, then_stall: true });
                self.shared.seen().stalls += 1;
                pending::<()>().await;
            }
            Action::CutAfter | Action::StallAfter => {
                let mut answers = self.answers();
                let number = answers.asked + 1;
                answers.swallow = Some(Swallow { number, then_stall: action == Action::StallAfter });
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
            Action::Respell(..) => {}
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Whether a fault prevents any further message of this session from reaching the server.
    fn is_over(&self) -> bool {
        let answers = self.answers();
        answers.swallow.is_some_and(|swallow| answers.asked >= swallow.number)
    }

    fn answers(&self) -> MutexGuard<'_, Answers> {
        self.answers.lock().expect("the answers' lock")
    }
}

/// Replaces a text with another of the same length, so that all length fields stay valid.
fn respelt(bytes: &[u8], from: &str, to: &str) -> Vec<u8> {
    assert_eq!(from.len(), to.len(), "{from} and {to} have one length");
    let mut bytes = bytes.to_vec();
    let found = bytes.windows(from.len()).position(|words| words == from.as_bytes());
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

/// The direction from the server to the client. Ends when the server does, or after an answer that was
/// swallowed.
async fn answer(
    shared: &Shared,
    answers: &Mutex<Answers>,
    of: &Mutex<Box<dyn Dialogue>>,
    mut from_server: OwnedReadHalf,
    mut to_client: OwnedWriteHalf,
) -> io::Result<()> {
    let mut buffer = BytesMut::new();
    loop {
        let mut passed = BytesMut::new();
        let mut end = None;
        while let Some(frame) = take(of, &mut buffer) {
            let answer = dialogue(of).answered(&frame);
            shared.seen().commits_applied += u64::from(answer.committed);
            let mut answers = answers.lock().expect("the answers' lock");
            let swallow = answers.swallow.filter(|swallow| answers.ready + 1 >= swallow.number);
            answers.ready += u64::from(answer.ready);
            if swallow.is_none() {
                passed.extend_from_slice(frame.bytes());
            }
            end = end.or(swallow.filter(|swallow| answers.ready == swallow.number));
        }
        pass(shared).await;
        // The server must finish its work even if the client has disconnected.
        let _ = to_client.write_all(&passed).await;
        match end {
            Some(Swallow { then_stall: true, .. }) => {
                shared.seen().stalls += 1;
                pending::<()>().await;
            }
            Some(_) => {
                shared.seen().cuts += 1;
                return Ok(());
            }
            None if matches!(from_server.read_buf(&mut buffer).await, Ok(1..)) => {}
            None => {
                let stalled =
                    answers.lock().expect("the answers' lock").swallow.is_some_and(|s| s.then_stall);
                if stalled {
                    // The client does not learn that the server has ended the session.
                    pending::<()>().await;
                }
                return Ok(());
            }
        }
    }
}
