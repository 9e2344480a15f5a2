//! The connector and target under test, and the records that the scenarios write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::position::StartPolicy;
use oncesink_engine::schemas::Schemas;
use oncesink_engine::store::{Identity, Starts, Store, TopicIdentity, Wanted};
use oncesink_engine::{BadRecord, ConfigSource, Failure, Part, Reason, Sink, SliceBuilder, TopicPartition};
use serde::de::DeserializeOwned;

use super::message::TestRecord;
use super::owner::SimulatedOwner;
use super::report::{ScenarioFailure, ensure};
use super::target::Target;

/// The consumer group that the kit uses.
pub(crate) const GROUP: &str = "oncesink-kit";

type RecordGenerator = Box<dyn Fn(u64) -> TestRecord + Send + Sync>;

/// The options and record generators that the author passed to the kit.
pub(crate) struct KitInputs {
    pub(crate) topic: Arc<str>,
    pub(crate) config: String,
    pub(crate) schemas: Schemas,
    pub(crate) make: Option<RecordGenerator>,
    pub(crate) again: Option<RecordGenerator>,
    pub(crate) bad: Option<RecordGenerator>,
    pub(crate) extremes: Vec<(TestRecord, Option<String>)>,
    pub(crate) large: usize,
    /// Whether the connector is expected to check its tables when it is opened. A handler cannot do that.
    pub(crate) checks_tables: bool,
    /// How long a frozen owner may hold its partition.
    pub(crate) takeover_timeout: Duration,
}

/// A connector under test, with its target and test records. Every function in
/// [`conformance`](super::conformance) takes one. Create it with [`Kit::subject`](super::Kit::subject).
pub struct ConnectorUnderTest<T: Target, K: Sink<T::Store>> {
    pub(crate) target: T,
    pub(crate) inputs: KitInputs,
    pub(crate) config: ConfigSource<K::Config>,
}

/// An in-memory topic: the records of some partitions, starting at offset 0.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestTopic {
    pub(crate) messages: BTreeMap<i32, Vec<TestRecord>>,
    /// The partition and offset of each record that is marked as bad before the connector sees it. This
    /// produces dead letters even with a connector that accepts everything.
    pub(crate) aside: BTreeSet<(i32, i64)>,
}

impl TestTopic {
    /// Returns the number of records in a partition.
    pub(crate) fn len(&self, partition: i32) -> i64 {
        self.messages.get(&partition).map_or(0, |messages| messages.len() as i64)
    }

    pub(crate) fn partitions(&self) -> Vec<i32> {
        self.messages.keys().copied().collect()
    }
}

impl<T: Target, K: Sink<T::Store>> ConnectorUnderTest<T, K> {
    /// Checks the options and the target before any scenario runs, since a problem with them would fail every
    /// scenario.
    pub(crate) async fn ready(&mut self) -> Result<(), Failure> {
        (self.config)()?;
        self.target.fresh().await?;
        self.target.rows().await.map(drop)
    }

    /// Resets the target, and registers the topic with this many partitions at offset 0.
    pub(crate) async fn fresh(&mut self, partitions: i32) -> Result<(), ScenarioFailure> {
        self.empty().await?;
        let store = self.target.store(GROUP).await?;
        store.verify().await.map_err(|failure| failure.context("verify"))?;
        store.take_possession().await?;
        store.register(&identity("setup"), &self.starts(vec![0; partitions as usize])).await?;
        Ok(())
    }

    /// Resets the target without registering the topic.
    pub(crate) async fn empty(&mut self) -> Result<(), ScenarioFailure> {
        Ok(self.target.fresh().await.map_err(|failure| failure.context("creating a new target"))?)
    }

    /// Creates an owner that has its own store and no claims.
    pub(crate) async fn owner(&self, name: &str) -> Result<SimulatedOwner<T::Store>, ScenarioFailure> {
        let store = self.target.store(GROUP).await?;
        store.take_possession().await?;
        let config = Arc::clone(&self.config);
        Ok(SimulatedOwner::new::<K>(store, identity(name), Arc::clone(&self.inputs.topic), config))
    }

