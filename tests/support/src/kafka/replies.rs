//! Edits a broker's replies for the [`Network`](super::Network). It can drop a reply, hide request types in
//! `ApiVersions`, change the cluster id or a setting, and replace the broker's address with that of the
//! relay.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use bytes::BytesMut;
use kafka_protocol::messages::ApiKey;

use super::network::Route;

/// How a reply is lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// The connection is closed instead of delivering the reply.
    Cut,
    /// The reply never arrives, and the connection stays open.
    Swallow,
}

/// Selects a reply by its request.
#[derive(Debug, Clone)]
pub struct Reply {
    /// The type of the request.
    pub api: ApiKey,
    /// Only requests that contain these bytes count. If it is empty, all do.
    pub containing: Vec<u8>,
    /// The position of the reply among those to the matching requests, starting at 1.
    pub nth: u64,
}

/// A reply that is going to be lost.
#[derive(Debug, Clone, Default)]
pub struct LostReply(Arc<AtomicBool>);

impl LostReply {
    /// Returns whether the reply has been lost by now.
    pub fn has_happened(&self) -> bool {
        self.0.load(Ordering::SeqCst)
    }
}

/// The requests on one connection that have no reply yet, by correlation id.
pub(super) struct InFlight {
    route: Route,
    requests: Mutex<HashMap<[u8; 4], Request>>,
}

struct Request {
    api: ApiKey,
    version: i16,
    counts_for_loss: bool,
}

impl InFlight {
    pub(super) fn new(route: Route) -> Self {
        Self { route, requests: Mutex::default() }
    }
}

/// The changes that apply to the replies to one client.
#[derive(Debug, Default)]
pub(super) struct Replies(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    to_lose: Option<(Reply, Loss, LostReply)>,
    limits: Vec<(ApiKey, Option<i16>)>,
    permission_checks: u64,
    topic_listings: u64,
    hides_brokers: bool,
    hides_assignments: bool,
    /// The real cluster id and its replacement, both encoded.
    cluster_id: Option<[Vec<u8>; 2]>,
    /// The real value of a setting and its replacement, which has the same length.
    setting: Option<[&'static str; 2]>,
}

impl Replies {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.0.lock().expect("the replies' lock")
    }

    pub(super) fn lose(&self, reply: Reply, loss: Loss) -> LostReply {
        let lost = LostReply::default();
        self.state().to_lose = Some((reply, loss, lost.clone()));
        lost
    }

    pub(super) fn limit_versions(&self, api: ApiKey, highest: Option<i16>) {
        self.state().limits.push((api, highest));
    }

    pub(super) fn replace_cluster_id(&self, real: &str, reported: Option<&str>) {
        self.state().cluster_id = Some([Some(real), reported].map(compact_string));
    }

    pub(super) fn replace_setting(&self, real: &'static str, reported: &'static str) {
        self.state().setting = Some([real, reported]);
    }

    pub(super) fn hide_brokers(&self, are_hidden: bool) {
        self.state().hides_brokers = are_hidden;
    }

    pub(super) fn hide_assignments(&self, are_hidden: bool) {
        self.state().hides_assignments = are_hidden;
    }

    pub(super) fn permission_checks(&self) -> u64 {
        self.state().permission_checks
    }

    pub(super) fn topic_listings(&self) -> u64 {
        self.state().topic_listings
    }

    /// Records a request. A frame starts with its size, API key, version and correlation id.
    pub(super) fn sent(&self, frame: &[u8], in_flight: &InFlight) {
        let Ok(api) = ApiKey::try_from(i16::from_be_bytes([frame[4], frame[5]])) else { return };
        let version = i16::from_be_bytes([frame[6], frame[7]]);
        let mut state = self.state();

        // From version 9 on, the request ends with include_topic_authorized_operations and an empty list of
        // tags.
        if api == ApiKey::Metadata && version >= 9 && frame.ends_with(&[1, 0]) {
            state.permission_checks += 1;
        }

        // The client id and the tags of the header are followed by the topics, where null stands for all.
        let topics = 15 + usize::from(frame[13]);
        if api == ApiKey::Metadata && version >= 9 && frame[topics] == 0 {
            state.topic_listings += 1;
        }

        let counts_for_loss = state.to_lose.as_ref().is_some_and(|(reply, ..)| {
            reply.api == api && (reply.containing.is_empty() || find(frame, &reply.containing).is_some())
        });
        let correlation = [frame[8], frame[9], frame[10], frame[11]];
        let mut requests = in_flight.requests.lock().expect("the requests' lock");
        requests.insert(correlation, Request { api, version, counts_for_loss });
    }

    /// Edits a reply, and returns how it is to be lost, if at all.
    pub(super) fn received(&self, frame: &mut BytesMut, in_flight: &InFlight) -> Option<Loss> {
        let correlation = [frame[4], frame[5], frame[6], frame[7]];
        let request = in_flight.requests.lock().expect("the requests' lock").remove(&correlation)?;
        let mut state = self.state();

        match request.api {
            ApiKey::Metadata if state.hides_brokers => remove_brokers(frame),
            ApiKey::Metadata | ApiKey::FindCoordinator => replace_address(frame, in_flight.route),
            ApiKey::ConsumerGroupHeartbeat if state.hides_assignments => remove_assignment(frame),
            ApiKey::ApiVersions if request.version >= 3 => limit_versions(frame, &state.limits),
            _ => {}
        }

        if let (ApiKey::Metadata, Some([real, reported])) = (request.api, &state.cluster_id) {
            let at = find(frame, real).expect("the cluster id in a Metadata reply");
            let body = [&frame[4..at], reported, &frame[at + real.len()..]].concat();
            *frame = (body.len() as u32).to_be_bytes().iter().chain(&body).collect();
        }

        if let (ApiKey::DescribeConfigs, Some([real, reported])) = (request.api, state.setting) {
            while let Some(at) = find(frame, real.as_bytes()) {
                frame[at..at + real.len()].copy_from_slice(reported.as_bytes());
            }
        }

        let (_, loss, lost) = state.to_lose.take_if(|(reply, ..)| {
            reply.nth -= u64::from(request.counts_for_loss);
            reply.nth == 0
        })?;
        lost.0.store(true, Ordering::SeqCst);
        Some(loss)
    }
}

