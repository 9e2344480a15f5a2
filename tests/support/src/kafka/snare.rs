//! Faults for single requests on the [`Network`](super::Network): holding a request, and cutting or delaying
//! an EndTxn.
//!
//! A snare catches one request, which reaches the broker either unchanged or not at all.

use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kafka_protocol::messages::{ApiKey, EndTxnResponse, RequestHeader, ResponseHeader};
use kafka_protocol::protocol::Decodable;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{oneshot, watch};

const DEADLINE: Duration = Duration::from_secs(60);
/// How long a delayed EndTxn waits if the next transaction sends nothing after its first Produce.
const NEXT_REQUEST_WAIT: Duration = Duration::from_secs(1);

/// When the first copy of an EndTxn reaches the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Late {
    /// Once the next transaction of that `transactional.id` has had one Produce answered, and before any
    /// further Produce, TxnOffsetCommit or EndTxn of it.
    InNextTransaction,
    /// After this delay.
    By(Duration),
}

/// Where the connection of an EndTxn is cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The broker never sees it.
    BeforeBroker,
    /// The broker has carried it out; its answer is lost.
    AfterBroker,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Harm {
    Hold,
    Cut(Cut),
    Late(Late),
}

#[derive(Debug, Default)]
struct State {
    caught: bool,
    released: bool,
    discarded: bool,
    over: bool,
    answer: Option<i16>,
    /// The `transactional.id` whose next transaction a delayed EndTxn waits for. The next fields track its
    /// progress.
    awaited_id: Option<Vec<u8>>,
    requests_since: u32,
    produce_answered: bool,
}

/// A fault that waits for a request. The snares of a client each catch one request, in the order of their
/// creation. Dropping a snare does not cancel it.
#[derive(Debug, Clone)]
pub struct Snare {
    api: ApiKey,
    harm: Harm,
    state: Arc<watch::Sender<State>>,
}

impl Snare {
    /// Whether the request has been caught.
    pub fn is_caught(&self) -> bool {
        self.state.borrow().caught
    }

    /// Whether the fault is complete.
    pub fn is_over(&self) -> bool {
        self.state.borrow().over
    }

    /// Waits until the request has been caught.
    pub async fn caught(&self) {
        let came = tokio::time::timeout(DEADLINE, self.until(|state| state.caught)).await;
        came.unwrap_or_else(|_| panic!("no request within {DEADLINE:?}: {self:?}"));
    }

    /// Waits until the fault is complete. For an EndTxn that was delayed, or cut after reaching the broker,
    /// returns the broker's error code, which is 0 on success.
    pub async fn over(&self) -> Option<i16> {
        let ended = tokio::time::timeout(DEADLINE, self.until(|state| state.over)).await;
        ended.unwrap_or_else(|_| panic!("not over within {DEADLINE:?}: {self:?}"));
        self.state.borrow().answer
    }

    /// Forwards the caught request, even if its sender has died. If nothing has been caught, cancels the
    /// snare.
    pub fn release(&self) {
        self.state.send_modify(|state| {
            state.released = true;
            state.over |= !state.caught;
        });
    }

    /// Drops the caught request and cuts its connection.
    pub fn discard(&self) {
        self.state.send_modify(|state| state.discarded = true);
        self.release();
    }

    async fn until(&self, wanted: impl FnMut(&State) -> bool) {
        let _ = self.state.subscribe().wait_for(wanted).await;
    }

    fn end(&self, answer: Option<i16>) {
        self.state.send_modify(|state| (state.over, state.answer) = (true, answer));
    }

    fn catches(&self, request: &Request) -> bool {
        self.api == request.api
            && self.state.send_if_modified(|state| !state.over && !std::mem::replace(&mut state.caught, true))
    }

    /// Applies the fault. An error cuts the connection.
    async fn apply(self, request: Request, frame: &[u8], broker: u16) -> io::Result<()> {
        match self.harm {
            Harm::Hold => {
                self.until(|state| state.released).await;
                self.end(None);
                if !self.state.borrow().discarded {
                    return Ok(());
                }
            }
            Harm::Cut(Cut::BeforeBroker) => self.end(None),
            Harm::Cut(Cut::AfterBroker) => self.end(deliver(frame, request.version, broker).await),
            Harm::Late(late) => {
                if late == Late::InNextTransaction {
                    self.state.send_modify(|state| state.awaited_id = request.transactional_id);
                }
                tokio::spawn(self.deliver_late(late, frame.to_vec(), request.version, broker));
            }
        }
        Err(crate::relay::cut())
    }

    async fn deliver_late(self, late: Late, frame: Vec<u8>, version: i16, broker: u16) {
        let longest = match late {
            Late::By(time) => time,
            Late::InNextTransaction => {
                self.until(|state| state.released || state.produce_answered).await;
                // Deliver it as late as possible. Adding a partition after the EndTxn would begin a
                // transaction that hides the damage.
                NEXT_REQUEST_WAIT
            }
        };
        let due = self.until(|state| state.released || state.requests_since > 1);
        let _ = tokio::time::timeout(longest, due).await;
        let discarded = self.state.borrow().discarded;
        self.end(if discarded { None } else { deliver(&frame, version, broker).await });
    }

