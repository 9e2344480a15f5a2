//! Tests the search on generated pairs of logs, in which the true position is known.

use std::collections::{BTreeSet, HashMap};

use futures_util::FutureExt;
use oncesink::position::Interval;
use oncesink_test_support::SeededRandom;

use super::comparison::Position;
use super::problems::{Defect, Obstacle};
use super::search::{self, Fingerprint, Isolation, Log, LogFacts, LogRecord, StoredPosition};

const PIECE_RECORDS: usize = 100;

#[derive(Clone, Copy, Debug)]
struct Entry {
    record: LogRecord,
    /// The offset of this record in the original.
    origin: i64,
    is_aborted: bool,
}

#[derive(Clone, Debug, Default)]
struct MemoryLog {
    entries: Vec<Entry>,
    facts: LogFacts,
    /// The offset of a transaction marker that is newer than all records.
    late_marker: Option<i64>,
    pieces_read: usize,
}

impl MemoryLog {
    /// Returns a log with one record for each of these numbers, which is its timestamp and its value.
    fn of(numbers: impl IntoIterator<Item = i64>) -> Self {
        let mut log = Self::default();
        for time in numbers {
            log.append(Fingerprint { time, key_hash: 0, value_hash: time.unsigned_abs() }, time, false);
        }
        log
    }

    fn append(&mut self, print: Fingerprint, origin: i64, is_aborted: bool) {
        self.entries.push(Entry { record: LogRecord { offset: self.facts.end, print }, origin, is_aborted });
        self.facts.end += 1;
    }

    fn expired_before(mut self, offset: i64) -> Self {
        self.entries.retain(|entry| entry.record.offset >= offset);
        self.facts.start = offset;
        self
    }

    fn compacted_before(mut self, offset: i64) -> Self {
        let cleaned = self.committed().filter(|entry| entry.record.offset < offset);
        let latest: HashMap<_, _> =
            cleaned.map(|entry| (entry.record.print.key_hash, entry.record.offset)).collect();
        self.entries.retain(|Entry { record, .. }| {
            record.offset >= offset || latest.get(&record.print.key_hash) == Some(&record.offset)
        });
        self.facts.is_compacted = true;
        self
    }

    fn committed(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(|entry| !entry.is_aborted)
    }
}

impl Log for MemoryLog {
    fn facts(&self) -> LogFacts {
        self.facts
    }

    async fn offset_at(&self, time: i64) -> Result<i64, Obstacle> {
        let found = self.entries.iter().find(|entry| entry.record.print.time >= time);
        let marker = self.late_marker.filter(|offset| *offset >= self.facts.start);
        Ok(found.map(|entry| entry.record.offset).into_iter().chain(marker).min().unwrap_or(self.facts.end))
    }

    async fn read(&mut self, left: &mut Interval, isolation: Isolation) -> Result<Vec<LogRecord>, Obstacle> {
        assert!(
            self.facts.start <= left.from && left.from < left.to && left.to <= self.facts.end,
            "{left:?}"
        );
        self.pieces_read += 1;

        let visible =
            self.entries.iter().filter(|entry| !entry.is_aborted || isolation == Isolation::Uncommitted);
        let within =
            visible.map(|entry| entry.record).filter(|record| (left.from..left.to).contains(&record.offset));
        let piece = Vec::from_iter(within.take(PIECE_RECORDS));
        left.from = piece.get(PIECE_RECORDS - 1).map_or(left.to, |last| last.offset + 1);
        Ok(piece)
    }
}

fn find(
    original: &mut MemoryLog,
    copy: &mut MemoryLog,
    offset: i64,
    time: Option<i64>,
) -> Result<Position, Obstacle> {
    search::find(original, copy, StoredPosition { offset, time }).now_or_never().unwrap()
}

fn up_to(random: &mut SeededRandom, last: i64) -> i64 {
    random.within(0..last.unsigned_abs() + 1) as i64
}

