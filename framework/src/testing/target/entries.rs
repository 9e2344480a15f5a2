//! Connects the kit to an [`EntryTarget`], and tests the contract of that trait.

use std::sync::Arc;

use async_trait::async_trait;
use futures_util::future::try_join_all;
use oncesink_engine::entries::{CommitOutcome, EntryStore, EntryTarget, EntryUpdate};
use oncesink_engine::letters::{DeadLetterFilter, DeadLetterStore, EVERY_OFFSET};
use oncesink_engine::{Failure, TopicPartition};

use super::{Target, unique_name};

/// What the kit needs in order to test an [`EntryTarget`] and its sink. Pass it to
/// [`Kit::entries`](crate::testing::Kit::entries).
///
/// The kit opens about a hundred targets, one after the other, and does not remove them. Create them in a
/// temporary directory or on a test server.
#[async_trait]
pub trait EntryFixture: Send + Sync {
    /// The target under test.
    type Target: EntryTarget;

    /// Creates a target that has neither data nor entries. `name` is different for each call, and can be used
    /// as a file name or as a prefix.
    async fn open(&self, name: &str) -> Result<Self::Target, Failure>;

    /// Returns all data that the sink has committed, in any order, with one string for each row. Leave out
    /// the entries, and leave out partitions and offsets, because the kit writes the same records at several
    /// positions.
    async fn rows(&self, target: &Self::Target) -> Result<Vec<String>, Failure>;
}

/// The kit's [`Target`] for an [`EntryFixture`].
pub struct EntryKitTarget<F: EntryFixture> {
    fixture: F,
    current: Option<Arc<F::Target>>,
}

impl<F: EntryFixture> EntryKitTarget<F> {
    pub(crate) fn new(fixture: F) -> Self {
        Self { fixture, current: None }
    }

    fn current(&self) -> Result<&Arc<F::Target>, Failure> {
        self.current.as_ref().ok_or_else(|| Failure::fatal("no target has been created yet"))
    }
}

#[async_trait]
impl<F: EntryFixture> Target for EntryKitTarget<F> {
    type Store = EntryStore<F::Target>;

    async fn fresh(&mut self) -> Result<(), Failure> {
        if self.current.is_none() {
            let target = self.fixture.open(&unique_name()).await?;
            test_contract(&target).await.map_err(|failure| failure.context("the contract of EntryTarget"))?;
        }
        self.current = Some(Arc::new(self.fixture.open(&unique_name()).await?));
        Ok(())
    }

    async fn store(&self, group: &str) -> Result<Self::Store, Failure> {
        Ok(EntryStore::shared(Arc::clone(self.current()?), group, "kit"))
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        self.fixture.rows(self.current()?).await
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        let (store, all) = (self.store(group).await?, DeadLetterFilter::default());
        let mut places =
            Vec::from_iter(store.entries().count(&all).await?.into_iter().map(|count| count.place));
        places.dedup();
        let mut found = Vec::new();
        for place in places {
            let letters = store.entries().list(&all, &place, EVERY_OFFSET, usize::MAX).await?;
            found.extend(letters.iter().map(|letter| (place.clone(), letter.offset)));
        }
        Ok(found)
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        self.store(group).await?.entries().tamper(place, offset).await
    }
}

type Entries<'e> = &'e [(&'e str, Option<&'e str>)];

fn update(expected: Entries<'_>, writes: Entries<'_>) -> EntryUpdate {
    let owned = |entries: Entries<'_>| {
        entries.iter().map(|(key, value)| ((*key).to_owned(), value.map(str::to_owned))).collect()
    };
    let mut update = EntryUpdate::default();
    (update.expected, update.writes) = (owned(expected), owned(writes));
    update
}

fn require(holds: bool, rule: &str) -> Result<(), Failure> {
    if holds { Ok(()) } else { Err(Failure::fatal(rule)) }
}

