//! Runs the controller against tables with a known cost.

use super::*;
use crate::model::batch::SliceBuilder;
use crate::model::record::TopicPartition;

const TARGET: Duration = Duration::from_secs(1);
const BATCH: usize = 10_000;

struct Table {
    topic: &'static str,
    fixed_ms: u64,
    row_us: u64,
}

const FAST: Table = Table { topic: "fast", fixed_ms: 4, row_us: 5 };
const SLOW: Table = Table { topic: "slow", fixed_ms: 0, row_us: 8_000 };

struct Simulation {
    size: TransactionSize,
    now: Instant,
}

fn part(topic: &str, records: usize) -> Part {
    let mut slice = SliceBuilder::new(TopicPartition::new(topic, 0), 0);
    (0..records as i64).for_each(|offset| slice.push(offset, None, None, None, None, []));
    Part::whole(Arc::new(slice.build()))
}

impl Simulation {
    fn new() -> Self {
        Self { size: TransactionSize::starting_at(200), now: Instant::now() }
    }

    /// Returns the sizes of `N` transactions, for each of which `waiting` records are available.
    fn write<const N: usize>(&mut self, table: &Table, waiting: usize) -> [usize; N] {
        std::array::from_fn(|_| {
            self.size.expire(self.now);
            let records = self.size.records([&part(table.topic, waiting)]).min(waiting);
            let took = Duration::from_micros(table.fixed_ms * 1_000 + table.row_us * records as u64);
            self.now += took;
            let parts = [part(table.topic, records)];
            self.size.committed(&WriteTiming { parts: &parts, took, target: TARGET, ended: self.now });
            records
        })
    }
}

#[test]
fn a_fast_table_gets_full_batches_from_the_second_transaction_on() {
    let mut simulation = Simulation::new();
    assert_eq!(simulation.write(&FAST, BATCH), [200, BATCH]);
    simulation.write::<3>(&FAST, 1);
    assert_eq!(simulation.write(&FAST, BATCH), [BATCH; 300]);
}

#[test]
fn a_slow_table_gets_transactions_of_the_target_time() {
    assert_eq!(Simulation::new().write(&SLOW, BATCH), [200, 125, 125, 1, 126, 126]);
}

#[test]
fn single_records_do_not_make_a_slow_table_look_fast() {
    let mut simulation = Simulation::new();
    simulation.write::<50>(&SLOW, 1);
    assert_eq!(simulation.write(&SLOW, BATCH), [200, 125]);
}

#[test]
fn a_fast_table_does_not_raise_the_limit_of_a_slow_one() {
    let mut simulation = Simulation::new();
    for expected in [200, 125] {
        assert_eq!(simulation.write::<2>(&FAST, BATCH)[1], BATCH);
        assert_eq!(simulation.size.records(&[part("fast", 30), part("slow", BATCH)]), 30 + expected);
        assert_eq!(simulation.write(&SLOW, BATCH), [expected]);
    }
}

#[test]
fn a_table_is_measured_again_after_a_quiet_time() {
    let mut simulation = Simulation::new();
    simulation.write::<2>(&FAST, BATCH);
    simulation.now += VALID_FOR;
    assert_eq!(simulation.write(&Table { topic: FAST.topic, ..SLOW }, BATCH), [200, 125]);
}

#[test]
fn a_high_fixed_cost_does_not_keep_transactions_small() {
    for fixed_ms in [300, 990, 1_100, 2_000, 20_000] {
        let sizes = Simulation::new().write::<20>(&Table { fixed_ms, ..FAST }, BATCH);
        assert_eq!(sizes[17..], [BATCH; 3], "{fixed_ms} ms: {sizes:?}");
    }
}

#[test]
fn one_timeout_lowers_the_size_in_proportion() {
    let mut simulation = Simulation::new();
    simulation.write::<2>(&FAST, BATCH);
    let parts = [part(FAST.topic, BATCH)];
    let timing = WriteTiming { parts: &parts, took: 30 * TARGET, target: TARGET, ended: simulation.now };
    simulation.size.timed_out(&timing);
    assert_eq!(simulation.size.records(&parts), 333);
}

#[test]
fn a_conflict_halves_the_size_and_commits_raise_it_again() {
    let mut simulation = Simulation::new();
    simulation.size.conflicted(16);
    assert_eq!(simulation.write(&FAST, BATCH), [8, 10, 13]);
}
