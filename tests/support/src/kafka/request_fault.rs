//! Provides faults for single requests on the [`Network`](super::Network). A fault holds a request, or cuts
//! or delays an EndTxn.
//!
//! A fault catches one request, which reaches the broker either unchanged or not at all.

use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kafka_protocol::messages::{ApiKey, EndTxnResponse, RequestHeader, ResponseHeader};
use kafka_protocol::protocol::Decodable;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{oneshot, watch};

const DEADLINE: Duration = Duration::from_secs(120);
/// How long a delayed EndTxn waits if the next transaction sends nothing after its first Produce.
const NEXT_REQUEST_WAIT: Duration = Duration::from_secs(1);

/// When the first copy of an EndTxn reaches the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Late {
    /// Once the next transaction of that `transactional.id` has received its first Produce response, and
    /// before any further Produce, TxnOffsetCommit or EndTxn of that transaction.
    InNextTransaction,
    /// After this delay.
    By(Duration),
}

/// Where the connection of an EndTxn is cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The broker never receives the request.
    BeforeBroker,
    /// The broker executes the request, but the response is lost.
    AfterBroker,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum FaultKind {
    Hold,
    Cut(Cut),
    Late(Late),
}

#[derive(Debug, Default)]
struct State {
    caught: bool,
    released: bool,
    discarded: bool,
    complete: bool,
    error_code: Option<i16>,
    /// The `transactional.id` whose next transaction a delayed EndTxn waits for. The next fields track its
    /// progress.
    awaited_id: Option<Vec<u8>>,
    requests_since: u32,
    produce_acknowledged: bool,
}

/// A fault that waits for a request. The faults of a client each catch one request, in the order of their
/// creation. Dropping this handle does not cancel the fault.
#[derive(Debug, Clone)]
pub struct RequestFault {
    api: ApiKey,
    kind: FaultKind,
    state: Arc<watch::Sender<State>>,
}

impl RequestFault {
    /// Whether the request has been caught.
    pub fn is_caught(&self) -> bool {
        self.state.borrow().caught
    }

    /// Whether the fault is complete.
    pub fn is_complete(&self) -> bool {
        self.state.borrow().complete
    }

    /// Waits until the request has been caught.
    pub async fn wait_until_caught(&self) {
        let result = tokio::time::timeout(DEADLINE, self.wait_until(|state| state.caught)).await;
        result.unwrap_or_else(|_| panic!("no request within {DEADLINE:?}: {self:?}"));
    }

    /// Waits until the fault is complete. For an EndTxn that was delayed, or cut after reaching the broker,
    /// returns the broker's error code, which is 0 on success.
    pub async fn wait_until_complete(&self) -> Option<i16> {
        let result = tokio::time::timeout(DEADLINE, self.wait_until(|state| state.complete)).await;
        result.unwrap_or_else(|_| panic!("the fault did not complete within {DEADLINE:?}: {self:?}"));
        self.state.borrow().error_code
    }

    /// Forwards the caught request, even if its sender has died. If nothing has been caught, cancels the
    /// fault.
    pub fn release(&self) {
        self.state.send_modify(|state| {
            state.released = true;
            state.complete |= !state.caught;
        });
    }

    /// Drops the caught request and cuts its connection.
    pub fn discard(&self) {
        self.state.send_modify(|state| state.discarded = true);
        self.release();
    }

    async fn wait_until(&self, wanted: impl FnMut(&State) -> bool) {
        let _ = self.state.subscribe().wait_for(wanted).await;
    }

    fn finish(&self, error_code: Option<i16>) {
        self.state.send_modify(|state| (state.complete, state.error_code) = (true, error_code));
    }

    fn catches(&self, request: &Request) -> bool {
        self.api == request.api
            && self
                .state
                .send_if_modified(|state| !state.complete && !std::mem::replace(&mut state.caught, true))
    }

