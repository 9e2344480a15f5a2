//! Handles the errors of the Kafka client, and ends a session whose client is lost or has to be replaced.

use super::*;
use crate::clients::kafka::{ErrorCode, FatalErrorKind, refusal};

impl<S: Store> Supervisor<S> {
    /// Gives up all partitions and the membership, because the client is about to be closed.
    pub(super) fn abandon_client(&mut self) {
        self.step(PartitionEvent::ClientLost);
        self.membership.on_client_lost();
    }

    /// Ends this session, so that a new Kafka client and new writers are created.
    pub(super) fn replace_client(&mut self, cause: &'static str) {
        emit::client_replaced(&self.settings.group, cause);
        self.abandon_client();

        if self.ending.session_end().is_none() {
            self.ending.end_session(SessionEnd::ClientLost);
        }
    }

    /// Handles an error from librdkafka. Most are informational. Login and group errors are reported as
    /// stalls, because librdkafka retries them forever.
    pub(super) fn on_client_error(&mut self, code: ErrorCode, message: &str) {
        if refusal::is_of_login(code, message) {
            let needs_new_client = self.client.login.on_refused(message, &self.settings, &self.live);
            if needs_new_client {
                self.replace_client("login");
            }
            return;
        }

        self.live.rollout().is_admitted |= refusal::ends_with_other_member(code);
        let properties = self.settings.properties().unwrap_or_default();
        let Some(reason) = refusal::of_group(code, &self.settings.group, &properties) else {
            return tracing::debug!(?code, "librdkafka: {message}");
        };

        if refusal::is_ours(code) {
            self.row_notes.remember_fences(&self.partitions);
            self.abandon_client();
            self.ending.end_sink(SinkOutcome::Refused(Failure::fatal(reason)));
        } else {
            self.live.raise_stall(StallScope::Sink, StallCause::Group, &format!("{code:?}"), &reason, "");
        }
    }

    pub(super) fn on_client_died(&mut self, kind: &FatalErrorKind, reason: &str) {
        // A member that rejoins after an eviction, as after a coordinator hang, can be fenced by its own
        // earlier requests, so it gets a new client. If a second process really has the same id, that one is
        // fenced without having been evicted and ends, so one of the two remains.
        let by_ourselves = self.membership.take_eviction();
        if *kind == FatalErrorKind::FencedInstanceId && !by_ourselves {
            self.row_notes.remember_fences(&self.partitions);
        }

        self.abandon_client();

        let session_end = self.report_dead_client(kind, reason, by_ourselves);
        if matches!(session_end, SessionEnd::ClientLost) {
            emit::client_replaced(&self.settings.group, "died");
        }
        self.ending.end_session(session_end);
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
                SessionEnd::Ended(SinkOutcome::Fatal(failure.with_cause(FailureCause::UnsafeToRestart)))
            }

            FatalErrorKind::UnreleasedInstanceId => {
                // The previous holder may be the process that a rollout is about to stop.
                self.live.rollout().is_admitted = true;
                let stall_reason = format!(
                    "this group.instance.id stays reserved until the session of its previous holder expires \
                     ({reason})"
                );
                self.live.raise_stall(
                    StallScope::Sink,
                    StallCause::Group,
                    "released",
                    &stall_reason,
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
                let stall_reason = format!("the Kafka client ended with {name}: {reason}");
                self.live.raise_stall(
                    StallScope::Sink,
                    StallCause::Group,
                    name,
                    &stall_reason,
                    "; creating a new one",
                );
                SessionEnd::ClientLost
            }
        }
    }
}
