//! The model of the store and the Postgres store must give the same results for random operations.
//!
//! There are 1,000 or 10,000 independent sequences, each on two partitions of its own. Many run together, so
//! that one statement serves them all.

use std::collections::HashMap;

use oncesink::position::{Interval, StartPolicy};
use oncesink::postgres::{Postgres, PostgresConfig, Timeouts, Tx};
use oncesink::store::operator_rules::{ResetRequest, ResetTarget};
use oncesink::store::{Claim, Fence, Identity, Starts, Step, Store, TopicIdentity, Wanted};
use oncesink::{SliceEnd, Statements, TopicPartition};
use oncesink_test_support::Servers;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use uuid::Uuid;

#[path = "../../../../framework/engine/src/model_check/store.rs"]
#[allow(dead_code, reason = "the search takes more of it")]
mod store;

use self::store::{ModelOffsetRow, ModelStore, WouldBlock};

/// The number of sequences that run concurrently.
const SEQUENCES: usize = 500;
/// The number of steps in a sequence.
const ROUNDS: usize = 5;
const START: i64 = 10;
/// The id of the model's transaction that stays open for a round.
const LEFT: u8 = 9;

/// The next operation of a sequence.
enum Move {
    Claim { owner: usize, wanted: Vec<Wanted> },
    Write { steps: Vec<Step>, end: End },
    Settle { steps: Vec<Step>, again: bool },
    Order { place: TopicPartition, command: u8 },
    Rest,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum End {
    Commit,
    RollBack,
    /// The transaction keeps its locks while the other sequences continue.
    Stay,
}

#[derive(Clone, Default)]
struct Sequence {
    /// The fences that its rows have had, or could have had.
    fences: [Vec<Fence>; 2],
    /// The steps of its last write, which it may settle.
    wrote: Vec<Step>,
    is_open: bool,
}

struct StorePair {
    store: Postgres,
    model: ModelStore,
    topic: String,
    identities: [Identity; 2],
    random: StdRng,
    sequences: Vec<Sequence>,
    /// The token of the previous call of `settle`.
    token: Uuid,
    answers: usize,
}

impl StorePair {
    fn place(&self, partition: usize) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), partition as i32)
    }

    fn identity_of(&self, id: &str) -> TopicIdentity {
        TopicIdentity { name: self.topic.as_str().into(), id: id.into(), target: "s: rows".into() }
    }

    /// Chooses one or both of a sequence's partitions.
    fn some(&mut self, sequence: usize) -> Vec<usize> {
        let which = self.random.random_range(1..4);
        (0..2).filter(|bit| which & (1 << bit) != 0).map(|bit| 2 * sequence + bit).collect()
    }

    /// Returns a step that usually matches the row, but is sometimes stale or slightly wrong.
    fn step(&mut self, partition: usize) -> Step {
        let place = self.place(partition);
        let row = self.model.look(&place).unwrap();
        let known = &self.sequences[partition / 2].fences[partition % 2];
        let fence = match self.random.random_range(0..8) {
            0 if !known.is_empty() => known[self.random.random_range(0..known.len())],
            1 => Fence { epoch: row.fence.epoch - 1, ..row.fence },
            2 => Fence { token: Uuid::new_v4(), ..row.fence },
            _ => row.fence,
        };
        let from = row.offset + [0, 0, 0, 0, 0, 1, -1][self.random.random_range(0..7)];
        let end = SliceEnd { leader_epoch: self.leader_epoch(), timestamp: None };
        let to = from + self.random.random_range(0..4);
        Step { place, fence, interval: Interval { from, to }, end }
    }

    fn leader_epoch(&mut self) -> Option<i32> {
        self.random.random_bool(0.5).then_some(self.random.random_range(0..9))
    }

    fn choose(&mut self, sequence: usize) -> Move {
        let kind = self.random.random_range(0..100);
        if self.sequences[sequence].is_open && kind >= 40 {
            return Move::Rest;
        }
        match kind {
            0..40 => {
                let owner = self.random.random_range(0..2);
                let id = ["id", "id", "id", "id", "id", "another", ""][self.random.random_range(0..7)];
                let topic = self.identity_of(id);
                let wanted = self.some(sequence).into_iter().map(|partition| self.place(partition));
                Move::Claim {
                    owner,
                    wanted: wanted.map(|place| Wanted { place, topic: topic.clone() }).collect(),
                }
            }
            40..75 => {
                let end =
                    [End::Commit, End::Commit, End::RollBack, End::Stay][self.random.random_range(0..4)];
                let steps = self.some(sequence).into_iter().map(|partition| self.step(partition)).collect();
                Move::Write { steps, end }
            }
            75..98 => {
                let steps = self.sequences[sequence].wrote.clone();
                Move::Settle { steps, again: self.random.random_bool(0.3) }
            }
            98 => {
                let partition = 2 * sequence + self.random.random_range(0..2);
                Move::Order { place: self.place(partition), command: self.random.random_range(0..6) }
            }
            _ => Move::Rest,
        }
    }

    async fn claim(&mut self, owner: usize, wanted: &[Wanted]) {
        let identity = self.identities[owner].clone();
        let real = self.store.claim(&identity, wanted).await.unwrap();
        let mut model = self.model.claim(&identity, wanted).unwrap();
        for ((want, real), model) in wanted.iter().zip(&real).zip(&mut model) {
            // Tokens are random, so the model adopts the real one.
            if let (Claim::Claimed(real), Claim::Claimed(model)) = (real, model) {
                assert_eq!(real.fence.epoch, model.fence.epoch, "{want:?}");
                model.fence = real.fence;
                self.record_fence(&want.place, real.fence);
            }
        }
        assert_eq!(real, model, "claims by owner {owner} of {wanted:?}");
        self.answers += real.len();
    }

    /// Records the current fence of a row.
    fn record_fence(&mut self, place: &TopicPartition, fence: Fence) {
        let partition = place.partition as usize;
        if let Some(ModelOffsetRow { fence: stored, .. }) = &mut self.model.rows[partition] {
            *stored = fence;
        }
        self.sequences[partition / 2].fences[partition % 2].push(fence);
    }

    /// Advances the offsets in both stores, and returns the open transaction.
    async fn advance(&mut self, transaction: u8, steps: &[Step]) -> Tx {
        let session = self.store.connect().await.unwrap();
        let mut tx = self.store.begin(session, Statements::Foreign).await.unwrap();
        let real = self.store.advance(&mut tx, steps).await.unwrap();
        assert_eq!(Ok(&real), self.model.advance(transaction, steps).as_ref(), "{steps:?}");
        self.answers += real.len();
        tx
    }

    async fn over(&mut self, transaction: u8, mut tx: Tx, commits: bool) {
        if commits {
            self.store.guard(&mut tx).await.unwrap();
            assert!(self.store.commit(tx).await.is_ok());
            self.model.commit(transaction);
        } else {
            assert!(self.store.rollback(tx).await.is_some());
            self.model.roll_back(transaction);
        }
    }

    async fn settle(&mut self, steps: &[Step], token: Uuid) {
        let real = self.store.settle(steps, token).await.unwrap();
        let model = self.model.settle(steps, token);
        assert_eq!(Ok(&real), model.as_ref(), "{steps:?}");
        self.answers += real.len();
    }

    /// Applies an operator's command, or records a change of state, in both stores.
    async fn order(&mut self, place: &TopicPartition, command: u8) {
        let row = self.model.look(place).unwrap();
        let expect = row.offset + i64::from(command % 2);
        let topic = self.identity_of("id");
        let same = match command {
            0 | 1 => {
                let real = self.store.skip(place, expect, "test").await;
                real.ok() == self.model.skip(place, expect).ok()
            }
            2 => self.store.resume(place, None).await.ok() == self.model.resume(place).ok(),
            3 => {
                let to = ResetTarget::One { partition: place.partition, expect: Some(expect), to: START };
                let reset = ResetRequest { topic: &topic, cluster_id: "cluster", to, reason: "test" };
                let real = self.store.reset(&reset).await.ok();
                real == self.model.reset(place, Some(expect), START, "id").ok().map(|moved| vec![moved])
            }
            4 => {
                let real = self.store.forward(place, row.fence, row.offset, row.offset + 2, "test").await;
                Ok(real.unwrap()) == self.model.forward(place, row.fence, row.offset, row.offset + 2)
            }
            _ => {
                let state = if expect % 2 == 0 { "paused" } else { "stopped" };
                let leader_epoch = self.leader_epoch();
                self.store.note_state(place, row.fence, state, None, leader_epoch).await.unwrap();
                self.model.note_state(place, row.fence, state, leader_epoch);
                // These commands need a stopped partition, so they are tried now.
                match self.random.random_range(0..3) {
                    0 => {
                        let real = self.store.skip(place, row.offset, "test").await;
                        real.ok() == self.model.skip(place, row.offset).ok()
                    }
                    1 => self.store.resume(place, None).await.ok() == self.model.resume(place).ok(),
                    _ => true,
                }
            }
        };
        assert!(same, "{command} on {place}, which stood at {row:?}");
        let real = self.store.rows(std::slice::from_ref(place)).await.unwrap().remove(0);
        assert_eq!(real.fence.epoch, self.model.look(place).unwrap().fence.epoch);
        self.record_fence(place, real.fence);
        self.answers += 1;
    }

    async fn round(&mut self, left: &mut Option<Tx>) {
        let moves: Vec<Move> = (0..SEQUENCES).map(|sequence| self.choose(sequence)).collect();
        let mut claims: [Vec<Wanted>; 2] = Default::default();
        let mut writes: HashMap<End, Vec<Step>> = HashMap::new();
        let mut settles: [Vec<Step>; 2] = Default::default();
        let mut orders = Vec::new();
        let mut opened = Vec::new();
        for (sequence, next) in moves.into_iter().enumerate() {
            match next {
                Move::Claim { owner, wanted } => claims[owner].extend(wanted),
                Move::Write { steps, end } => {
                    self.sequences[sequence].wrote.clone_from(&steps);
                    writes.entry(end).or_default().extend(steps);
                    if end == End::Stay {
                        opened.push(sequence);
                    }
                }
                Move::Settle { steps, again } => settles[usize::from(again)].extend(steps),
                Move::Order { place, command } => orders.push((place, command)),
                Move::Rest => {}
            }
        }
        for (owner, wanted) in claims.iter().enumerate() {
            self.claim(owner, wanted).await;
        }
        for end in [End::Commit, End::RollBack] {
            let tx = self.advance(1, &writes.remove(&end).unwrap_or_default()).await;
            self.over(1, tx, end == End::Commit).await;
        }
        let again = self.token;
        self.token = Uuid::new_v4();
        self.settle(&settles[0], self.token).await;
        self.settle(&settles[1], again).await;
        for (place, command) in orders {
            self.order(&place, command).await;
        }
        // This round's open transaction ends, and a new one stays open during the next round.
        if let Some(tx) = left.take() {
            let commits = self.random.random_bool(0.5);
            self.over(LEFT, tx, commits).await;
            self.sequences.iter_mut().for_each(|sequence| sequence.is_open = false);
        }
        *left = Some(self.advance(LEFT, &writes.remove(&End::Stay).unwrap_or_default()).await);
        opened.into_iter().for_each(|sequence| self.sequences[sequence].is_open = true);
        self.compare().await;
    }

    /// Compares the committed rows of both stores.
    async fn compare(&mut self) {
        let places: Vec<TopicPartition> = (0..2 * SEQUENCES).map(|partition| self.place(partition)).collect();
        let real = self.store.rows(&places).await.unwrap();
        let model: Vec<_> = places.iter().filter_map(|place| self.model.look(place)).collect();
        assert_eq!(real, model);
        self.answers += real.len();
    }
}

