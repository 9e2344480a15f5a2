//! The values of the column `kind`, and the purpose for which each kind is stored.

/// The purpose for which the events of a kind are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum EventPurpose {
    /// The events only inform operators, so old ones may be deleted.
    Information,
    /// The events inform operators, and later decisions depend on them.
    History,
    /// Later decisions depend on the events, and the status page's list of events leaves them out.
    Bookkeeping,
}

macro_rules! event_kinds {
    ($($(#[$comment:meta])* $variant:ident = $name:literal, $purpose:ident;)*) => {
        /// The kind of an event.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum EventKind {
            $($(#[$comment])* $variant,)*
        }

        impl EventKind {
            /// Every kind.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the stored name, which must never change.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// Returns the purpose, which decides whether old events may be deleted.
            pub const fn purpose(self) -> EventPurpose {
                match self {
                    $(Self::$variant => EventPurpose::$purpose,)*
                }
            }
        }
    };
}

event_kinds! {
    /// A partition got its first offset. The usual start at offset 0 is not recorded.
    Started = "started", History;
    /// An offset was taken from another consumer's table. The old offset is the value in that table.
    Adopted = "adopted", History;
    /// A topic has a new partition, to which producers may have moved some keys.
    PartitionAdded = "partition_added", History;
    /// An operator set an offset. If there is no new offset, the partition was removed.
    Reset = "reset", History;
    /// An operator skipped a record, or an event of an outbox.
    Skipped = "skipped", History;
    /// The sink moved past records that retention had removed.
    Expired = "expired", History;
    /// The sink found a higher offset than it had stored.
    Moved = "moved", History;
    /// The records from the new offset on are not those that the sink read. This precedes a reset.
    LogReplaced = "log_replaced", History;
    /// A reset deleted rows. This follows the events of that reset, and names the partition of the first one.
    RowsDeleted = "rows_deleted", History;
    /// A pause began. If the event has offsets, the pause is stored in the partition's row.
    Paused = "paused", History;
    /// A pause or a stop ended.
    Resumed = "resumed", History;
    /// Bad records between the old and the new offset are to be saved as dead letters.
    DeadLetterRange = "dead_letter_range", History;
    /// Dead letters were replayed.
    Replayed = "replayed", History;
    /// Dead letters between the old and the new offset were deleted.
    DeadLettersDeleted = "dead_letters_deleted", History;
    /// A transaction of a repair changed rows.
    Repaired = "repaired", History;
    /// The group began to use the connector that the reason describes.
    Connector = "connector", History;
    /// The sink may create the table that the reason names, and has begun to use it.
    TableUsed = "table_used", History;
    /// The table that the reason names was dropped, and may be created again.
    TableDropped = "table_dropped", History;
    /// A group fills a table from a topic that other groups read too.
    TableFilled = "table_filled", Bookkeeping;
    /// A sink declared what the records of a topic can do to a table.
    TableAccess = "table_access", Bookkeeping;
    /// The rows of a table were counted before the sink first wrote to it.
    InitialRows = "initial_rows", Bookkeeping;
    /// The group began to use certain paths for its event ids.
    DedupePaths = "dedupe_paths", Bookkeeping;
    /// The records of a topic began to find their rows in a table by certain keys.
    TableKeys = "table_keys", Bookkeeping;
    /// A partition of a sink that deletes wrote its first record since its start or its last reset.
    FirstRow = "first_row", Bookkeeping;
    /// A field for which a table had no column occurred for the first time.
    NewField = "new_field", Bookkeeping;
    /// A partition could not be claimed, so its row could not record the reason.
    Blocked = "blocked", Information;
    /// The sink found a lower offset than it had stored. The rows were lost together with the offset.
    Rewound = "rewound", Information;
    /// The target lost a pause.
    PauseLost = "pause_lost", Information;
    /// Dead letters were discarded.
    Discarded = "discarded", Information;
    /// An operator accepted a change of the paths of the event ids.
    DedupeChanged = "dedupe_changed", Information;
    /// A damaged target, or a gap that may hide a delete, was accepted.
    DamageAccepted = "damage_accepted", Information;
}

impl EventKind {
    /// Returns the kind with a stored name, or `None` if this version does not know it.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}
