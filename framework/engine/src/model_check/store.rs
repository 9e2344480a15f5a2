//! An in-memory model of the offsets table, with claims, advances, settles, operator commands and the row
//! locks between them.
//!
//! Invariant: it behaves like the Postgres store. A test of the Postgres connector includes this file and
//! compares the two. All decisions about rows use the stores' own functions in [`claim_rules`] and
//! [`operator_rules`]. Only the locks and WHERE clauses are reimplemented here.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::store::claim_rules::{self, RowLockedForClaim};
use oncesink_engine::store::operator_rules::{self, CommandError, LockedRow, OffsetMove};
use oncesink_engine::store::{Claim, Fence, Identity, Row, Settled, Step, TopicIdentity, Wanted};
use oncesink_engine::{Failure, TopicPartition};
use uuid::Uuid;

/// Bugs that can be injected into the modelled store, like those in the patches in `tests/mutants`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct StoreBugs {
    /// The advance does not compare the epoch.
    pub(super) no_epoch: bool,
    /// The advance does not compare the token.
    pub(super) no_token: bool,
    /// The advance does not compare the stored offset.
    pub(super) no_expected_offset: bool,
    /// A settle reads the rows without raising their fence.
    pub(super) settle_without_raise: bool,
    /// A claim does not raise the fence.
    pub(super) claim_keeps_fence: bool,
}

/// The identity columns of an offset row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct RowIdentity {
    cluster_id: Option<Arc<str>>,
    topic_id: Option<Arc<str>>,
    sink: Option<Arc<str>>,
    owner: Option<Arc<str>>,
}

/// One row of `kafka_offsets`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ModelOffsetRow {
    pub(super) offset: i64,
    pub(super) fence: Fence,
    leader_epoch: Option<i32>,
    pub(super) state: Option<&'static str>,
    row_identity: Arc<RowIdentity>,
}

/// The number of a transaction that is open on the modelled server.
pub(super) type Transaction = u8;

/// An in-memory store with the offset rows of one topic and their locks.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ModelStore {
    pub(super) rows: Vec<Option<ModelOffsetRow>>,
    /// The uncommitted updates of open transactions. Each of these rows is locked.
    pending: Vec<PendingUpdate>,
    topic_id: Arc<str>,
    /// Whether all tokens are equal, as with a broken random number generator.
    pub(super) has_constant_tokens: bool,
    pub(super) store_bugs: StoreBugs,
}

/// An uncommitted update of an offset row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct PendingUpdate {
    by: Transaction,
    partition: usize,
    offset: i64,
    leader_epoch: Option<i32>,
}

/// The error for a statement that would wait for another transaction's lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WouldBlock;

fn index(place: &TopicPartition) -> usize {
    usize::try_from(place.partition).unwrap()
}

impl ModelStore {
    /// Creates a store with a newly registered topic whose partitions begin at `start`.
    pub(super) fn registered(
        identity: &Identity,
        topic: &TopicIdentity,
        partitions: usize,
        start: i64,
    ) -> Self {
        let row_identity = Arc::new(RowIdentity {
            cluster_id: Some(identity.cluster_id.clone()),
            topic_id: Some(topic.id.clone()),
            sink: Some(topic.target.clone()),
            owner: None,
        });
        let fence = Fence { epoch: 0, token: Uuid::nil() };
        let row = ModelOffsetRow { offset: start, fence, leader_epoch: None, state: None, row_identity };
        Self {
            rows: vec![Some(row); partitions],
            pending: Vec::new(),
            topic_id: topic.id.clone(),
            has_constant_tokens: false,
            store_bugs: StoreBugs::default(),
        }
    }

    pub(super) fn row(&self, place: &TopicPartition) -> Option<&ModelOffsetRow> {
        self.rows.get(index(place))?.as_ref()
    }

    /// Returns the id of the topic that a row's offset belongs to.
    pub(super) fn topic_id(&self, place: &TopicPartition) -> Option<&str> {
        self.row(place)?.row_identity.topic_id.as_deref()
    }

    /// Returns whether a transaction other than `own` has locked this row.
    fn is_held(&self, partition: usize, own: Option<Transaction>) -> bool {
        self.pending.iter().any(|pending| pending.partition == partition && Some(pending.by) != own)
    }

    /// Returns whether any transaction has locked this row.
    pub(super) fn is_locked(&self, place: &TopicPartition) -> bool {
        self.is_held(index(place), None)
    }