/// Generates bursts of records. The records of a burst share a timestamp, and some of them are identical.
fn generate_original(random: &mut SeededRandom) -> MemoryLog {
    let clock_error = random.choose(&[0, 0, 8]);
    let has_transactions = random.chance(50);
    let keys = random.choose(&[1, 5, 1000]);
    let values = random.choose(&[2, 1_000_000]);

    let mut log = MemoryLog::default();
    for burst in 0..random.choose(&[0, 2, 2, 10, 10, 40, 40, 250]) {
        let time = (burst + 1 + up_to(random, clock_error)) * 1000 + burst;
        let is_aborted = has_transactions && random.chance(20);
        for _ in 0..random.within(1..6) {
            let print =
                Fingerprint { time, key_hash: random.within(0..keys), value_hash: random.within(0..values) };
            log.append(print, log.facts.end, is_aborted);
        }
        log.facts.end += i64::from(has_transactions);
    }
    log
}

/// What can make a generated pair of logs differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    None,
    Behind,
    Repeats,
    CopiesAborted,
    OriginalExpired,
    CopyExpired,
    OriginalCompacted,
    CopyCompacted,
    BothCompacted,
}

/// Copies a log in transactions, some of which are aborted and tried again.
fn mirror(random: &mut SeededRandom, original: &MemoryLog, fault: Fault) -> MemoryLog {
    let mut source = original.entries.clone();
    source.retain(|entry| !entry.is_aborted || fault == Fault::CopiesAborted);
    let cut = random.index(source.len() + 1);
    match fault {
        Fault::Behind => source.truncate(cut),
        Fault::Repeats => source = [&source[..cut], &source[cut.saturating_sub(random.index(20))..]].concat(),
        _ => {}
    }

    let mut copy = MemoryLog::default();
    for batch in source.chunks(random.choose(&[1, 7, 500])) {
        for is_aborted in random.chance(10).then_some(true).into_iter().chain([false]) {
            batch.iter().for_each(|entry| copy.append(entry.record.print, entry.origin, is_aborted));
            copy.late_marker = copy.late_marker.or(random.chance(30).then_some(copy.facts.end));
            copy.facts.end += 1;
        }
    }
    copy
}

/// Checks the search on one pair of logs, and returns whether it found a position.
fn check_seed(seed: u64, fault: Fault) -> bool {
    let random = &mut SeededRandom::new(seed);
    let mut original = generate_original(random);
    let mut copy = mirror(random, &original, fault);
    let stored = if random.chance(25) { original.facts.end } else { up_to(random, original.facts.end) };
    let last = original.committed().rfind(|entry| entry.origin < stored).copied();

    let old_cut = if random.chance(30) { stored } else { up_to(random, original.facts.end) };
    let new_cut = up_to(random, copy.facts.end);
    match fault {
        Fault::OriginalExpired => original = original.expired_before(old_cut),
        Fault::OriginalCompacted | Fault::BothCompacted => original = original.compacted_before(old_cut),
        _ => {}
    }
    match fault {
        Fault::CopyExpired => copy = copy.expired_before(new_cut),
        Fault::CopyCompacted | Fault::BothCompacted => copy = copy.compacted_before(new_cut),
        _ => {}
    }

    let time = last.map(|entry| entry.record.print.time);
    let Ok(found) = find(&mut original, &mut copy, stored, time) else { return false };
    let case = format!("seed {seed}, {fault:?}, stored offset {stored}: {found:?}");
    let origins = |log: &MemoryLog, from: i64| {
        Vec::from_iter(log.committed().filter(|entry| entry.record.offset >= from).map(|entry| entry.origin))
    };
    let read = origins(&copy, found.offset);

    let mut unwritten = match fault {
        Fault::Repeats | Fault::CopiesAborted | Fault::CopyExpired => origins(&original, 0),
        _ => origins(&copy, 0),
    };
    unwritten.retain(|origin| *origin >= stored);
    if fault == Fault::BothCompacted {
        // The sink would not have read these superseded records in the old cluster either.
        let remaining = origins(&original, stored);
        unwritten.retain(|origin| read.contains(origin) || remaining.contains(origin));
    }
    assert!(
        BTreeSet::from_iter(&unwritten).is_subset(&BTreeSet::from_iter(&read)),
        "records are lost: {case}"
    );
    if found.defects_after.is_empty() {
        // Faults of the mirror are reported only near the position.
        let near = |origins: &[i64]| Vec::from_iter(origins.iter().copied().take(PIECE_RECORDS));
        assert_eq!(near(&read), near(&unwritten), "{case}");
    }

    if fault == Fault::Behind {
        let copied_until = copy.committed().next_back().map(|entry| entry.origin);
        assert!(copied_until >= last.map(|entry| entry.origin), "written records are still to come: {case}");
    }
    found.defects_after.is_empty()
}

