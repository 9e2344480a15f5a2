//! A writer's wait for schemas. It is a back-off that lasts until they are there: no transaction is open, and partitions can leave at once.

use std::time::{Duration, Instant};

use crate::batch::Part;
use crate::record::TopicPartition;
use crate::schemas::{Progress, Schemas};

/// A registry that takes less is not worth a word.
const USUAL: Duration = Duration::from_secs(1);
/// Reasons of one wait that are logged.
const LOGGED_MAX: usize = 8;

pub(super) struct SchemaWait {
    parts: Vec<Part>,
    since: Instant,
    logged: Vec<String>,
    /// When the supervisor last heard of it.
    told: Option<Instant>,
}

pub(super) enum Waited {
    Over,
    /// With the reason, now and then: partitions that came or got records meanwhile stand still too.
    GoesOn(Option<String>),
}

impl SchemaWait {
    pub(super) fn new(parts: Vec<Part>) -> Self {
        Self { parts, since: Instant::now(), logged: Vec::new(), told: None }
    }

    pub(super) fn discard(&mut self, place: &TopicPartition) {
        self.parts.retain(|part| part.topic_partition() != place);
    }

    pub(super) fn poll(&mut self, schemas: &Schemas) -> Waited {
        let why = match schemas.poll(&Vec::from_iter(self.parts.iter().map(Part::lookups))) {
            Progress::Done => {
                if self.told.is_some() {
                    tracing::info!(
                        "the schemas are available after a wait of {:.1} s",
                        self.since.elapsed().as_secs_f64()
                    );
                }
                return Waited::Over;
            }
            Progress::Pending(_) if self.since.elapsed() < USUAL => return Waited::GoesOn(None),
            Progress::Pending(why) | Progress::Trouble(why) => why,
        };
        if self.told.is_some_and(|told| told.elapsed() < USUAL) {
            return Waited::GoesOn(None);
        }
        if self.logged.len() < LOGGED_MAX && !self.logged.contains(&why) {
            tracing::warn!("{why}; the records that need the schema are waiting");
            self.logged.push(why.clone());
        }
        self.told = Some(Instant::now());
        Waited::GoesOn(Some(why))
    }
}
