//! Log lines about one partition.

/// Logs like the `tracing` macro of the given level, with the fields `topic` and `partition` of a
/// `TopicPartition`. Programs that read the JSON log then need not parse the message.
macro_rules! log_partition {
    ($level:ident, $place:expr, $($rest:tt)+) => {
        tracing::$level!(topic = &*$place.topic, partition = $place.partition, $($rest)+)
    };
}

pub(crate) use log_partition;