#[test]
fn the_search_finds_the_true_position_or_refuses() {
    let seeds = std::env::var("ONCESINK_TEST_SEEDS").unwrap_or_else(|_| "0..400".to_owned());
    let (first, end) = seeds.split_once("..").expect("a range such as 0..400");
    let seeds = first.parse::<u64>().unwrap()..end.parse().unwrap();

    // The percentages keep a search that always refuses from passing.
    for (fault, percent_found) in [
        (Fault::None, 100),
        (Fault::Behind, 35),
        (Fault::Repeats, 50),
        (Fault::CopiesAborted, 60),
        (Fault::OriginalExpired, 70),
        (Fault::CopyExpired, 50),
        (Fault::OriginalCompacted, 70),
        (Fault::CopyCompacted, 70),
        (Fault::BothCompacted, 70),
    ] {
        let found = seeds.clone().filter(|seed| check_seed(*seed, fault)).count();
        println!("{fault:?}: {found} positions were found for the seeds {seeds:?}");
        assert!(found >= percent_found * seeds.clone().count() / 100, "{fault:?}: {found}");
    }
}

#[test]
fn ordinary_cases_are_decided_and_the_others_are_named() {
    let original = || MemoryLog::of(0..20);
    let idle = || MemoryLog::of(0..10).expired_before(10);
    let mut restamped = original();
    restamped.entries.iter_mut().for_each(|entry| entry.record.print.time += 100);

    for (case, mut original, mut copy, expected) in [
        ("the last record has expired", original().expired_before(10), MemoryLog::of(3..20), Ok(7)),
        ("unwritten records have expired", original().expired_before(15), MemoryLog::of(3..20), Ok(7)),
        ("the last record was compacted", original().compacted_before(15), MemoryLog::of(3..20), Ok(7)),
        ("the copy was compacted", original(), original().compacted_before(15), Ok(14)),
        ("the copy begins at the position", original(), MemoryLog::of(10..20), Ok(0)),
        ("the copy ends at the position", original(), MemoryLog::of(3..10), Ok(7)),
        ("both logs are empty", idle(), MemoryLog::default(), Ok(0)),
        ("the producers have moved", idle(), MemoryLog::of((3..10).chain(50..60)), Ok(7)),
        ("the mirror is behind", original(), MemoryLog::of(3..9), Err(Obstacle::Behind)),
        ("the mirror began late", original(), MemoryLog::of(11..20), Err(Obstacle::MissingRecords)),
        ("it is another topic", original(), MemoryLog::of(50..60), Err(Obstacle::OtherRecords)),
        (
            "a producer moved early",
            original(),
            MemoryLog::of([2, 50].into_iter().chain(3..20)),
            Err(Obstacle::OtherRecords),
        ),
        ("the order differs", original(), MemoryLog::of([8, 10, 9]), Err(Obstacle::OtherOrder)),
        ("the timestamps differ", original(), restamped, Err(Obstacle::OtherTimestamps)),
    ] {
        assert_eq!(find(&mut original, &mut copy, 10, Some(9)).map(|found| found.offset), expected, "{case}");
    }
}