    /// Models [`oncesink_engine::store::Store::claim`].
    pub(super) fn claim(&mut self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        let (mut absent, mut locked) = (HashMap::new(), HashMap::new());
        let count = i32::try_from(self.rows.len()).unwrap();
        for want in wanted {
            let partition = index(&want.place);
            match self.rows.get(partition).and_then(Option::as_ref) {
                None => {
                    let answer = claim_rules::absent(want, Some(count), Some(&self.topic_id))?;
                    absent.insert(want.place.clone(), answer);
                }
                Some(_) if self.is_held(partition, None) => {}
                Some(row) => drop(locked.insert(want.place.clone(), row.locked())),
            }
        }

        let (mut claims, raises) = claim_rules::claims(identity, wanted, absent, locked);
        for (want, mut fence) in raises {
            let Some(row) = &mut self.rows[index(&want.place)] else { continue };
            if self.has_constant_tokens {
                fence.token = Uuid::nil();
            }
            if !self.store_bugs.claim_keeps_fence {
                row.fence = fence;
            }
            let known = |id: &Arc<str>| Some(id).filter(|id| !id.is_empty()).cloned();
            row.row_identity = Arc::new(RowIdentity {
                cluster_id: known(&identity.cluster_id).or_else(|| row.row_identity.cluster_id.clone()),
                topic_id: known(&want.topic.id).or_else(|| row.row_identity.topic_id.clone()),
                sink: Some(want.topic.target.clone()),
                owner: Some(identity.owner.clone()),
            });
            row.go_on("running");
        }

        // Return the fence that was really written, even if an injected bug or a constant token changed it.
        for (claim, want) in claims.iter_mut().zip(wanted) {
            if let (Claim::Claimed(claimed), Some(row)) = (claim, self.row(&want.place)) {
                claimed.fence = row.fence;
            }
        }
        Ok(claims)
    }

    /// Models [`oncesink_engine::store::Store::advance`] in a new transaction. If it would wait for a lock,
    /// the transaction is rolled back.
    pub(super) fn advance(
        &mut self,
        transaction: Transaction,
        steps: &[Step],
    ) -> Result<Vec<bool>, WouldBlock> {
        let mut matched = Vec::with_capacity(steps.len());
        for step in steps {
            let partition = index(&step.place);
            let matches = self.row(&step.place).is_some_and(|row| self.matches(row, step));
            if matches && self.is_held(partition, Some(transaction)) {
                self.roll_back(transaction);
                return Err(WouldBlock);
            }
            matched.push(matches);
            if matches {
                let (offset, leader_epoch) = (step.interval.to, step.end.leader_epoch);
                self.pending.push(PendingUpdate { by: transaction, partition, offset, leader_epoch });
            }
        }
        Ok(matched)
    }

    fn matches(&self, row: &ModelOffsetRow, step: &Step) -> bool {
        let StoreBugs { no_epoch, no_token, no_expected_offset, .. } = self.store_bugs;
        (no_epoch || row.fence.epoch == step.fence.epoch)
            && (no_token || row.fence.token == step.fence.token)
            && (no_expected_offset || row.offset == step.interval.from)
            && row.state != Some("paused")
    }

    pub(super) fn commit(&mut self, transaction: Transaction) {
        for pending in self.pending.extract_if(.., |pending| pending.by == transaction) {
            if let Some(row) = &mut self.rows[pending.partition] {
                (row.offset, row.leader_epoch) = (pending.offset, pending.leader_epoch);
            }
        }
    }

    pub(super) fn roll_back(&mut self, transaction: Transaction) {
        self.pending.retain(|pending| pending.by != transaction);
    }

    /// Discards all uncommitted updates, as a server restart does.
    pub(super) fn forget_transactions(&mut self) {
        self.pending.clear();
    }

