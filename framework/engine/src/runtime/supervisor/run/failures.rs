//! Handles partition failures and Kafka client errors: it logs them, counts them and records them in the
//! database.

use super::*;
use crate::clients::kafka::{ErrorCode, GroupProtocol, refusal};
use crate::model::store::events::EventKind;
use crate::model::store::halts::REFUSED;
use crate::model::store::operator_rules::waiting_at;
use crate::runtime::supervisor::state::HaltCategory;
use crate::runtime::writer::ReadInterruption;
use crate::util::partition_log::log_partition;
use crate::util::units::show_duration;

/// How long a login failure counts as ongoing. The client repeats the error every 30 s, and does not report
/// when a login succeeds.
const LOGIN_LASTS: Duration = Duration::from_secs(45);

impl<S: Store> Supervisor<S> {
    /// Starts the wait of a record whose foreign key refers to a missing row. Its partition leaves the writer
    /// in the meantime, so that the row can arrive.
    fn start_foreign_key_wait(&mut self, bad: &BadRecord, read: i64) {
        self.foreign_key_waits.record_missing_row(&bad.place, bad.offset, read, Instant::now());
        let (message, wait) = (&bad.message, show_duration(self.settings.foreign_key_wait));
        let reason = format!(
            "offset {}: {message}; waiting up to {wait} for the records of the related rows",
            bad.offset
        );
        self.status_logger.report_failure(&bad.place, &reason, None, "");
    }

    /// Reports a record that is retried. Its reason in the offsets table allows `skip`.
    fn waits_at(&self, bad: &BadRecord) {
        let BadRecord { place, offset, message, .. } = bad;
        let name = &self.settings.name;
        let skip = format!("skip {name} {place} --expect {offset} --reason \"...\"");
        let skip = crate::util::command_hints::command(skip);
        let reason = format!("{}{message}. To leave the record out: {skip}", waiting_at(*offset));
        self.live.raise_stall(place.into(), StallCause::Table, &format!("offset {offset}"), &reason, "");
    }

    pub(super) fn on_partition_given_up(&mut self, place: &TopicPartition, why: &GiveUpReason) {
        let group = Arc::clone(&self.settings.group);
        let group = &group;

        match why {
            GiveUpReason::NotMine => {
                emit::fenced(group, &place.topic);
                log_partition!(
                    info,
                    place,
                    "{place}: another process claimed it or changed its offset; claiming again if it is \
                     still assigned to this process"
                );
            }
            GiveUpReason::Contended => {
                log_partition!(
                    warn,
                    place,
                    "{place}: its offset row is locked by another transaction; other partitions continue"
                )
            }
            GiveUpReason::Rewound { found } | GiveUpReason::UnexpectedOffset { found } => {
                let expected = self.partitions.get(place).and_then(|partition| partition.stored);
                self.rewound(place, expected, *found);
            }
            GiveUpReason::Broken(ReadInterruption::Truncated { .. }) => {
                log_partition!(
                    warn,
                    place,
                    "{place}: the log was truncated; checking which of the lost records were already written"
                )
            }
            // This is logged when the partition stops.
            GiveUpReason::Broken(ReadInterruption::Missing { .. }) => emit::write_gap(group, &place.topic),
            GiveUpReason::Broken(why) => {
                let what = format!("{why:?} on its queue");
                let outlook = "; reading again from the stored offset";
                self.live.raise_stall(place.into(), StallCause::Topic, &what, &what, outlook);
            }
            // After a resume, the foreign key wait starts again.
            GiveUpReason::Stopped { .. } | GiveUpReason::TooManyBadRecords { .. } => {
                self.foreign_key_waits.forget(place)
            }
            GiveUpReason::MissingParentRow { bad, read } => self.start_foreign_key_wait(bad, *read),
            GiveUpReason::Waiting { bad } => self.waits_at(bad),
            // The reason was already logged.
            GiveUpReason::TableFailed | GiveUpReason::StrayCommit => {}
        }
    }

