//! Faults of single requests on the [`Network`](super::Network): one is held, or an EndTxn is cut or comes late.
//!
//! Invariant: a snare catches one request, and the broker gets that unchanged or not at all.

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
/// For how long a late EndTxn waits for a transaction that does not go on after its first Produce.
const GOES_ON: Duration = Duration::from_secs(1);

/// When the first copy of an EndTxn reaches the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Late {
    /// Once the next transaction of that `transactional.id` has had one Produce answered, and before any further Produce,
    /// TxnOffsetCommit or EndTxn of it.
    InNextTransaction,
    /// So long after it was sent.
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
    /// The `transactional.id` whose next transaction a late EndTxn waits for, and how far that is.
    stalks: Option<Vec<u8>>,
    requests_since: u32,
    produce_answered: bool,
}

/// One fault that waits for its request. Several for one client catch one request each, in the order in which they were laid.
/// Dropping it changes nothing.
#[derive(Debug, Clone)]
pub struct Snare {
    api: ApiKey,
    harm: Harm,
    state: Arc<watch::Sender<State>>,
}

impl Snare {
    /// Whether its request has come.
    pub fn is_caught(&self) -> bool {
        self.state.borrow().caught
    }

    /// Whether all is done to the request that was to be.
    pub fn is_over(&self) -> bool {
        self.state.borrow().over
    }

    /// Waits until its request has come.
    pub async fn caught(&self) {
        let came = tokio::time::timeout(DEADLINE, self.until(|state| state.caught)).await;
        came.unwrap_or_else(|_| panic!("no request within {DEADLINE:?}: {self:?}"));
    }

    /// Waits until all is done to the request. Gives the error code that the broker answered to an EndTxn that came late or was cut
    /// behind it: 0 where it was carried out.
    pub async fn over(&self) -> Option<i16> {
        let ended = tokio::time::timeout(DEADLINE, self.until(|state| state.over)).await;
        ended.unwrap_or_else(|_| panic!("not over within {DEADLINE:?}: {self:?}"));
        self.state.borrow().answer
    }

    /// What was caught goes on to the broker now, even if its sender is dead. If nothing was, nothing will be.
    pub fn release(&self) {
        self.state.send_modify(|state| {
            state.released = true;
            state.over |= !state.caught;
        });
    }

    /// What was caught never reaches the broker, and its connection is cut.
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

    /// Does the harm; an error cuts the connection.
    async fn spring(self, request: Request, frame: &[u8], broker: u16) -> io::Result<()> {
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
                    self.state.send_modify(|state| state.stalks = request.transactional_id);
                }
                tokio::spawn(self.deliver_late(late, frame.to_vec(), request.version, broker));
            }
        }
        Err(io::ErrorKind::ConnectionAborted.into())
    }

    async fn deliver_late(self, late: Late, frame: Vec<u8>, version: i16, broker: u16) {
        let longest = match late {
            Late::By(time) => time,
            Late::InNextTransaction => {
                self.until(|state| state.released || state.produce_answered).await;
                // As late as can be: a partition that is added behind the EndTxn begins a transaction that hides the harm.
                GOES_ON
            }
        };
        let due = self.until(|state| state.released || state.requests_since > 1);
        let _ = tokio::time::timeout(longest, due).await;
        let discarded = self.state.borrow().discarded;
        self.end(if discarded { None } else { deliver(&frame, version, broker).await });
    }

    /// Lets the first Produce of the transaction that it waits for pass, and holds up the rest.
    async fn stalk(&self, request: &Request, awaited: &Awaited) {
        let mut number = 0;
        self.state.send_modify(|state| {
            let is_meant = state.stalks.is_some() && state.stalks == request.transactional_id;
            if is_meant && (state.requests_since > 0 || request.api == ApiKey::Produce) {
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

    /// Returns when the request may go on; an error where its connection is to be cut.
    pub(super) async fn pass(&self, frame: &[u8], broker: u16, awaited: &Awaited) -> io::Result<()> {
        let Some(request) = Request::read(frame) else { return Ok(()) };
        for snare in self.laid() {
            snare.stalk(&request, awaited).await;
        }
        match self.laid().into_iter().find(|snare| snare.catches(&request)) {
            Some(snare) => snare.spring(request, frame, broker).await,
            None => Ok(()),
        }
    }

    fn laid(&self) -> Vec<Snare> {
        let mut snares = self.0.lock().expect("the snares' lock");
        snares.retain(|snare| !snare.is_over());
        snares.clone()
    }
}

/// The answers on one connection that somebody waits for. The end of the connection ends the waits too.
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

/// The string that these bytes begin with; none for a null.
fn string(bytes: &[u8], is_compact: bool) -> Option<Vec<u8>> {
    let [first, second] = *bytes.first_chunk()?;
    let (start, length) = match (is_compact, first) {
        (false, _) => (2, i16::from_be_bytes([first, second])),
        (true, ..128) => (1, i16::from(first) - 1),
        (true, _) => (2, i16::from(first - 128) + i16::from(second) * 128 - 1),
    };
    Some(bytes[start..].get(..usize::try_from(length).ok()?)?.to_vec())
}

/// Hands an EndTxn to the broker, to whom it is all one by which connection; gives the error code of the answer.
async fn deliver(frame: &[u8], version: i16, broker: u16) -> Option<i16> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, broker)).await.ok()?;
    stream.write_all(frame).await.ok()?;
    let mut answer = vec![0; stream.read_u32().await.ok()? as usize];
    stream.read_exact(&mut answer).await.ok()?;
    let mut rest = answer.as_slice();
    ResponseHeader::decode(&mut rest, ApiKey::EndTxn.response_header_version(version)).ok()?;
    Some(EndTxnResponse::decode(&mut rest, version).ok()?.error_code)
}