#[tokio::test]
async fn model_store_matches_postgres_for_random_operations() {
    let schema = Servers::shared().await.postgres().schema("model_likeness").await;
    let store = || Postgres::new(PostgresConfig::new(schema.url()), "g").unwrap();
    store().apply(None).await.unwrap();
    let identities = ["one", "two"].map(|owner| Identity {
        group: "g".into(),
        sink: "s".into(),
        cluster_id: "cluster".into(),
        owner: owner.into(),
    });

    let waves = if std::env::var_os("ONCESINK_MODEL").is_none() { 2 } else { 20 };
    let mut answers = 0;
    for wave in 0..waves {
        let topic = format!("t{wave}");
        let partitions = 2 * SEQUENCES;
        let whole = TopicIdentity { name: topic.as_str().into(), id: "id".into(), target: "s: rows".into() };
        let mut stores = StorePair {
            store: store(),
            model: ModelStore::registered(&identities[0], &whole, partitions, START),
            topic,
            identities: identities.clone(),
            random: StdRng::seed_from_u64(wave as u64),
            sequences: vec![Sequence::default(); SEQUENCES],
            token: Uuid::new_v4(),
            answers: 0,
        };
        let (first, beginning) = (vec![START; partitions], vec![0; partitions]);
        let starts = Starts { topic: whole, policy: StartPolicy::Earliest, first, beginning };
        stores.store.register(&identities[0], &starts).await.unwrap();
        let mut left = None;
        for _ in 0..ROUNDS {
            stores.round(&mut left).await;
        }
        if let Some(tx) = left {
            stores.over(LEFT, tx, true).await;
        }
        stores.compare().await;
        answers += stores.answers;
    }

    eprintln!(
        "{}",
        format_args!(
            "model: the model store and Postgres: {} sequences, {answers} answers, all the same",
            waves * SEQUENCES
        )
    );
}