    /// Forwards the first Produce of the awaited transaction, and holds its later requests.
    async fn track_next_transaction(&self, request: &Request, awaited: &Awaited) {
        let mut number = 0;
        self.state.send_modify(|state| {
            let is_awaited = state.awaited_id.is_some() && state.awaited_id == request.transactional_id;
            if is_awaited && (state.requests_since > 0 || request.api == ApiKey::Produce) {
                state.requests_since += 1;
                number = state.requests_since;
            }
        });
        if number == 1 {
            let (answered, state) = (awaited.answer_to(request.correlation), Arc::clone(&self.state));
            tokio::spawn(async move {
                let _ = answered.await;
                state.send_modify(|state| state.produce_answered = true);
            });
        } else if number > 1 {
            self.until(|state| state.over).await;
        }
    }
}

/// The snares of one client.
#[derive(Debug, Default)]
pub(super) struct Snares(Mutex<Vec<Snare>>);

impl Snares {
    pub(super) fn lay(&self, api: ApiKey, harm: Harm) -> Snare {
        let snare = Snare { api, harm, state: Arc::default() };
        self.0.lock().expect("the snares' lock").push(snare.clone());
        snare
    }

    /// Returns when the request may be forwarded, or fails if its connection must be cut.
    pub(super) async fn pass(&self, frame: &[u8], broker: u16, awaited: &Awaited) -> io::Result<()> {
        let Some(request) = Request::read(frame) else { return Ok(()) };
        for snare in self.pending() {
            snare.track_next_transaction(&request, awaited).await;
        }
        match self.pending().into_iter().find(|snare| snare.catches(&request)) {
            Some(snare) => snare.apply(request, frame, broker).await,
            None => Ok(()),
        }
    }

    fn pending(&self) -> Vec<Snare> {
        let mut snares = self.0.lock().expect("the snares' lock");
        snares.retain(|snare| !snare.is_over());
        snares.clone()
    }
}

/// The awaited responses on one connection. Closing the connection also ends the waits.
#[derive(Default)]
pub(super) struct Awaited(Mutex<Vec<(i32, oneshot::Sender<()>)>>);

impl Awaited {
    fn answer_to(&self, correlation: i32) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.0.lock().expect("the answers' lock").push((correlation, sender));
        receiver
    }

    pub(super) fn came(&self, frame: &[u8]) {
        let mut awaited = self.0.lock().expect("the answers' lock");
        awaited.retain(|(correlation, _)| !frame[4..].starts_with(&correlation.to_be_bytes()));
    }
}

struct Request {
    api: ApiKey,
    version: i16,
    correlation: i32,
    transactional_id: Option<Vec<u8>>,
}

impl Request {
    fn read(frame: &[u8]) -> Option<Self> {
        let mut rest = &frame[4..];
        let api = ApiKey::try_from(i16::from_be_bytes(*rest.first_chunk()?)).ok()?;
        let version = i16::from_be_bytes(*rest[2..].first_chunk()?);
        let header_version = api.request_header_version(version);
        let correlation = RequestHeader::decode(&mut rest, header_version).ok()?.correlation_id;
        let begins_with_id = matches!(api, ApiKey::Produce | ApiKey::TxnOffsetCommit | ApiKey::EndTxn);
        let transactional_id = begins_with_id.then(|| string(rest, header_version > 1)).flatten();
        Some(Self { api, version, correlation, transactional_id })
    }
}

/// Reads the string at the start of `bytes`. Returns `None` for a null string.
fn string(bytes: &[u8], is_compact: bool) -> Option<Vec<u8>> {
    let [first, second] = *bytes.first_chunk()?;
    let (start, length) = match (is_compact, first) {
        (false, _) => (2, i16::from_be_bytes([first, second])),
        (true, ..128) => (1, i16::from(first) - 1),
        (true, _) => (2, i16::from(first - 128) + i16::from(second) * 128 - 1),
    };
    Some(bytes[start..].get(..usize::try_from(length).ok()?)?.to_vec())
}

/// Sends an EndTxn on a new connection, which the broker accepts like any other, and returns the error code.
async fn deliver(frame: &[u8], version: i16, broker: u16) -> Option<i16> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, broker)).await.ok()?;
    stream.write_all(frame).await.ok()?;
    let mut answer = vec![0; stream.read_u32().await.ok()? as usize];
    stream.read_exact(&mut answer).await.ok()?;
    let mut rest = answer.as_slice();
    ResponseHeader::decode(&mut rest, ApiKey::EndTxn.response_header_version(version)).ok()?;
    Some(EndTxnResponse::decode(&mut rest, version).ok()?.error_code)
}