    /// Reports a stored offset that changed although we did not write it, as after a failover or a restore.
    pub(super) fn rewound(&self, place: &TopicPartition, expected: Option<i64>, found: i64) {
        log_partition!(
            warn,
            place,
            "{place}: the stored offset was {} and is now {found}; reading again from there",
            shown(expected)
        );
        let (kind, reason) = if expected.is_none_or(|expected| found < expected) {
            emit::rewound(&self.settings.group, &place.topic);
            (
                EventKind::Rewound.name(),
                "the stored offset was lower than expected: a failover, a restore or lost commits",
            )
        } else {
            (
                EventKind::Moved.name(),
                "the stored offset was higher than expected, although no other process had claimed the \
                 partition",
            )
        };
        let (old_offset, new_offset) = (expected, Some(found));
        self.record_rewind(EventRow {
            place: place.clone(),
            kind,
            old_offset,
            new_offset,
            reason: reason.into(),
        });
    }

    fn report_lost_pause(&self, place: &TopicPartition, offset: i64) {
        let reason = "the target has lost the pause in a failover, a restore or a crash";
        let pause = crate::util::command_hints::command(format_args!(
            "pause {} {place} --reason \"...\"",
            self.settings.name
        ));
        log_partition!(
            warn,
            place,
            "{place}: {reason}, so the partition is running. To pause it again, run: {pause}"
        );
        let (place, offset) = (place.clone(), Some(offset));
        self.record_rewind(EventRow {
            place,
            kind: EventKind::PauseLost.name(),
            old_offset: offset,
            new_offset: offset,
            reason: reason.into(),
        });
    }

    fn record_rewind(&self, event: EventRow) {
        let store = Arc::clone(&self.store);
        tokio::spawn(async move {
            match tokio::time::timeout(NOTE_MAX, store.record(&event)).await {
                Ok(Ok(())) => {}
                Ok(Err(failure)) => tracing::warn!("the rewind event could not be recorded: {failure}"),
                Err(_) => tracing::warn!("the rewind event could not be recorded in time"),
            }
        });
    }

    /// Adds to a halt's reason the query that lists the rows of truncated records. The operator has to decide
    /// what to do with those rows.
    fn with_rows(&self, place: &TopicPartition, halt: &PartitionHalt) -> PartitionHalt {
        let Some(gone) = halt.gone else { return halt.clone() };
        let rows = match self.subscription.origin(&place.topic) {
            Some(origin) => format!("to list their rows: {}", origin.query(place, gone)),
            None => "their rows cannot be distinguished from others, because the table does not store the \
                 partition and the offset"
                .to_owned(),
        };
        PartitionHalt { reason: format!("{}; {rows}", halt.reason), ..halt.clone() }
    }

    pub(super) fn halted(&mut self, place: &TopicPartition, halt: &PartitionHalt) {
        let halt = &self.with_rows(place, halt);
        let running = self.partitions.iter().filter(|(_, partition)| partition.state() == "running").count();
        let stored = self.partitions.get(place).and_then(|partition| partition.stored);
        self.status_logger.halted(place, halt, stored, running, self.claimer.ranges.is_supported());
        self.log_awaited_schemas(place);
        self.live.retry_waits.forget(place);

        // We must not write to the row of a refused partition, so its reason is stored as an event, as for
        // any row that cannot be claimed.
        let (cause, reason) = match halt.state {
            HaltCategory::Paused => (None, String::new()),
            HaltCategory::Refused => {
                self.live.refused_claim.notify_one();
                let lead = halt.after_refusal(&self.settings.name, &place.topic);
                (Some(StallCause::Claim), format!("{REFUSED}{}. {lead}", halt.reason))
            }
            HaltCategory::Stopped | HaltCategory::TooManyBadRecords => {
                let status = crate::util::command_hints::command("status");
                (Some(StallCause::Stopped), format!("stopped: {}. See {status}", halt.reason))
            }
        };
        if let Some(cause) = cause {
            self.live.stall_table().raise_stall(place.into(), cause, "", &reason, Instant::now());
        }

        let Some(fence) = self.partitions.get(place).and_then(|partition| partition.fence) else { return };
        let (store, place) = (Arc::clone(&self.store), place.clone());
        let (reason, leader_epoch) = (halt.stored_reason(), halt.leader_epoch);
        let Some(state) = halt.noted() else { return };
        let Some(claim) = self.partitions.get(&place).map(|partition| partition.claim) else { return };
        let current = self.claimer.current.clone();
        // A halt during a claim gets a new claim number.
        current.set(&place, claim);

        while self.halts.try_join_next().is_some() {}
        self.halts.spawn(async move {
            let mut attempts = 0;
            // `resume` depends on the stored state. The first attempt is always made, because a shutdown may
            // already have removed the partition. That is safe, because nothing is written under another
            // fence.
            while attempts == 0 || current.is(&place, claim) {
                let noted = store.note_state(&place, fence, state, Some(&reason), leader_epoch);
                match tokio::time::timeout(NOTE_MAX, noted).await {
                    Ok(Ok(())) => return,
                    Ok(Err(failure)) => tracing::debug!("{place}: its state could not be stored: {failure}"),
                    Err(_) => tracing::debug!("{place}: its state could not be stored in time"),
                }
                attempts += 1;
                tokio::time::sleep(back_off(AGAIN_AFTER, attempts)).await;
            }
        });
    }