/// From version 9 on, the size, correlation id, tags and throttle time are followed by a compact array of
/// brokers. Each has an id, a host, a port, a rack and tags.
fn remove_brokers(frame: &mut BytesMut) {
    const BROKERS: usize = 13;
    let after_string = |at: usize| at + usize::from(frame[at]).max(1);
    let end = (1..frame[BROKERS]).fold(BROKERS + 1, |at, _| after_string(after_string(at + 4) + 4) + 1);
    let body = [&frame[4..BROKERS], &[1], &frame[end..]].concat();
    *frame = (body.len() as u32).to_be_bytes().iter().chain(&body).collect();
}

/// The error message is followed by the member's id, its epoch, the interval, the assignment and tags.
fn remove_assignment(frame: &mut BytesMut) {
    const ERROR_MESSAGE: usize = 15;
    let after_string = |at: usize| at + usize::from(frame[at]).max(1);
    let assignment = after_string(after_string(ERROR_MESSAGE)) + 8;
    let body = [&frame[4..assignment], &[0xff, 0]].concat();
    *frame = (body.len() as u32).to_be_bytes().iter().chain(&body).collect();
}

fn compact_string(text: Option<&str>) -> Vec<u8> {
    let length = i8::try_from(text.map_or(0, |text| text.len() + 1)).expect("a length of one byte");
    [&length.to_be_bytes(), text.unwrap_or_default().as_bytes()].concat()
}

pub(super) fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|window| window == wanted)
}

/// In every version of these replies, a broker's port follows its host name.
pub(super) fn replace_address(frame: &mut [u8], route: Route) {
    for host in ["127.0.0.1", "localhost"] {
        let address = |port: u16| [host.as_bytes(), &i32::from(port).to_be_bytes()].concat();
        let (old, new) = (address(route.to), address(route.from));
        while let Some(at) = find(frame, &old) {
            frame[at..at + new.len()].copy_from_slice(&new);
        }
    }
}

/// After size, correlation id and error code comes a compact array of key, lowest version, highest version
/// and tags.
fn limit_versions(frame: &mut [u8], limits: &[(ApiKey, Option<i16>)]) {
    if limits.is_empty() {
        return;
    }

    assert!(frame[10] < 128, "the length of the array fits into one byte");
    let count = usize::from(frame[10]).saturating_sub(1);
    for entry in frame[11..].chunks_exact_mut(7).take(count) {
        match limits.iter().find(|(api, _)| entry[..2] == (*api as i16).to_be_bytes()) {
            Some((_, Some(highest))) => entry[4..6].copy_from_slice(&highest.to_be_bytes()),
            // The entry gets a key that no client knows.
            Some((_, None)) => entry[0] = 0x10,
            None => {}
        }
    }
}
