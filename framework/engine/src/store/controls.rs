//! What operators can do beyond moving offsets: read the events, pause, and dead-letter a range of records.

/// The partition number of an event that applies to a whole topic or to a whole sink.
pub const ALL_PARTITIONS: i32 = -1;

/// A row of `oncesink_events`.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Event {
    /// Increases with every event of a table.
    pub id: i64,
    /// Milliseconds since the epoch, by the database's clock.
    pub at_ms: i64,
    /// The user and host of the command or process that wrote it.
    pub who: String,
    /// The consumer group.
    pub group: String,
    /// `None` if the event applies to the whole sink.
    pub topic: Option<String>,
    /// `None` if the event applies to a whole topic or to the whole sink.
    pub partition: Option<i32>,
    /// For example `paused`, `resumed`, `skipped` or `reset`.
    pub kind: String,
    /// The stored offset before the event.
    pub old_offset: Option<i64>,
    /// The stored offset after the event.
    pub new_offset: Option<i64>,
    /// The operator's explanation, or oncesink's own.
    pub reason: String,
}

/// Selects events. The default selects all of them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct EventFilter {
    /// Only the events of this consumer group.
    pub group: Option<String>,
    /// Only the events that apply to one of these topics or partitions.
    pub places: Vec<(String, Option<i32>)>,
    /// Only the events of one of these kinds.
    pub kinds: Vec<String>,
}

impl EventFilter {
    /// Selects the events of one consumer group, or of all groups.
    pub fn of_group(group: Option<&str>) -> Self {
        Self { group: group.map(str::to_owned), ..Self::default() }
    }
}
