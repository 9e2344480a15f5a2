//! Handles partition failures and Kafka client errors: it logs them, counts them and records them in the
//! database.

use super::*;
use crate::clients::kafka::{ErrorCode, GroupProtocol, refusal};
use crate::model::store::halts::REFUSED;
use crate::model::store::operator_rules::waiting_at;
use crate::runtime::supervisor::state::HaltState;
use crate::runtime::writer::Break;
use crate::util::partition_log::log_partition;
use crate::util::units::show_duration;

/// How long a login failure counts as ongoing. The client repeats the error every 30 s, and does not report
/// when a login succeeds.
const LOGIN_LASTS: Duration = Duration::from_secs(45);

impl<S: Store> Supervisor<S> {
    /// Starts the wait of a record whose foreign key refers to a missing row. Its partition leaves the writer
    /// in the meantime, so that the row can arrive.
    fn orphaned(&mut self, bad: &BadRecord, read: i64) {
        self.foreign_key_waits.met(&bad.place, bad.offset, read, Instant::now());
        let (message, wait) = (&bad.message, show_duration(self.settings.foreign_key_wait));
        let reason =
            format!("offset {}: {message}; waiting up to {wait} for the row that it refers to", bad.offset);
        self.log_lines.sick(&bad.place, &reason, None, "");
    }

    /// Reports a record that is retried. Its reason in the offsets table allows `skip`.
    fn waits_at(&self, bad: &BadRecord) {
        let BadRecord { place, offset, message, .. } = bad;
        let name = &self.settings.name;
        let skip = format!("skip {name} {place} --expect {offset} --reason \"...\"");
        let skip = crate::util::command_hints::command(skip);
        let reason = format!("{}{message}. To leave the record out: {skip}", waiting_at(*offset));
        self.live.stands(place.into(), Cause::Table, &format!("offset {offset}"), &reason, "");
    }