fn in_race(failure: Failure) -> Failure {
    failure.context(
        "one of several concurrent updates has failed. If the storage system reports a write conflict, commit \
         must try again instead of returning Rejected",
    )
}

/// Tests the rules that the scenarios do not depend on, but that dead letters, `dedupe` and the operator
/// commands do.
async fn test_contract(target: &impl EntryTarget) -> Result<(), Failure> {
    const TEXT: &str = "{\"a\":\"\\\" é 'x' \u{1F600}\"}";
    let keys = ["a", "b/10", "b/9", "b/A", "b/a", "b0"];
    let writes = Vec::from_iter(keys.iter().rev().map(|key| (*key, Some(TEXT))));
    require(target.replace(&update(&[("a", None)], &writes)).await?, "an absent entry must match None")?;
    let values = target.get(&["b/9".to_owned(), "c".to_owned(), "b/9".to_owned()]).await?;
    let expected = [Some(TEXT.to_owned()), None, Some(TEXT.to_owned())];
    require(values == expected, "get must return the unchanged value of each key, in order")?;
    let scan = async |from, to, limit| {
        Ok::<_, Failure>(Vec::from_iter(target.scan(from, to, limit).await?.into_iter().map(|(key, _)| key)))
    };
    let rule = "scan must include `from`, exclude `to`, and sort the keys byte by byte";
    require(scan("b/10", "b0", 9).await? == keys[1..5], rule)?;
    require(scan("b/", "c", 2).await? == keys[1..3], "scan must return the first `limit` entries")?;

    for stale in [("a", None), ("a", Some("other")), ("c", Some(TEXT))] {
        let stale = update(&[("b0", Some(TEXT)), stale], &[("b0", None), ("d", Some("1"))]);
        let outcome = target.commit(target.begin().await?, &stale).await?;
        require(matches!(outcome, CommitOutcome::Conflict), "commit must check every expected entry")?;
        require(!target.replace(&stale).await?, "replace must check every expected entry")?;
        require(scan("b0", "e", 9).await? == ["b0"], "a conflict must change nothing")?;
    }
    require(target.replace(&update(&[], &[("b0", None), ("c", None)])).await?, "any key can be deleted")?;
    let is_gone = scan("b0", "e", 9).await?.is_empty() && target.get(&["b0".to_owned()]).await? == [None];
    require(is_gone, "a deleted entry must be absent for both get and scan")?;

    for round in 0..20 {
        let key = format!("race/{round}");
        let rivals = Vec::from_iter((0..8).map(|n| update(&[(&key, None)], &[(&key, Some(&n.to_string()))])));
        let applied =
            try_join_all(rivals.iter().map(|rival| target.replace(rival))).await.map_err(in_race)?;
        let winners = applied.iter().filter(|applied| **applied).count();
        require(
            winners <= 1,
            "of several concurrent updates that expect the same entry, only one may succeed",
        )?;
    }
    test_write_skew(target).await
}

/// Races updates that all expect the same entries, but each write a different one. Under snapshot isolation,
/// they do not conflict unless the target makes them.
async fn test_write_skew(target: &impl EntryTarget) -> Result<(), Failure> {
    for round in 0..20 {
        let keys = Vec::from_iter((0..4).map(|n| format!("skew/{round}/{n}")));
        let before = Vec::from_iter(keys.iter().map(|key| (key.as_str(), (round % 2 == 0).then_some("old"))));
        target.replace(&update(&[], &before)).await?;
        let rivals = Vec::from_iter(keys.iter().map(|key| update(&before, &[(key, Some("new"))])));
        let applied = try_join_all(rivals.iter().map(|rival| async move {
            if round < 10 {
                return target.replace(rival).await;
            }
            Ok(matches!(target.commit(target.begin().await?, rival).await?, CommitOutcome::Committed))
        }))
        .await
        .map_err(in_race)?;
        require(
            applied.iter().filter(|applied| **applied).count() <= 1,
            "an expected entry must not change before the commit, even if the update does not write it (write skew)",
        )?;
    }
    Ok(())
}
