//! A writer's wait for schemas from the registry. It is a back-off that lasts until the schemas arrive, so no
//! transaction is open and partitions can be released at once.

use std::time::{Duration, Instant};

use crate::clients::schemas::{FetchProgress, Schemas};
use crate::model::batch::Part;
use crate::model::record::TopicPartition;

/// A wait that is shorter than this is not reported.
const USUAL: Duration = Duration::from_secs(1);
/// The maximum number of different reasons that are logged for one wait.
const LOGGED_MAX: usize = 8;

pub(super) struct SchemaWait {
    parts: Vec<Part>,
    since: Instant,
    logged: Vec<String>,
    /// When the wait was last reported to the supervisor.
    reported_at: Option<Instant>,
}

pub(super) enum SchemaWaitStatus {
    Over,
    Continues,
    /// The wait continues, and its reason must be reported. This recurs periodically, because partitions that
    /// were assigned or received records in the meantime are blocked too.
    ContinuesBecause(String),
}

impl SchemaWait {
    pub(super) fn new(parts: Vec<Part>) -> Self {
        Self { parts, since: Instant::now(), logged: Vec::new(), reported_at: None }
    }

    pub(super) fn discard(&mut self, place: &TopicPartition) {
        self.parts.retain(|part| part.topic_partition() != place);
    }

    pub(super) fn poll(&mut self, schemas: &Schemas) -> SchemaWaitStatus {
        let why = match schemas.poll(&Vec::from_iter(self.parts.iter().map(Part::lookups))) {
            FetchProgress::Done => {
                if self.reported_at.is_some() {
                    tracing::info!(
                        "the schemas are available after a wait of {:.1} s",
                        self.since.elapsed().as_secs_f64()
                    );
                }
                return SchemaWaitStatus::Over;
            }
            FetchProgress::Pending(_) if self.since.elapsed() < USUAL => {
                return SchemaWaitStatus::Continues;
            }
            FetchProgress::Pending(why) | FetchProgress::Trouble(why) => why,
        };

        if self.reported_at.is_some_and(|reported_at| reported_at.elapsed() < USUAL) {
            return SchemaWaitStatus::Continues;
        }

        if self.logged.len() < LOGGED_MAX && !self.logged.contains(&why) {
            tracing::warn!("{why}; the records that need the schema are waiting");
            self.logged.push(why.clone());
        }
        self.reported_at = Some(Instant::now());
        SchemaWaitStatus::ContinuesBecause(why)
    }
}