    /// Models [`oncesink_engine::store::Store::settle`].
    pub(super) fn settle(&mut self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, WouldBlock> {
        if steps.iter().any(|step| self.row(&step.place).is_some() && self.is_locked(&step.place)) {
            return Err(WouldBlock);
        }
        let token = if self.has_constant_tokens { Uuid::nil() } else { token };
        let mut verdicts = Vec::with_capacity(steps.len());
        for step in steps {
            let raise = !self.store_bugs.settle_without_raise;
            let row = self.rows.get_mut(index(&step.place)).and_then(Option::as_mut);
            let found = row.as_ref().map(|row| (row.fence, row.offset));
            let mut verdict = claim_rules::settled(step, token, found.as_ref());
            if let Some(row) = row.filter(|row| row.fence == step.fence) {
                if raise {
                    row.fence = Fence { epoch: step.fence.epoch + 1, token };
                } else {
                    verdict = Settled::Mine { offset: row.offset, fence: row.fence };
                }
            }
            verdicts.push(verdict);
        }
        Ok(verdicts)
    }

    /// Models [`oncesink_engine::store::Store::rows`] for one partition.
    pub(super) fn look(&self, place: &TopicPartition) -> Option<Row> {
        let row = self.row(place)?;
        Some(Row {
            place: place.clone(),
            fence: row.fence,
            offset: row.offset,
            leader_epoch: row.leader_epoch,
        })
    }

    /// Models [`oncesink_engine::store::Store::forward`].
    pub(super) fn forward(
        &mut self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
    ) -> Result<bool, WouldBlock> {
        if self.row(place).is_none_or(|row| row.fence != fence || row.offset != from) {
            return Ok(false);
        }
        if self.is_locked(place) {
            return Err(WouldBlock);
        }
        let Some(row) = &mut self.rows[index(place)] else { return Ok(false) };
        (row.offset, row.leader_epoch) = (to, None);
        Ok(true)
    }

    /// Models [`oncesink_engine::store::Store::note_state`]. It does nothing unless the row has this fence.
    pub(super) fn note_state(
        &mut self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        leader_epoch: Option<i32>,
    ) {
        let row = self.rows[index(place)].as_mut();
        if let Some(row) = row.filter(|row| row.fence == fence && row.state != Some("paused")) {
            row.state = Some(state);
            row.leader_epoch = leader_epoch.max(row.leader_epoch);
        }
    }

    /// Models `oncesink skip`.
    pub(super) fn skip(&mut self, place: &TopicPartition, expect: i64) -> Result<OffsetMove, CommandError> {
        let row = operator_rules::standing(self.standing(place), "g", place)?;
        let moved = operator_rules::skipped(place, expect, &row)?;
        self.move_to(place, moved.new.unwrap_or(row.offset), self.leader_epoch(place));
        Ok(moved)
    }

    /// Models `oncesink resume`.
    #[allow(dead_code, reason = "asked by the comparison with Postgres alone")]
    pub(super) fn resume(&mut self, place: &TopicPartition) -> Result<OffsetMove, CommandError> {
        let row = operator_rules::standing(self.standing(place), "g", place)?;
        let moved = operator_rules::resumed(place, &row)?;
        self.move_to(place, row.offset, self.leader_epoch(place));
        if let Some(row) = &mut self.rows[index(place)] {
            row.state = Some("waiting");
        }
        Ok(moved)
    }

    /// Models `oncesink reset` for one partition, which adopts the topic's current id.
    pub(super) fn reset(
        &mut self,
        place: &TopicPartition,
        expect: Option<i64>,
        to: i64,
        topic_id: &str,
    ) -> Result<OffsetMove, CommandError> {
        let row = self.standing(place);
        let count = i32::try_from(self.rows.len()).unwrap();
        let moved = operator_rules::reset_one("g", place, expect, to, Some(count), row.as_ref())?;
        self.topic_id = topic_id.into();
        self.move_to(place, to, None);
        if let Some(row) = &mut self.rows[index(place)] {
            let topic_id = Some(topic_id.into());
            row.row_identity = Arc::new(RowIdentity { topic_id, ..RowIdentity::clone(&row.row_identity) });
        }
        Ok(moved)
    }

    fn standing(&self, place: &TopicPartition) -> Option<LockedRow> {
        let row = self.row(place)?;
        Some(LockedRow { offset: row.offset, state: row.state.map(str::to_owned) })
    }

    /// Does what every operator command does to a row: it sets the offset, raises the fence and ends a stop.
    fn move_to(&mut self, place: &TopicPartition, to: i64, leader_epoch: Option<i32>) {
        let token = if self.has_constant_tokens { Uuid::nil() } else { Uuid::new_v4() };
        if let Some(row) = &mut self.rows[index(place)] {
            row.fence = Fence { epoch: row.fence.epoch + 1, token };
            (row.offset, row.leader_epoch) = (to, leader_epoch);
            row.go_on("waiting");
        }
    }

    fn leader_epoch(&self, place: &TopicPartition) -> Option<i32> {
        self.row(place)?.leader_epoch
    }

    /// Returns the fences of all rows, in a fixed order.
    pub(super) fn fences(&mut self) -> impl Iterator<Item = (usize, &mut Fence)> {
        let rows = self.rows.iter_mut().enumerate();
        rows.filter_map(|(partition, row)| Some((partition, &mut row.as_mut()?.fence)))
    }
}

impl ModelOffsetRow {
    fn locked(&self) -> RowLockedForClaim {
        let owned = |text: &Option<Arc<str>>| text.as_deref().map(str::to_owned);
        RowLockedForClaim {
            offset: self.offset,
            fence: self.fence,
            cluster_id: owned(&self.row_identity.cluster_id),
            topic_id: owned(&self.row_identity.topic_id),
            sink: owned(&self.row_identity.sink),
            leader_epoch: self.leader_epoch,
            owner: owned(&self.row_identity.owner),
            state: self.state.map(str::to_owned),
        }
    }

    /// Sets the row's state, unless an operator has paused it.
    fn go_on(&mut self, state: &'static str) {
        if self.state != Some("paused") {
            self.state = Some(state);
        }
    }
}