    /// Parses the connector's own options.
    pub(crate) fn config(&self) -> Result<K::Config, ScenarioFailure> {
        Ok((self.config)()?)
    }

    /// Creates an owner that has claimed these partitions.
    pub(crate) async fn claimed(
        &self,
        name: &str,
        partitions: &[i32],
    ) -> Result<SimulatedOwner<T::Store>, ScenarioFailure> {
        let mut owner = self.owner(name).await?;
        for partition in partitions {
            owner.claim(*partition).await?;
        }
        Ok(owner)
    }

    /// Returns the stored rows in sorted order.
    pub(crate) async fn rows(&self) -> Result<Vec<String>, ScenarioFailure> {
        let mut rows = self.target.rows().await?;
        rows.sort_unstable();
        Ok(rows)
    }

    /// Reads the stored offset of a partition through a separate store.
    pub(crate) async fn offset(&self, partition: i32) -> Result<i64, ScenarioFailure> {
        let store = self.target.store(GROUP).await?;
        let rows = store.rows(&[self.place(partition)]).await?;
        rows.first().map(|row| row.offset).ok_or_else(|| {
            ScenarioFailure::new(
                format!("partition {partition} to have a stored offset"),
                "Store::rows returned no row for it",
            )
        })
    }

    /// Returns the `n`th record from the author's generator.
    pub(crate) fn message(&self, n: u64) -> TestRecord {
        self.inputs.make.as_ref().map_or_else(|| TestRecord::value(format!("{{\"n\":{n}}}")), |make| make(n))
    }

    /// Builds a topic with `records` distinct records in each partition.
    pub(crate) fn log(&self, partitions: i32, records: i64) -> TestTopic {
        let of = |partition: i32| {
            let number = |offset: i64| (offset * i64::from(partitions) + i64::from(partition)) as u64;
            (0..records).map(|offset| self.message(number(offset))).collect()
        };
        TestTopic {
            messages: (0..partitions).map(|partition| (partition, of(partition))).collect(),
            aside: BTreeSet::new(),
        }
    }

    pub(crate) fn place(&self, partition: i32) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.inputs.topic), partition)
    }

    /// Returns the records from `from` up to `to`, as the writer would pass them to the sink.
    pub(crate) fn part(&self, log: &TestTopic, partition: i32, from: i64, to: i64) -> Part {
        let mut slice = SliceBuilder::new(self.place(partition), from);
        let messages = log.messages.get(&partition).map_or(&[][..], Vec::as_slice);
        for offset in from..to {
            let Some(message) = messages.get(offset as usize) else { break };
            message.append_to(&mut slice, offset);
        }
        slice.pass_to(to);
        let mut part = Part::whole(Arc::new(slice.build()));
        self.inputs.schemas.serve(std::slice::from_ref(&part));
        for (_, offset) in
            log.aside.iter().filter(|(of, offset)| *of == partition && (from..to).contains(offset))
        {
            // The result only says whether the record belongs to the part.
            let _ = part.set_aside(bad(self.place(partition), *offset));
        }
        part
    }

    /// Returns the rows of an uninterrupted run. One owner writes to a fresh target in batches of `each`
    /// records, one partition after another. The rows stay in the target.
    pub(crate) async fn oracle(
        &mut self,
        log: &TestTopic,
        each: i64,
    ) -> Result<Vec<String>, ScenarioFailure> {
        self.fresh(log.partitions().len() as i32).await?;
        let mut owner = self.claimed("oracle", &log.partitions()).await?;
        for partition in log.partitions() {
            let mut from = 0;
            while from < log.len(partition) {
                let to = (from + each).min(log.len(partition));
                owner.write(vec![self.part(log, partition, from, to)]).await?;
                from = to;
            }
        }
        self.rows().await
    }

    /// Checks that the stored rows equal `oracle`, that the offsets are at the end of the log, and that
    /// exactly the records that were set aside are dead letters.
    pub(crate) async fn expect(
        &self,
        log: &TestTopic,
        oracle: &[String],
        after: &str,
    ) -> Result<(), ScenarioFailure> {
        self.expect_offsets(log, after).await?;
        same_rows(oracle, &self.rows().await?, after)
    }

    /// Checks the stored offsets and dead letters, but not the rows.
    pub(crate) async fn expect_offsets(&self, log: &TestTopic, after: &str) -> Result<(), ScenarioFailure> {
        for partition in log.partitions() {
            let (offset, end) = (self.offset(partition).await?, log.len(partition));
            ensure(
                offset == end,
                format!("{after}: the stored offset of partition {partition} to be {end}"),
                || offset.to_string(),
            )?;
        }
        let kept = self.target.dead_letters(GROUP).await?;
        let mut kept: Vec<(i32, i64)> =
            kept.into_iter().map(|(place, offset)| (place.partition, offset)).collect();
        kept.sort_unstable();
        let aside: Vec<(i32, i64)> = log.aside.iter().copied().collect();
        ensure(
            kept == aside,
            format!("{after}: dead letters for the partitions and offsets {aside:?}"),
            || format!("{kept:?}"),
        )
    }

    pub(crate) fn topic(&self) -> TopicIdentity {
        topic(&self.inputs.topic)
    }

    pub(crate) fn wanted(&self, partition: i32) -> Wanted {
        Wanted { place: self.place(partition), topic: self.topic() }
    }

    pub(crate) fn starts(&self, at: Vec<i64>) -> Starts {
        Starts { topic: self.topic(), policy: StartPolicy::Earliest, beginning: vec![0; at.len()], first: at }
    }
}