    pub(super) fn gone(&mut self, place: &TopicPartition, why: &Gone) {
        let group = Arc::clone(&self.settings.group);
        let group = &group;
        match why {
            Gone::NotMine => {
                emit::fenced(group, &place.topic);
                log_partition!(
                    info,
                    place,
                    "{place}: another process claimed it or changed its offset; claiming again if it is \
                     still assigned to this process"
                );
            }
            Gone::Contended => {
                log_partition!(
                    warn,
                    place,
                    "{place}: its offset row is locked by another transaction; other partitions continue"
                )
            }
            Gone::Rewound { found } | Gone::Odd { found } => {
                let expected = self.partitions.get(place).and_then(|partition| partition.stored);
                self.rewound(place, expected, *found);
            }
            Gone::Broken(Break::Truncated { .. }) => {
                log_partition!(
                    warn,
                    place,
                    "{place}: the log was truncated; checking which of the lost records were already written"
                )
            }
            // This is logged when the partition stops.
            Gone::Broken(Break::Missing { .. }) => emit::write_gap(group, &place.topic),
            Gone::Broken(why) => {
                let what = format!("{why:?} on its queue");
                let outlook = "; reading again from the stored offset";
                self.live.stands(place.into(), Cause::Topic, &what, &what, outlook);
            }
            // After a resume, the foreign key wait starts again.
            Gone::Stopped { .. } | Gone::Flooded { .. } => self.foreign_key_waits.forget(place),
            Gone::Orphan { bad, read } => self.orphaned(bad, *read),
            Gone::Waiting { bad } => self.waits_at(bad),
            // The reason was already logged.
            Gone::Sick => {}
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
            ("rewound", "the stored offset was lower than expected: a failover, a restore or lost commits")
        } else {
            (
                "moved",
                "the stored offset was higher than expected, although no other process had claimed the \
                 partition",
            )
        };
        let (old_offset, new_offset) = (expected, Some(found));
        let event = EventRow { place: place.clone(), kind, old_offset, new_offset, reason: reason.into() };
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
    fn with_rows(&self, place: &TopicPartition, halt: &Halt) -> Halt {
        let Some(gone) = halt.gone else { return halt.clone() };
        let rows = match self.subscription.origin(&place.topic) {
            Some(origin) => format!("to list their rows: {}", origin.query(place, gone)),
            None => "their rows cannot be distinguished from others, because the table does not store the \
                 partition and the offset"
                .to_owned(),
        };
        Halt { reason: format!("{}; {rows}", halt.reason), ..halt.clone() }
    }

    pub(super) fn halted(&mut self, place: &TopicPartition, halt: &Halt) {
        let halt = &self.with_rows(place, halt);
        let running = self.partitions.iter().filter(|(_, partition)| partition.state() == "running").count();
        let stored = self.partitions.get(place).and_then(|partition| partition.stored);
        self.log_lines.halted(place, halt, stored, running, self.claimer.ranges.is_supported());
        self.log_awaited_schemas(place);
        // We must not write to the row of a refused partition, so its reason is stored as an event, as for
        // any row that cannot be claimed.
        let (cause, reason) = match halt.state {
            HaltState::Paused => (None, String::new()),
            HaltState::Refused => {
                let lead = halt.after_refusal(&self.settings.name, &place.topic);
                (Some(Cause::Claim), format!("{REFUSED}{}. {lead}", halt.reason))
            }
            HaltState::Stopped | HaltState::Flooded => {
                let status = crate::util::command_hints::command("status");
                (Some(Cause::Stopped), format!("stopped: {}. See {status}", halt.reason))
            }
        };
        if let Some(cause) = cause {
            self.live.standstills().stands(place.into(), cause, "", &reason, Instant::now());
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

    pub(super) fn compare_with_memory(&self, place: &TopicPartition, claimed: &Claimed) {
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
        self.live.standstills().hints(Scope::Sink, Cause::Group, &why, Instant::now());
    }

    /// Records that this member has joined the group, and clears the group and login stalls.
    pub(super) fn is_member(&mut self) {
        (self.joined, self.given_up) = (true, false);
        self.log_lines.joined();
        for cause in [Cause::Group, Cause::Login] {
            self.live.moves(&Scope::Sink, cause);
        }
    }

    /// Handles an error from librdkafka. Most are informational. Login and group errors are reported as
    /// stalls, because librdkafka retries them forever.
    pub(super) fn client_says(&mut self, code: ErrorCode, reason: &str) {
        if refusal::is_of_login(code, reason) {
            return self.login_refused(reason);
        }
        let properties = self.settings.properties().unwrap_or_default();
        let Some(why) = refusal::of_group(code, &self.settings.group, &properties) else {
            return tracing::debug!(?code, "librdkafka: {reason}");
        };
        if refusal::is_ours(code) {
            self.keep_hold();
            self.step(Event::ClientLost);
            self.joined = false;
            self.over = Some(Over::Ended(Ended::Refused(Failure::fatal(why))));
            return;
        }
        self.live.stands(Scope::Sink, Cause::Group, &format!("{code:?}"), &why, "");
    }

    /// Raises or clears a stall for all partitions of a writer. The writer has already logged the change.
    pub(super) fn ill(&mut self, writer: usize, cause: Cause, reason: Option<&str>) {
        let (mut standstills, now) = (self.live.standstills(), Instant::now());
        for (place, _) in self.partitions.iter().filter(|(_, partition)| partition.writer() == Some(writer)) {
            match reason {
                Some(reason) => {
                    standstills.stands(place.into(), cause, "", reason, now);
                }
                None => {
                    standstills.moves(&place.into(), cause, now);
                }
            }
        }
    }

    /// Handles a failed login. librdkafka keeps retrying with its original secrets, so changed secrets need a
    /// new client.
    fn login_refused(&mut self, reason: &str) {
        let why = format!("Kafka refuses the login: {reason}");
        self.live.standstills().stands_for(LOGIN_LASTS, Scope::Sink, Cause::Login, "", &why, Instant::now());
        // A token may have been revoked, or a certificate replaced.
        kafka::reload_secrets();
        match self.credentials.refused(self.settings.properties(), Instant::now()) {
            Verdict::Renew => {
                tracing::warn!(
                    "{}: Kafka refuses the login, and the secrets have changed: creating a new client \
                     ({reason})",
                    self.settings.name
                );
                self.replace_client("login");
            }
            Verdict::Say => tracing::warn!(
                "{}: Kafka refuses the login: {reason}; secrets from files are read again at each attempt",
                self.settings.name
            ),
            Verdict::Unreadable(error) => tracing::warn!("{}: {error}; trying again", self.settings.name),
            Verdict::Silence => {}
        }
    }

    pub(super) fn client_died(&mut self, kind: &FatalKind, reason: &str) {
        // A member that rejoins after an eviction, as after a coordinator hang, can be fenced by its own
        // earlier requests, so it gets a new client. If a second process really has the same id, that one is
        // fenced without having been evicted and ends, so one of the two remains.
        let by_ourselves = std::mem::take(&mut self.given_up);
        if *kind == FatalKind::FencedInstanceId && !by_ourselves {
            self.keep_hold();
        }
        self.step(Event::ClientLost);
        self.joined = false;
        self.over = Some(match kind {
            FatalKind::FencedInstanceId if by_ourselves => {
                tracing::warn!(
                    "while rejoining, this process was mistaken for another one with the same \
                     group.instance.id; creating a new client ({reason})"
                );
                Over::ClientLost
            }
            FatalKind::FencedInstanceId => Over::Ended(Ended::Fatal(Failure::fatal(format!(
                "two processes have the same group.instance.id, and the other one has fenced this one; give \
                 each process its own id ({reason})"
            )))),
            FatalKind::UnreleasedInstanceId => {
                let why = format!(
                    "this group.instance.id stays reserved until the session of its previous holder expires \
                     ({reason})"
                );
                self.live.stands(Scope::Sink, Cause::Group, "released", &why, "; trying again");
                Over::ClientLost
            }
            // The cause has already been logged, with its fix.
            FatalKind::Other(_) if self.live.standstills().is_told(&Scope::Sink, Cause::Group) => {
                Over::ClientLost
            }
            FatalKind::Other(name) => {
                let why = format!("the Kafka client ended with {name}: {reason}");
                self.live.stands(Scope::Sink, Cause::Group, name, &why, "; creating a new one");
                Over::ClientLost
            }
        });
        if matches!(self.over, Some(Over::ClientLost)) {
            emit::client_replaced(&self.settings.group, "died");
        }
    }
}
