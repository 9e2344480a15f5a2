//! Merges the requests that several sinks make at about the same time.
//!
//! A broker answers the requests of a connection one after the other. Without merging, the queue would grow
//! with the number of sinks, until every request to a slow broker timed out.
//!
//! Invariants: a caller gets the response to a request that was sent after its call. A key that was in a failed
//! request is not merged until it has been answered, so a partition without a leader delays other sinks once.

use crate::util::ordered::ordered_map;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use tokio::sync::OnceCell;

use super::{MonitorError, locked};

/// How long the next request waits for a merged request that has no response yet.
const MERGED_TURN: Duration = Duration::from_secs(2);
/// The same for a separate request. It is shorter, because every sink may be waiting with one.
const SEPARATE_TURN: Duration = Duration::from_millis(500);

type Response<K, V> = Result<BTreeMap<K, V>, MonitorError>;

struct MergedRequest<K, V> {
    keys: Mutex<BTreeSet<K>>,
    response: OnceCell<Response<K, V>>,
}

/// One kind of request, which returns a value for each of its keys.
pub(super) struct SharedRequest<K, V> {
    /// How long a request waits for more callers.
    linger: Duration,
    is_failure: fn(&V) -> bool,
    /// The request that callers can still join.
    next: Mutex<Weak<MergedRequest<K, V>>>,
    failed_keys: Mutex<BTreeSet<K>>,
    merged_turn: tokio::sync::Mutex<()>,
    separate_turn: tokio::sync::Mutex<()>,
}

impl<K: Clone + Ord, V: Clone> SharedRequest<K, V> {
    pub(super) fn new(linger: Duration, is_failure: fn(&V) -> bool) -> Self {
        Self {
            linger,
            is_failure,
            next: Mutex::default(),
            failed_keys: Mutex::default(),
            merged_turn: tokio::sync::Mutex::default(),
            separate_turn: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the values of these keys. `send` must return one value for each key, in the same order.
    pub(super) async fn get<F>(
        &self,
        keys: &[K],
        send: impl FnOnce(Vec<K>) -> F,
    ) -> Result<Vec<V>, MonitorError>
    where
        F: Future<Output = Result<Vec<V>, MonitorError>>,
    {
        if keys.is_empty() {
            return Ok(Vec::new());
        }

        if keys.iter().any(|key| locked(&self.failed_keys).contains(key)) {
            let sending = self.send(keys.iter().cloned().collect(), send);
            return select(keys, &in_turn(&self.separate_turn, SEPARATE_TURN, sending).await);
        }

        // One of the callers sends the request. If it is cancelled, another one takes over.
        let request = self.join(keys);
        let sending = async {
            if !self.linger.is_zero() {
                tokio::time::sleep(self.linger).await;
            }
            self.send(self.close(&request), send).await
        };
        select(keys, request.response.get_or_init(|| in_turn(&self.merged_turn, MERGED_TURN, sending)).await)
    }

    fn join(&self, keys: &[K]) -> Arc<MergedRequest<K, V>> {
        let mut next = locked(&self.next);
        let new = || Arc::new(MergedRequest { keys: Mutex::default(), response: OnceCell::new() });
        let request = next.upgrade().unwrap_or_else(new);
        *next = Arc::downgrade(&request);

        locked(&request.keys).extend(keys.iter().cloned());
        request
    }

    /// Makes later callers join another request, and returns the keys of this one.
    fn close(&self, request: &Arc<MergedRequest<K, V>>) -> BTreeSet<K> {
        let mut next = locked(&self.next);
        if next.ptr_eq(&Arc::downgrade(request)) {
            *next = Weak::new();
        }
        locked(&request.keys).clone()
    }

    async fn send<F>(&self, keys: BTreeSet<K>, send: impl FnOnce(Vec<K>) -> F) -> Response<K, V>
    where
        F: Future<Output = Result<Vec<V>, MonitorError>>,
    {
        let values = send(keys.iter().cloned().collect()).await;

        let mut failed_keys = locked(&self.failed_keys);
        let values = values.inspect_err(|_| failed_keys.extend(keys.iter().cloned()))?;
        for (key, value) in keys.iter().zip(&values) {
            if (self.is_failure)(value) {
                failed_keys.insert(key.clone());
            } else {
                failed_keys.remove(key);
            }
        }
        Ok(ordered_map(keys.into_iter().zip(values)))
    }
}

fn select<K: Ord, V: Clone>(keys: &[K], response: &Response<K, V>) -> Result<Vec<V>, MonitorError> {
    let values = response.as_ref().map_err(Clone::clone)?;
    let selected: Option<Vec<V>> = keys.iter().map(|key| values.get(key).cloned()).collect();
    selected.ok_or_else(|| MonitorError::Transient("the response is incomplete".into()))
}

/// Sends a request after the previous one has ended, or has taken longer than `turn_max`.
pub(super) async fn in_turn<T>(
    turn: &tokio::sync::Mutex<()>,
    turn_max: Duration,
    request: impl Future<Output = T>,
) -> T {
    let mut request = pin!(request);
    let turn = turn.lock().await;
    if let Ok(response) = tokio::time::timeout(turn_max, &mut request).await {
        return response;
    }

    drop(turn);
    request.await
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNAVAILABLE: i32 = 0;

    /// Makes three concurrent calls. Returns their results, and the keys of the requests that were sent.
    async fn call(
        shared: &SharedRequest<i32, i32>,
        keys: [&[i32]; 3],
    ) -> ([Option<Vec<i32>>; 3], Vec<Vec<i32>>) {
        let sent = Mutex::new(Vec::new());
        let send = async |keys: Vec<i32>| {
            locked(&sent).push(keys.clone());
            tokio::task::yield_now().await;
            if keys.contains(&UNAVAILABLE) {
                return Err(MonitorError::Transient("timed out".into()));
            }
            Ok(keys.iter().map(|key| key * 10).collect())
        };

        let [first, second, third] = keys.map(|keys| shared.get(keys, &send));
        let results: [_; 3] = tokio::join!(biased; first, second, third).into();
        (results.map(Result::ok), locked(&sent).clone())
    }

    #[tokio::test]
    async fn callers_share_the_next_request_but_not_one_that_was_sent() {
        let shared = SharedRequest::new(Duration::ZERO, |_| false);

        let (results, sent) = call(&shared, [&[1], &[3, 1], &[2, 3]]).await;

        assert_eq!(results, [Some(vec![10]), Some(vec![30, 10]), Some(vec![20, 30])]);
        assert_eq!(sent, [vec![1], vec![1, 2, 3]]);
    }

    #[tokio::test]
    async fn unavailable_key_fails_other_callers_only_once() {
        let shared = SharedRequest::new(Duration::from_millis(10), |_| false);
        let keys: [&[i32]; 3] = [&[UNAVAILABLE], &[1], &[2]];

        assert_eq!(call(&shared, keys).await.0, [None, None, None]);
        assert_eq!(call(&shared, keys).await.0, [None, Some(vec![10]), Some(vec![20])]);
        assert_eq!(call(&shared, keys).await.1, [vec![UNAVAILABLE], vec![1, 2]]);
    }
}
