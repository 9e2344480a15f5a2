//! The attempt of a sink that has `dedupe`. It runs the transaction without the duplicates, and runs it again
//! if an id turns out to be stored already.
//!
//! The writer's state machine must not know about duplicates. It splits and drops parts, which changes which
//! record is the first one with an id.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::model::inbox::{self, BatchEventIds, DedupeOptions, StoredEventIds};
use crate::model::sink::Statements;
use crate::model::store::Store;
use crate::runtime::erased::{ErasedHandle, ErasedStore};
use crate::runtime::metrics::emit;
use crate::runtime::writer::attempt::{OpenedSink, WriteAttempt};
use crate::runtime::writer::transaction::{TransactionEnd, TransactionOutcome, abandon_session};
use crate::{Class, Failure};

/// After a duplicate is found, this many batches look up their ids first. Duplicates come in runs, and a
/// lookup is cheaper than a failed transaction.
const LOOKUP_FIRST_BATCHES: u32 = 8;
/// How often a batch is retried at once when other writers store its ids first. After that it backs off.
const ROUNDS: usize = 8;

/// The deduplication settings and state that the writers of a sink share.
#[derive(Debug)]
pub struct DedupeState {
    pub(super) dedupe: DedupeOptions,
    group: Arc<str>,
    /// The number of batches that will still look up their ids first. This affects only speed.
    lookup_first_batches: AtomicU32,
}

impl DedupeState {
    pub(crate) fn new(dedupe: &DedupeOptions, group: &Arc<str>) -> Arc<Self> {
        Arc::new(Self {
            dedupe: dedupe.clone(),
            group: Arc::clone(group),
            lookup_first_batches: AtomicU32::new(0),
        })
    }

    fn should_look_up_first(&self) -> bool {
        let left = self.lookup_first_batches.load(Ordering::Relaxed);
        self.lookup_first_batches.store(left.saturating_sub(1), Ordering::Relaxed);
        left > 0
    }
}

impl WriteAttempt {
    /// Writes the batch without the records whose event id is stored already or occurs earlier in the batch.
    pub(super) async fn write_without_duplicates(
        &mut self,
        inbox: &DedupeState,
        sink: &OpenedSink,
        mut session: ErasedHandle,
    ) -> TransactionEnd<ErasedHandle> {
        let ids = match BatchEventIds::of(&self.batch, &inbox.dedupe, &inbox.group) {
            Ok(ids) => ids,
            Err(without) => return TransactionEnd::with_session(TransactionOutcome::Bad(without), session),
        };

        // A record that cannot be encoded never gets as far as inserting its id, yet it is not bad if it is a
        // duplicate. So an encoding error also requires a lookup.
        let mut must_look_up = inbox.should_look_up_first() || sink.encode(&mut self.batch).is_err();
        for _ in 0..ROUNDS {
            let mut known = StoredEventIds::new();
            if must_look_up && !ids.0.is_empty() {
                (known, session) = match self.look(session, &ids).await {
                    Ok(looked) => looked,
                    Err(outcome) => return TransactionEnd::without_session(outcome),
                };
            }
            if !known.is_empty() {
                inbox.lookup_first_batches.store(LOOKUP_FIRST_BATCHES, Ordering::Relaxed);
            }

            let dedupe_plan = ids.sift(&known);
            self.batch.leave_out(&dedupe_plan.duplicates);
            match self.encode_and_write(sink, session, &dedupe_plan).await {
                TransactionEnd {
                    outcome: TransactionOutcome::DuplicateId,
                    reusable_session: Some(reused),
                } => {
                    session = reused;
                    must_look_up = true;
                }
                ended => return ended,
            }
            emit::transaction(&inbox.group, "rolled_back");
        }
        TransactionEnd::with_session(TransactionOutcome::DuplicateId, session)
    }

    /// Looks up which ids are stored. It uses a separate transaction, so that no locks are held while the
    /// batch is encoded again.
    async fn look(
        &self,
        session: ErasedHandle,
        ids: &BatchEventIds,
    ) -> Result<(StoredEventIds, ErasedHandle), TransactionOutcome> {
        let id = ErasedStore::session_id(&session);
        let looking = async {
            let mut tx = self.store.begin(session, Statements::Known).await?;
            let known = inbox::of(&*self.store)?.look(&mut tx, &ids.0).await?;
            let lost = || Failure::new(Class::Transient, "the connection was lost");
            Ok((known, self.store.rollback(tx).await.ok_or_else(lost)?))
        };
        let looked =
            self.call("event ids", looking).await.inspect_err(|_| abandon_session(&self.store, id))?;
        looked.map_err(|failure| TransactionOutcome::RolledBack(inbox::as_inbox_table_failure(failure)))
    }
}
