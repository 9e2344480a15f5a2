//! The producers of a store, lent for a transaction at a time.
//!
//! Invariants: an id has one holder; a producer that does not come back is replaced at once, which ends its transaction, so that no reader waits for a timeout.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use uuid::Uuid;

use crate::kafka::PropertySource;
use crate::kafka::monitor::locked;
use crate::kafka::producer::{Producer, Transaction, Trouble};
use crate::kafka::silence::Silence;
use crate::{Class, Failure};

/// What every transactional.id of a sink in this group begins with.
pub fn transactional_prefix(group: &str) -> String {
    format!("oncesink-{group}-")
}

pub(super) struct Producers {
    pub(super) properties: PropertySource,
    pub(super) group: Arc<str>,
    process: String,
    shelf: Mutex<Shelf>,
    silence: Silence,
}

#[derive(Default)]
struct Shelf {
    /// With their numbers and since when they rest, the longest first.
    open: VecDeque<(usize, Producer, Instant)>,
    /// Numbers without a producer.
    free: Vec<usize>,
    numbers: usize,
}

/// The hold on one transactional.id.
pub(super) struct Lease {
    from: Arc<Producers>,
    number: usize,
    /// When its transaction began.
    began: Option<Instant>,
    /// When the one before it ended.
    pub(super) rests_since: Option<Instant>,
    /// The producer, once it has come back.
    back: Option<Producer>,
}

impl Producers {
    pub(super) fn new(properties: &PropertySource, group: &Arc<str>, silence: Silence) -> Self {
        let process = format!("{:016x}", Uuid::new_v4().as_u64_pair().1);
        Self {
            properties: Arc::clone(properties),
            group: Arc::clone(group),
            process,
            shelf: Mutex::default(),
            silence,
        }
    }

    /// What another process needs to [end](Self::end) our transactions.
    pub(super) fn signature(&self) -> (String, usize) {
        (self.process.clone(), locked(&self.shelf).numbers)
    }

    /// Ends the transactions of another process of the group.
    pub(super) async fn end(&self, (process, numbers): &(String, usize)) -> Result<(), Failure> {
        if *process != self.process {
            // He may have opened one more since he signed.
            for number in 0..=*numbers {
                self.open(process, number).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn begin(self: &Arc<Self>) -> Result<(Transaction, Lease), Failure> {
        let mut lease = self.lease();
        let producer = match lease.back.take().filter(|producer| !producer.is_outdated(&self.properties)) {
            Some(producer) => producer,
            None => self.open(&self.process, lease.number).await?,
        };
        let transaction = producer.begin().map_err(|trouble| lease.failure(&trouble))?;
        lease.began = Some(Instant::now());
        Ok((transaction, lease))
    }

    fn lease(self: &Arc<Self>) -> Lease {
        let mut shelf = locked(&self.shelf);
        let (number, back, rests_since) = match shelf.open.pop_front() {
            Some((number, _, since)) if self.silence.came_after(since) => (number, None, None),
            Some((number, producer, since)) => (number, Some(producer), Some(since)),
            None => (shelf.free.pop().unwrap_or(shelf.numbers), None, None),
        };
        shelf.numbers = shelf.numbers.max(number + 1);
        Lease { from: Arc::clone(self), number, began: None, rests_since, back }
    }

    fn shelve(&self, number: usize, producer: Option<Producer>) {
        let mut shelf = locked(&self.shelf);
        match producer {
            Some(producer) => shelf.open.push_back((number, producer, Instant::now())),
            None => shelf.free.push(number),
        }
    }

    fn id(&self, process: &str, number: usize) -> String {
        format!("{}{process}-{number}", transactional_prefix(&self.group))
    }

    async fn open(&self, process: &str, number: usize) -> Result<Producer, Failure> {
        let properties = (self.properties)().map_err(|why| Failure::new(Class::Transient, why))?;
        let id = self.id(process, number);
        Producer::open(&properties, &id).await.map_err(|trouble| self.failure(&trouble, &id, Duration::ZERO))
    }
}

impl Lease {
    pub(super) fn failure(&self, trouble: &Trouble) -> Failure {
        let age = self.began.map(|began| began.elapsed()).unwrap_or_default();
        self.from.failure(trouble, &self.from.id(&self.from.process, self.number), age)
    }

    pub(super) fn end(mut self, survivor: Option<Producer>) {
        self.back = survivor;
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let (from, number) = (Arc::clone(&self.from), self.number);
        match (self.back.take(), self.began, tokio::runtime::Handle::try_current()) {
            (None, Some(began), Ok(runtime)) => {
                from.silence.failed(began);
                runtime
                    .spawn(async move { from.shelve(number, from.open(&from.process, number).await.ok()) });
            }
            (producer, ..) => from.shelve(number, producer),
        }
    }
}