pub(crate) fn topic(name: &Arc<str>) -> TopicIdentity {
    TopicIdentity {
        name: Arc::clone(name),
        id: "a2l0LXRvcGljLWlkLTAwMQ".into(),
        target: "kit: what is under test".into(),
    }
}

pub(crate) fn identity(owner: &str) -> Identity {
    Identity {
        group: GROUP.into(),
        sink: "kit".into(),
        cluster_id: "kit-cluster".into(),
        owner: owner.into(),
    }
}

fn bad(place: TopicPartition, offset: i64) -> BadRecord {
    BadRecord::new(place, offset, Reason::Rejected, "set aside by the kit")
}

/// Parses the connector's own options.
pub(crate) fn read_config<C: DeserializeOwned>(text: &str) -> Result<C, Failure> {
    toml::from_str(text).map_err(|error| Failure::fatal(format!(".config(..): {error}")))
}

/// Checks that two sorted lists contain the same rows, counting duplicates.
pub(crate) fn same_rows(expected: &[String], seen: &[String], after: &str) -> Result<(), ScenarioFailure> {
    let missing = multiset_difference(expected, seen);
    let surplus = multiset_difference(seen, expected);
    ensure(
        missing.is_empty() && surplus.is_empty(),
        format!("{after}: the same {} rows as in the reference run", expected.len()),
        || {
            let some = |rows: &[&String]| {
                rows.iter().take(3).map(|row| format!("({row})")).collect::<Vec<_>>().join(" ")
            };
            let mut seen = format!("{} rows", seen.len());
            if !missing.is_empty() {
                seen.push_str(&format!("; {} missing, such as {}", missing.len(), some(&missing)));
            }
            if !surplus.is_empty() {
                seen.push_str(&format!("; {} unexpected, such as {}", surplus.len(), some(&surplus)));
            }
            seen
        },
    )
}

/// Returns the multiset difference of `all` and `taken`. Both must be sorted.
fn multiset_difference<'r>(all: &'r [String], taken: &[String]) -> Vec<&'r String> {
    let mut taken = taken.iter().peekable();
    let mut beyond = Vec::new();
    for row in all {
        while taken.next_if(|other| *other < row).is_some() {}
        if taken.next_if(|other| *other == row).is_none() {
            beyond.push(row);
        }
    }
    beyond
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn row_comparison_counts_duplicates() {
        let rows = |text: &str| text.chars().map(String::from).collect::<Vec<_>>();
        assert!(same_rows(&rows("aabc"), &rows("aabc"), "x").is_ok());
        let finding = same_rows(&rows("aabc"), &rows("abcd"), "x").unwrap_err();
        assert_eq!(finding.seen, "4 rows; 1 missing, such as (a); 1 unexpected, such as (d)");
    }
}
