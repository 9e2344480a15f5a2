//! What can be wrong with the copy of a partition, and how the operator fixes it.

use std::fmt;

/// Why the position in a copy is not known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// Kafka failed with this message.
    Unreadable(String),
    Behind,
    BeyondOriginal,
    IdenticalRecords,
    MissingRecords,
    NoTimestamps,
    OtherOffsets,
    OtherOrder,
    OtherRecords,
    OtherTimestamps,
    TooFar,
    Undecidable,
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unreadable(message) => message,
            Self::Behind => {
                "the copy has neither the last written record nor a later one. Wait until the mirror has caught \
                 up, and run the command again. If the copy's records have expired, or the mirror began after \
                 them, produce a new record to this partition in the old cluster"
            }
            Self::BeyondOriginal => {
                "the committed records of the original end before the stored offset. Run status with the old \
                 configuration"
            }
            Self::IdenticalRecords => {
                "the two logs have different numbers of an identical record at the position. The mirror is \
                 behind, or it repeats records because it lacks exactly.once.source.support=enabled. Let the \
                 sink read further in the old cluster, and run the command again"
            }
            Self::MissingRecords => {
                "the copy lacks records that the sink has not written yet. Let the sink catch up in the old \
                 cluster, and make sure that the mirror's transforms neither filter records nor change their \
                 partitions"
            }
            Self::NoTimestamps => {
                "the records have no timestamps, so they cannot be looked up in the copy. Stop the producers \
                 for the move"
            }
            Self::OtherOffsets => {
                "the copy does not have the last written record before the stored offset. Its offsets differ, \
                 or the mirror is behind. Run the command without --same-offsets"
            }
            Self::OtherOrder => {
                "the copy has the records at the position in another order. Set \
                 exactly.once.source.support=enabled in the mirror, and let the sink read further in the old \
                 cluster"
            }
            Self::OtherRecords => {
                "the copy has records at or before the position that the original does not have. Make sure \
                 that only the mirror writes to it, and that the mirror's transforms and converters keep \
                 partitions, keys and values"
            }
            Self::OtherTimestamps => {
                "the records of the copy have other timestamps. Set message.timestamp.type=CreateTime on the \
                 copy, make sure that the mirror keeps timestamps, and let the sink read further in the old \
                 cluster"
            }
            Self::TooFar => {
                "the position is not among the records that follow its timestamp. An earlier record has a much \
                 later timestamp, or the copy has other records. Stop the producers for the move"
            }
            Self::Undecidable => {
                "the original has lost the records at the position to retention or compaction, and the stored \
                 time does not identify them in the copy. Let the sink write a new record from the old \
                 cluster, and run the command again"
            }
        })
    }
}

/// Records that an exact copy would not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Defect {
    Repeated,
    Aborted,
    /// The records follow the position, but they are older than the compared ones of the original.
    Older,
    /// The original has never had a record.
    EmptyOriginal,
}

impl Defect {
    /// Returns what the operator can do so that the sink does not read these records.
    pub(super) fn remedy(self) -> &'static str {
        match self {
            Self::Repeated | Self::Aborted => "Then let the sink read past those records in the old cluster",
            Self::Older => {
                "If a mirror has started over, let the sink write a new record of this partition from the old \
                 cluster, and run the command again"
            }
            Self::EmptyOriginal => "If they are copies of another topic, name that one with --old-topic",
        }
    }
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Repeated => {
                "the copy repeats records. Set exactly.once.source.support=enabled in the mirror"
            }
            Self::Aborted => {
                "the copy contains records of aborted transactions. Set \
                 consumer.isolation.level=read_committed in the mirror"
            }
            Self::Older => "the copy has older records after the position, which may be written already",
            Self::EmptyOriginal => {
                "the original has no records, so it cannot show whether those of the copy are written already"
            }
        })
    }
}
