//! Reports why a partition has left its writer or has halted, in the log, the metrics and the stall table.

use std::time::Instant;

use crate::config::SinkConfig;
use crate::model::error::{BadRecord, Reason};
use crate::model::record::TopicPartition;
use crate::model::store::halts::REFUSED;
use crate::model::store::operator_rules::{waiting_at, waiting_for_table_at};
use crate::runtime::metrics::emit;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::StallCause;
use crate::runtime::supervisor::state::{HaltCategory, PartitionHalt};
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::writer::{GiveUpReason, ReadInterruption};
use crate::util::command_hints;
use crate::util::partition_log::log_partition;

/// Reports why a writer has given a partition up. Other modules report the reasons that are ignored here.
pub(super) fn report_given_up(
    place: &TopicPartition,
    reason: &GiveUpReason,
    settings: &SinkConfig,
    live: &LiveSink,
) {
    match reason {
        GiveUpReason::NotMine => {
            emit::fenced(&settings.group, &place.topic);
            log_partition!(
                info,
                place,
                "{place}: another process claimed it or changed its offset; claiming again if it is still \
                 assigned to this process"
            );
        }
        GiveUpReason::Contended => {
            log_partition!(
                warn,
                place,
                "{place}: its offset row is locked by another transaction; other partitions continue"
            )
        }

        GiveUpReason::Broken(ReadInterruption::Truncated { .. }) => {
            log_partition!(
                warn,
                place,
                "{place}: the log was truncated; checking which of the lost records were already written"
            )
        }
        GiveUpReason::OtherTopicId => {
            log_partition!(info, place, "{place}: the id of its topic has changed; claiming again")
        }
        // This is logged when the partition stops.
        GiveUpReason::Broken(ReadInterruption::Missing { .. }) => {
            emit::write_gap(&settings.group, &place.topic)
        }
        GiveUpReason::Broken(ReadInterruption::OutOfRange(reason) | ReadInterruption::Error(reason)) => {
            report_read_error(place, reason, live)
        }
        GiveUpReason::Broken(ReadInterruption::UnknownEpoch) => report_read_error(
            place,
            "its leader does not know the leader epoch of the stored offset, as when another broker has \
             taken over",
            live,
        ),

        GiveUpReason::Waiting { bad, .. } => report_retried_record(bad, &settings.name, live),
        GiveUpReason::Broken(ReadInterruption::Decompression { .. })
        | GiveUpReason::Rewound { .. }
        | GiveUpReason::UnexpectedOffset { .. }
        | GiveUpReason::Stopped { .. }
        | GiveUpReason::TooManyBadRecords { .. }
        | GiveUpReason::MissingParentRow { .. }
        | GiveUpReason::PurgedGap(_)
        | GiveUpReason::TableFailed
        | GiveUpReason::StrayCommit => {}
    }
}

fn report_read_error(place: &TopicPartition, reason: &str, live: &LiveSink) {
    let problem = format!("its next records cannot be read: {reason}");
    let outlook = "; reading again from the stored offset";
    live.raise_stall(place.into(), StallCause::Topic, &problem, &problem, outlook);
}

/// Reports a record that is retried. Its reason in the offsets table allows `skip`.
fn report_retried_record(bad: &BadRecord, sink_name: &str, live: &LiveSink) {
    let (BadRecord { place, offset, .. }, message) = (bad, bad.shown_message());
    let skip = command_hints::command(format!("skip {sink_name} {place} --expect {offset} --reason \"...\""));
    let outlook = format!(". The sink keeps trying. To skip the record, which loses it, run: {skip}");

    // Many partitions can wait for one table, and `status` combines them only if their reasons are equal.
    let (reason, outlook) = match bad.reason {
        Reason::MissingTable => (waiting_for_table_at(*offset) + &message, outlook),
        _ => (format!("{}{message}{outlook}", waiting_at(*offset)), String::new()),
    };
    live.raise_stall(place.into(), StallCause::Table, &format!("offset {offset}"), &reason, &outlook);
}

/// Adds to a halt's reason the query that lists the rows of truncated records. The operator has to decide
/// what to do with those rows.
pub(super) fn with_row_query(
    place: &TopicPartition,
    halt: PartitionHalt,
    subscription: &Subscription,
) -> PartitionHalt {
    let Some(gone) = halt.gone else { return halt };

    let rows = match subscription.origin(&place.topic) {
        Some(origin) => format!("to list their rows: {}", origin.query(place, gone)),
        None => "their rows cannot be distinguished from others, because the table does not store the \
                 partition and the offset"
            .to_owned(),
    };
    PartitionHalt { reason: format!("{}; {rows}", halt.reason), ..halt }
}

/// Raises the stall of a halted partition. A pause is not a stall.
pub(super) fn raise_halt_stall(
    place: &TopicPartition,
    halt: &PartitionHalt,
    sink_name: &str,
    live: &LiveSink,
) {
    let (cause, reason) = match halt.category {
        HaltCategory::Paused => return,
        // We must not write to the row of a refused partition, so its reason is stored as an event, as for
        // any row that cannot be claimed.
        HaltCategory::Refused => {
            live.refused_claim.notify_one();
            let next_step = halt.after_refusal(sink_name, &place.topic);
            (StallCause::Claim, format!("{REFUSED}{}. {next_step}", halt.reason))
        }
        HaltCategory::Stopped | HaltCategory::TooManyBadRecords => {
            let status = command_hints::command("status");
            (StallCause::Stopped, format!("stopped: {}. See {status}", halt.reason))
        }
    };

    live.stall_table().raise_stall(place.into(), cause, "", &reason, Instant::now());
}