    pub(super) fn compare_with_memory(&mut self, place: &TopicPartition, claimed: &Claimed) {
        if self.outside_changes.lost_pause(place, claimed.previous) {
            self.report_lost_pause(place, claimed.offset);
        }
        let Some(partition) = self.partitions.get(place) else { return };
        if self.outside_changes.went_back(partition, claimed.previous, claimed.offset) {
            self.rewound(place, partition.stored, claimed.offset);
        }
    }

    /// Raises a delayed stall after the group has evicted this member, because an unanswered join request
    /// reports nothing for minutes.
    pub(super) fn awaits_group(&self) {
        // With this protocol, a member that has rejoined without partitions cannot be distinguished from one
        // that has not rejoined.
        if self.settings.protocol == GroupProtocol::Consumer {
            return;
        }
        let why = format!(
            "group {}: the sink has not rejoined it yet. The group may be waiting for another member, or \
             its coordinator does not answer; the join is retried after max.poll.interval.ms",
            self.settings.group
        );
        self.live.stall_table().raise_delayed_stall(
            StallScope::Sink,
            StallCause::Group,
            &why,
            Instant::now(),
        );
    }

    /// Records that this member has joined the group, and clears the group and login stalls.
    pub(super) fn on_joined(&mut self) {
        (self.joined, self.was_evicted) = (true, false);
        self.status_logger.joined();
        for cause in [StallCause::Group, StallCause::Login] {
            self.live.clear_stall(&StallScope::Sink, cause);
        }
    }

    /// Handles an error from librdkafka. Most are informational. Login and group errors are reported as
    /// stalls, because librdkafka retries them forever.
    pub(super) fn on_client_error(&mut self, code: ErrorCode, reason: &str) {
        if refusal::is_of_login(code, reason) {
            return self.login_refused(reason);
        }
        self.live.rollout().is_admitted |= refusal::ends_with_other_member(code);
        let properties = self.settings.properties().unwrap_or_default();
        let Some(why) = refusal::of_group(code, &self.settings.group, &properties) else {
            return tracing::debug!(?code, "librdkafka: {reason}");
        };
        if refusal::is_ours(code) {
            self.remember_fences();
            self.step(PartitionEvent::ClientLost);
            self.joined = false;
            self.session_end = Some(SessionEnd::Ended(SinkOutcome::Refused(Failure::fatal(why))));
            return;
        }
        self.live.raise_stall(StallScope::Sink, StallCause::Group, &format!("{code:?}"), &why, "");
    }

    /// Raises or clears a stall for all partitions of a writer. The writer has already logged the change.
    pub(super) fn set_writer_stall(&mut self, writer: usize, cause: StallCause, reason: Option<&str>) {
        let (mut stall_table, now) = (self.live.stall_table(), Instant::now());
        for (place, _) in self.partitions.iter().filter(|(_, partition)| partition.writer() == Some(writer)) {
            match reason {
                Some(reason) => {
                    stall_table.raise_stall(place.into(), cause, "", reason, now);
                }
                None => {
                    stall_table.clear_stall(&place.into(), cause, now);
                }
            }
        }
    }