/// This case is tested separately, because waiting for a lock takes time.
#[tokio::test]
async fn model_store_blocks_where_postgres_waits_for_a_lock() {
    let schema = Servers::shared().await.postgres().schema("model_waits").await;
    let timeouts = Timeouts { lock: std::time::Duration::from_millis(100), ..Timeouts::default() };
    let store = Postgres::new(PostgresConfig { timeouts, ..PostgresConfig::new(schema.url()) }, "g").unwrap();
    store.apply(None).await.unwrap();

    let identity =
        Identity { group: "g".into(), sink: "s".into(), cluster_id: "c".into(), owner: "o".into() };
    let topic = TopicIdentity { name: "t".into(), id: "id".into(), target: "s: rows".into() };
    let starts = Starts {
        topic: topic.clone(),
        policy: StartPolicy::Earliest,
        first: vec![0; 2],
        beginning: vec![0; 2],
    };
    store.register(&identity, &starts).await.unwrap();
    let mut model = ModelStore::registered(&identity, &topic, 2, 0);

    let wanted =
        [0, 1].map(|partition| Wanted { place: TopicPartition::new("t", partition), topic: topic.clone() });
    let real = store.claim(&identity, &wanted).await.unwrap();
    model.claim(&identity, &wanted).unwrap();
    let steps: Vec<Step> = real
        .iter()
        .enumerate()
        .map(|(partition, claim)| {
            let Claim::Claimed(claimed) = claim else { panic!("{claim:?}") };
            model.rows[partition].as_mut().unwrap().fence = claimed.fence;
            let (interval, end) = (Interval { from: 0, to: 1 }, SliceEnd::default());
            Step { place: TopicPartition::new("t", partition as i32), fence: claimed.fence, interval, end }
        })
        .collect();

    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &steps[1..]).await.unwrap(), [true]);
    assert_eq!(model.advance(1, &steps[1..]), Ok(vec![true]));

    let waits = |failure: Option<oncesink::Failure>| failure.and_then(|failure| failure.sql_state);
    let mut other = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(waits(store.advance(&mut other, &steps).await.err()).as_deref(), Some("55P03"));
    assert_eq!(model.advance(2, &steps), Err(WouldBlock));
    drop(other);

    assert_eq!(waits(store.settle(&steps, Uuid::new_v4()).await.err()).as_deref(), Some("55P03"));
    assert_eq!(model.settle(&steps, Uuid::new_v4()), Err(WouldBlock));

    // A step that does not match its row does not wait for the lock.
    let stale = Step { interval: Interval { from: 5, to: 6 }, ..steps[1].clone() };
    let mut other = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut other, std::slice::from_ref(&stale)).await.unwrap(), [false]);
    assert_eq!(model.advance(2, &[stale]), Ok(vec![false]));
    assert_eq!(store.claim(&identity, &wanted[1..]).await.unwrap(), [Claim::Busy]);
    assert_eq!(model.claim(&identity, &wanted[1..]).unwrap(), [Claim::Busy]);
}