    /// Applies the fault. An error cuts the connection.
    async fn apply(self, request: Request, frame: &[u8], broker: u16) -> io::Result<()> {
        match self.kind {
            FaultKind::Hold => {
                self.wait_until(|state| state.released).await;
                self.finish(None);
                if !self.state.borrow().discarded {
                    return Ok(());
                }
            }
            FaultKind::Cut(Cut::BeforeBroker) => self.finish(None),
            FaultKind::Cut(Cut::AfterBroker) => self.finish(deliver(frame, request.version, broker).await),
            FaultKind::Late(late) => {
                if late == Late::InNextTransaction {
                    self.state.send_modify(|state| state.awaited_id = request.transactional_id);
                }
                tokio::spawn(self.deliver_late(late, frame.to_vec(), request.version, broker));
            }
        }
        Err(crate::relay::cut())
    }

    async fn deliver_late(self, late: Late, frame: Vec<u8>, version: i16, broker: u16) {
        let max_wait = match late {
            Late::By(time) => time,
            Late::InNextTransaction => {
                self.wait_until(|state| state.released || state.produce_acknowledged).await;
                // Deliver it as late as possible. Adding a partition after the EndTxn would begin a
                // transaction that hides the damage.
                NEXT_REQUEST_WAIT
            }
        };

        let due = self.wait_until(|state| state.released || state.requests_since > 1);
        let _ = tokio::time::timeout(max_wait, due).await;

        let discarded = self.state.borrow().discarded;
        self.finish(if discarded { None } else { deliver(&frame, version, broker).await });
    }

    /// Forwards the first Produce of the awaited transaction, and holds its later requests.
    async fn track_next_transaction(&self, request: &Request, awaited: &AwaitedResponses) {
        let mut number = 0;
        self.state.send_modify(|state| {
            let is_awaited = state.awaited_id.is_some() && state.awaited_id == request.transactional_id;
            if is_awaited && (state.requests_since > 0 || request.api == ApiKey::Produce) {
                state.requests_since += 1;
                number = state.requests_since;
            }
        });

        if number == 1 {
            let response = awaited.response_to(request.correlation);
            let state = Arc::clone(&self.state);
            tokio::spawn(async move {
                let _ = response.await;
                state.send_modify(|state| state.produce_acknowledged = true);
            });
        } else if number > 1 {
            self.wait_until(|state| state.complete).await;
        }
    }
}

/// The request faults of one client.
#[derive(Debug, Default)]
pub(super) struct RequestFaults(Mutex<Vec<RequestFault>>);

impl RequestFaults {
    pub(super) fn add(&self, api: ApiKey, kind: FaultKind) -> RequestFault {
        let fault = RequestFault { api, kind, state: Arc::default() };
        self.0.lock().expect("the faults' lock").push(fault.clone());
        fault
    }

    /// Returns when the request may be forwarded, or fails if its connection must be cut.
    pub(super) async fn intercept(
        &self,
        frame: &[u8],
        broker: u16,
        awaited: &AwaitedResponses,
    ) -> io::Result<()> {
        let Some(request) = Request::read(frame) else { return Ok(()) };
        for fault in self.pending() {
            fault.track_next_transaction(&request, awaited).await;
        }

        match self.pending().into_iter().find(|fault| fault.catches(&request)) {
            Some(fault) => fault.apply(request, frame, broker).await,
            None => Ok(()),
        }
    }

    fn pending(&self) -> Vec<RequestFault> {
        let mut faults = self.0.lock().expect("the faults' lock");
        faults.retain(|fault| !fault.is_complete());
        faults.clone()
    }
}

/// The awaited responses on one connection. Closing the connection also ends the waits.
#[derive(Default)]
pub(super) struct AwaitedResponses(Mutex<Vec<(i32, oneshot::Sender<()>)>>);

impl AwaitedResponses {
    fn response_to(&self, correlation: i32) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.0.lock().expect("the responses' lock").push((correlation, sender));
        receiver
    }

    pub(super) fn on_response(&self, frame: &[u8]) {
        let mut awaited = self.0.lock().expect("the responses' lock");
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

    let mut response = vec![0; stream.read_u32().await.ok()? as usize];
    stream.read_exact(&mut response).await.ok()?;

    let mut rest = response.as_slice();
    ResponseHeader::decode(&mut rest, ApiKey::EndTxn.response_header_version(version)).ok()?;
    Some(EndTxnResponse::decode(&mut rest, version).ok()?.error_code)
}
