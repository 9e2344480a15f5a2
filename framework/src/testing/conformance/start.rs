//! Scenarios for the start position of a partition, and for the identity checks of a claim.

use oncesink_engine::Sink;
use oncesink_engine::store::{Claim, Identity, Starts, Store, TopicIdentity, Wanted};

use super::super::report::{ScenarioFailure, ensure};
use super::super::subject::{ConnectorUnderTest, GROUP, identity};
use super::super::target::Target;

/// Runs [`Scenario::FirstClaim`](crate::testing::Scenario::FirstClaim). The first claim must follow the start
/// policy, and partitions added later must start at their beginning. A deleted offset row must not be
/// recreated.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn first_claim<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    subject.empty().await?;
    let mut owner = subject.owner("a").await?;
    let name = &[std::sync::Arc::clone(&subject.inputs.topic)];
    let recorded = owner.store.recorded(name).await?;
    ensure(recorded == [None], "no partition count to be recorded before the topic is registered", || {
        format!("{recorded:?}")
    })?;
    let early = owner.store.claim(&identity("a"), &[subject.wanted(0)]).await;
    ensure(
        !matches!(early.as_deref(), Ok([Claim::Claimed(_)])),
        "a claim not to succeed before its topic is registered",
        || format!("{early:?}"),
    )?;

    let starts = |first: Vec<i64>, beginning: Vec<i64>| Starts { first, beginning, ..subject.starts(vec![]) };
    for _ in 0..2 {
        // Registration must be idempotent, because it is repeated after a lost reply.
        owner.store.register(&identity("a"), &starts(vec![5, 7], vec![1, 2])).await?;
    }
    for (partition, at) in [(0, 5), (1, 7)] {
        let offset = owner.claim(partition).await?;
        ensure(
            offset == at,
            format!(
                "the first claim of partition {partition} to return offset {at}, which the start policy \
                 chose"
            ),
            || offset.to_string(),
        )?;
    }
    owner.store.register(&identity("a"), &starts(vec![9, 9, 9], vec![1, 2, 3])).await?;
    for (partition, at, why) in [
        (0, 5, "an existing partition keeps its offset"),
        (1, 7, "an existing partition keeps its offset"),
        (2, 3, "a new partition starts at its beginning"),
    ] {
        let offset = owner.claim(partition).await?;
        ensure(
            offset == at,
            format!("the claim of partition {partition} to return offset {at}, because {why}"),
            || offset.to_string(),
        )?;
    }
    let recorded = owner.store.recorded(name).await?;
    ensure(recorded == [Some(3)], "the recorded partition count to be 3", || format!("{recorded:?}"))?;

    subject.target.tamper(GROUP, &subject.place(1), None).await?;
    owner.store.register(&identity("a"), &starts(vec![9, 9, 9], vec![1, 2, 3])).await?;
    let claims = owner.store.claim(&identity("a"), &[subject.wanted(1)]).await?;
    ensure(
        claims == [Claim::Missing],
        "the claim to return Missing for a registered partition whose offset row was deleted",
        || format!("{claims:?}"),
    )?;
    let offset = owner.claim(0).await?;
    ensure(offset == 5, "the other partitions to be claimed as before", || offset.to_string())
}

/// Runs [`Scenario::AnotherIdentity`](crate::testing::Scenario::AnotherIdentity). A claim with a different
/// cluster id, topic id or target must be refused, and must not fence the current owner.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn another_identity<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    subject.fresh(1).await?;
    let log = subject.log(1, 4);
    let mut owner = subject.claimed("a", &[0]).await?;
    owner.write(vec![subject.part(&log, 0, 0, 2)]).await?;

    let other = subject.owner("b").await?;
    let (topic, mine) = (subject.topic(), identity("b"));
    let foreign = [
        ("cluster", Identity { cluster_id: "another-cluster".into(), ..mine.clone() }, topic.clone()),
        ("topic id", mine.clone(), TopicIdentity { id: "YW5vdGhlci10b3BpYy1pZA".into(), ..topic.clone() }),
        ("sink", mine, TopicIdentity { target: "kit: another table".into(), ..topic }),
    ];
    for (what, identity, topic) in foreign {
        let claims = other.store.claim(&identity, &[Wanted { place: subject.place(0), topic }]).await?;
        ensure(
            matches!(claims.as_slice(), [Claim::Refused(refusal)] if refusal.what == what),
            format!("a claim with a different {what} to be refused for that reason"),
            || format!("{claims:?}"),
        )?;
    }

    owner
        .write(vec![subject.part(&log, 0, 2, 4)])
        .await
        .map_err(|finding| ScenarioFailure::new("refused claims not to fence the owner", finding.seen))
}