#[test]
fn repeated_records_are_reported_on_their_side_of_the_position() {
    let mut original = MemoryLog::of(0..20);
    let mut copy = MemoryLog::of((0..12).chain(10..20));
    let repeated = BTreeSet::from([Defect::Repeated]);

    assert_eq!(find(&mut original, &mut copy, 5, Some(4)).unwrap().defects_after, repeated);
    let later = find(&mut original, &mut copy, 15, Some(14)).unwrap();
    assert_eq!((later.offset, later.defects_before, later.defects_after), (17, repeated, BTreeSet::new()));
}

#[test]
fn a_copy_that_starts_over_is_reported_although_its_repeats_are_older_than_the_compared_records() {
    for (original_end, copy_end) in [(4000, 4000), (4050, 4010), (9000, 4010)] {
        let mut original = MemoryLog::of(0..original_end);
        let mut copy = MemoryLog::of((0..copy_end).chain(0..original_end));

        let found = find(&mut original, &mut copy, 4000, Some(3999)).unwrap();
        assert_eq!(found.defects_after, BTreeSet::from([Defect::Older]), "{original_end}");
    }
}

#[test]
fn a_backdated_record_of_the_original_is_no_defect_wherever_it_is() {
    for backdated in 1000..1500 {
        let mut original = MemoryLog::of((0..2000).map(|time| if time == backdated { 5 } else { time }));
        let mut copy = original.clone();
        // The copy lacks the oldest records, so its window extends beyond that of the original.
        copy.entries.drain(..990);
        copy.facts.start = 990;

        let found = find(&mut original, &mut copy, 1000, Some(999)).unwrap();
        assert_eq!((found.offset, found.defects_after), (1000, BTreeSet::new()), "{backdated}");
    }
}

#[test]
fn a_position_is_proven_only_by_common_records_or_by_two_empty_logs() {
    let empty = MemoryLog::default;
    let full = || MemoryLog::of(0..10);
    let expired = || full().expired_before(10);

    for (case, mut original, mut copy, offset, is_proven) in [
        ("both have the records", full(), full(), 10, true),
        ("neither has ever had a record", empty(), empty(), 0, true),
        ("both have expired", expired(), expired(), 10, true),
        ("only the original has expired", expired(), full(), 10, false),
        ("the copy has only older records", expired(), MemoryLog::of(0..5), 10, false),
        ("only the copy has ever had records", empty(), full(), 0, false),
    ] {
        let time = (offset > 0).then_some(9);
        assert_eq!(find(&mut original, &mut copy, offset, time).unwrap().is_proven, is_proven, "{case}");
    }

    let found = find(&mut empty(), &mut full(), 0, None).unwrap();
    assert_eq!(found.defects_after, BTreeSet::from([Defect::EmptyOriginal]));
}

#[test]
fn the_amount_that_is_read_does_not_depend_on_the_length_of_the_logs() {
    let mut original = MemoryLog::of(0..50_000);
    let mut copy = MemoryLog::of(1000..50_000);
    assert_eq!(find(&mut original, &mut copy, 25_000, Some(24_999)).unwrap().offset, 24_000);
    assert!(original.pieces_read.max(copy.pieces_read) <= search::FOLLOWING_PIECES + 3);

    // The markers of a mirror are newer than the records that it has copied.
    copy.late_marker = Some(copy.entries.remove(500).record.offset);
    copy.pieces_read = 0;
    assert_eq!(find(&mut original, &mut copy, 25_000, Some(24_999)).unwrap().offset, 24_000);
    assert!(copy.pieces_read < 20, "{}", copy.pieces_read);

    // One timestamp from the future makes the time index useless.
    copy.entries[0].record.print.time = i64::MAX;
    copy.pieces_read = 0;
    assert_eq!(find(&mut original, &mut copy, 25_000, Some(24_999)).unwrap_err(), Obstacle::TooFar);
    assert_eq!(copy.pieces_read, search::PIECES_MAX + 1);
}