    /// Handles a failed login. librdkafka keeps retrying with its original secrets, so changed secrets need a
    /// new client.
    fn login_refused(&mut self, reason: &str) {
        let why = format!("Kafka refuses the login: {reason}");
        self.live.stall_table().raise_expiring_stall(
            LOGIN_LASTS,
            StallScope::Sink,
            StallCause::Login,
            "",
            &why,
            Instant::now(),
        );
        // A token may have been revoked, or a certificate replaced.
        kafka::reload_secrets();
        match self.credentials.refused(self.settings.properties(), Instant::now()) {
            LoginFailureAction::RecreateClient => {
                tracing::warn!(
                    "{}: Kafka refuses the login, and the secrets have changed: creating a new client \
                     ({reason})",
                    self.settings.name
                );
                self.replace_client("login");
            }
            LoginFailureAction::Log => tracing::warn!(
                "{}: Kafka refuses the login: {reason}; secrets from files are read again at each attempt",
                self.settings.name
            ),
            LoginFailureAction::Unreadable(error) => {
                tracing::warn!("{}: {error}; trying again", self.settings.name)
            }
            LoginFailureAction::Ignore => {}
        }
    }

    pub(super) fn client_died(&mut self, kind: &FatalErrorKind, reason: &str) {
        // A member that rejoins after an eviction, as after a coordinator hang, can be fenced by its own
        // earlier requests, so it gets a new client. If a second process really has the same id, that one is
        // fenced without having been evicted and ends, so one of the two remains.
        let by_ourselves = std::mem::take(&mut self.was_evicted);
        if *kind == FatalErrorKind::FencedInstanceId && !by_ourselves {
            self.remember_fences();
        }

        self.step(PartitionEvent::ClientLost);
        self.joined = false;
        self.session_end = Some(self.report_dead_client(kind, reason, by_ourselves));

        if matches!(self.session_end, Some(SessionEnd::ClientLost)) {
            emit::client_replaced(&self.settings.group, "died");
        }
    }

    /// Reports why the Kafka client died, and returns whether it is replaced or the sink ends.
    fn report_dead_client(&self, kind: &FatalErrorKind, reason: &str, by_ourselves: bool) -> SessionEnd {
        match kind {
            FatalErrorKind::FencedInstanceId if by_ourselves => {
                tracing::warn!(
                    "while rejoining, this process was mistaken for another one with the same \
                     group.instance.id; creating a new client ({reason})"
                );
                SessionEnd::ClientLost
            }
            FatalErrorKind::FencedInstanceId => {
                let failure = Failure::fatal(format!(
                    "two processes have the same group.instance.id, and the other one has fenced this one; give \
                     each process its own id ({reason})"
                ));
                SessionEnd::Ended(SinkOutcome::Fatal(failure.with_source(FailureCause::UnsafeToRestart)))
            }
            FatalErrorKind::UnreleasedInstanceId => {
                // The previous holder may be the process that a rollout is about to stop.
                self.live.rollout().is_admitted = true;
                let why = format!(
                    "this group.instance.id stays reserved until the session of its previous holder expires \
                     ({reason})"
                );
                self.live.raise_stall(
                    StallScope::Sink,
                    StallCause::Group,
                    "released",
                    &why,
                    "; trying again",
                );
                SessionEnd::ClientLost
            }
            // The cause has already been logged, with its fix.
            FatalErrorKind::Other(_)
                if self.live.stall_table().is_logged(&StallScope::Sink, StallCause::Group) =>
            {
                SessionEnd::ClientLost
            }
            FatalErrorKind::Other(name) => {
                let why = format!("the Kafka client ended with {name}: {reason}");
                self.live.raise_stall(
                    StallScope::Sink,
                    StallCause::Group,
                    name,
                    &why,
                    "; creating a new one",
                );
                SessionEnd::ClientLost
            }
        }
    }
}
