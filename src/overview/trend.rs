//! Decides whether a lag is a backlog, and where a backlog is heading.
//!
//! A burst makes the lag jump and then fall for a while, which says nothing about the direction. A verdict
//! therefore stands until the readings show another: by a steady rise or fall, or by the lowest lag between
//! bursts, which is called the *floor*.

use super::snapshot::{HistoryPoint, LagTrend};

/// A lag below both of these limits is normal.
const BEHIND_RECORDS: i64 = 1000;
const BEHIND_SECONDS: f64 = 30.0;
/// No lag is normal if its records are this old, and nothing is being written.
const WAITING_SECONDS: f64 = 10.0;
/// A lag that takes less time than this to process is also normal.
const IN_FLIGHT_SECONDS: f64 = 3.0;

/// The length of a *window* of readings, which shows a steady movement or a floor.
const WINDOW_MS: i64 = 30_000;
/// A window is longer if it would otherwise have fewer readings than this.
const WINDOW_READINGS_MIN: usize = 3;
/// A lag must have been observed for this long before it counts as falling, or as not falling.
const FALLING_MS: i64 = 6000;
const NOT_FALLING_MS: i64 = 20_000;
/// The floor is compared with one that is at most this old.
const FLOORS_MS: i64 = 90_000;

#[derive(Clone, Copy)]
struct Reading {
    at_ms: i64,
    lag: i64,
    in_flight: f64,
}

#[derive(Clone, Copy)]
enum Direction {
    /// The lag falls by this number of records each second.
    Falling(f64),
    NotFalling,
}

fn in_flight(records_per_second: Option<f64>) -> f64 {
    records_per_second.unwrap_or(0.0) * IN_FLIGHT_SECONDS
}

/// Returns whether a lag is more than a sink with this throughput normally has. The age of records that are
/// about to be written does not count, because a replay has old timestamps.
pub(super) fn is_behind(lag: i64, lag_seconds: Option<f64>, records_per_second: Option<f64>) -> bool {
    let is_old = lag_seconds.is_some_and(|seconds| seconds >= BEHIND_SECONDS);
    lag >= BEHIND_RECORDS || (is_old && lag as f64 > in_flight(records_per_second))
}

/// Returns the trend at the last point, and the seconds until the lag is gone if it is falling.
pub(super) fn of(points: &[HistoryPoint], lag_seconds: Option<f64>) -> (LagTrend, Option<f64>) {
    let Some((last, lag)) = points.last().and_then(|last| Some((last, last.lag_records?))) else {
        return (LagTrend::Unknown, None);
    };

    let in_flight = in_flight(last.records_per_second);
    if !is_behind(lag, lag_seconds, last.records_per_second) || lag as f64 <= in_flight {
        let is_waiting = in_flight == 0.0 && lag_seconds.is_some_and(|seconds| seconds >= WAITING_SECONDS);
        return (if is_waiting && lag > 0 { LagTrend::Behind } else { LagTrend::CaughtUp }, None);
    }

    match direction(&backlog(points, lag)) {
        Some(Direction::Falling(rate)) => (LagTrend::CatchingUp, Some((lag as f64 / rate).ceil())),
        Some(Direction::NotFalling) => (LagTrend::NotCatchingUp, None),
        None => (LagTrend::Behind, None),
    }
}

/// Returns the readings since the lag was last unknown or normal. `lag` is the current one.
fn backlog(points: &[HistoryPoint], lag: i64) -> Vec<Reading> {
    // A backlog of old records can be small.
    let lag_min = BEHIND_RECORDS.min(lag / 2);
    let reading = |point: &HistoryPoint| {
        let (lag, in_flight) = (point.lag_records?, in_flight(point.records_per_second));
        (lag >= lag_min && lag as f64 > in_flight).then_some(Reading { at_ms: point.at_ms, lag, in_flight })
    };

    let mut readings = Vec::from_iter(points.iter().rev().map_while(reading));
    readings.reverse();
    readings
}

/// Follows a backlog from its beginning, and returns the last direction that it has shown.
fn direction(readings: &[Reading]) -> Option<Direction> {
    let is_falling = |direction| matches!(direction, Some(Direction::Falling(_)));
    let mut direction = None;
    // The floors from before a steady movement or a turn would only show the direction before it.
    let mut first_comparable = 0;

    for last in 0..readings.len() {
        let window = window(&readings[..=last]);
        let steady = steady_fall(window).or_else(|| steady_rise(window));
        let shown = steady
            .or_else(|| compare_floors(&readings[first_comparable..=last], is_falling(direction)))
            .or(direction)
            .or_else(|| fall_from_peak(window));

        if steady.is_some() || is_falling(shown) != is_falling(direction) {
            first_comparable = last;
        }
        direction = shown;
    }
    direction
}

/// Returns the window that ends with the last reading.
fn window(readings: &[Reading]) -> &[Reading] {
    let now = readings.last().map_or(0, |last| last.at_ms);
    let first = readings.partition_point(|reading| now - reading.at_ms >= WINDOW_MS);
    &readings[first.min(readings.len().saturating_sub(WINDOW_READINGS_MIN))..]
}

fn floor(readings: &[Reading]) -> Option<&Reading> {
    readings.iter().min_by_key(|reading| reading.lag)
}

fn falling(from: &Reading, to: &Reading) -> Direction {
    Direction::Falling((from.lag - to.lag) as f64 * 1000.0 / (to.at_ms - from.at_ms) as f64)
}

/// Finds a fall that is more than twice as large as any rise within it.
fn steady_fall(window: &[Reading]) -> Option<Direction> {
    let (first, last) = (window.first()?, window.last()?);
    let (mut lowest, mut largest_rise) = (first.lag, 0);
    for reading in window {
        lowest = lowest.min(reading.lag);
        largest_rise = largest_rise.max(reading.lag - lowest);
    }

    let is_steady = first.lag - last.lag > largest_rise.saturating_mul(2);
    (is_steady && last.at_ms - first.at_ms >= FALLING_MS).then(|| falling(first, last))
}

/// Finds a lag that has never fallen, or whose floor has risen from each third of the window to the next. One
/// burst cannot cause that.
fn steady_rise(window: &[Reading]) -> Option<Direction> {
    let (first, last) = (window.first()?, window.last()?);
    let third = |nth: usize| Some(floor(&window[window.len() * nth / 3..window.len() * (nth + 1) / 3])?.lag);

    let floors = [third(0)?, third(1)?, third(2)?];
    let is_steady = window.is_sorted_by_key(|reading| reading.lag) || floors.is_sorted_by(|a, b| a < b);
    (is_steady && last.at_ms - first.at_ms >= NOT_FALLING_MS).then_some(Direction::NotFalling)
}

/// Compares the floor of the last window with that of an earlier one. The readings vary by the records in
/// flight, so a fall must be larger than that. A smaller one is enough to continue a fall.
fn compare_floors(readings: &[Reading], was_falling: bool) -> Option<Direction> {
    let (last, recent) = (readings.last()?, window(readings));
    let before = &readings[..readings.len() - recent.len()];
    let before =
        &before[before.partition_point(|reading| last.at_ms - reading.at_ms > FLOORS_MS + WINDOW_MS)..];

    // A part of a window may lack the moment before a burst.
    let first = before.first()?;
    if recent.first()?.at_ms - first.at_ms < WINDOW_MS {
        return None;
    }
    let earlier = &before[..before.partition_point(|reading| reading.at_ms - first.at_ms < WINDOW_MS)];

    let (then, now) = (floor(earlier)?, floor(recent)?);
    let margin = if was_falling { last.in_flight / 3.0 } else { last.in_flight };
    Some(if (then.lag - now.lag) as f64 > margin { falling(then, now) } else { Direction::NotFalling })
}

/// Gives a new backlog its first direction, leaving out the time during which it arrived.
fn fall_from_peak(window: &[Reading]) -> Option<Direction> {
    let (peak, _) = window.iter().enumerate().max_by_key(|(_, reading)| reading.lag)?;
    steady_fall(&window[peak..])
}

#[cfg(test)]
mod tests {
    use super::LagTrend::{Behind, CatchingUp, CaughtUp, NotCatchingUp, Unknown};
    use super::*;

    fn lags(lags: &[i64]) -> Vec<HistoryPoint> {
        let point = |(nth, lag): (i64, &i64)| HistoryPoint {
            at_ms: nth * 10_000,
            lag_records: Some(*lag),
            records_per_second: Some(100.0),
        };
        (0..).zip(lags).map(point).collect()
    }

    /// Watches a sink that commits `rate` records a second for five minutes, with a reading every two
    /// seconds. `arriving` returns the records of a second. Returns each new trend with the second at which
    /// it appears.
    fn changes(rate: i64, arriving: impl Fn(i64) -> i64) -> Vec<(i64, LagTrend)> {
        let (mut lag, mut points, mut changes) = (0, Vec::new(), Vec::new());
        for second in 0..300 {
            lag = (lag - rate).max(0) + arriving(second);
            if second % 2 == 0 {
                let records_per_second = Some(rate as f64);
                points.push(HistoryPoint {
                    at_ms: second * 1000,
                    lag_records: Some(lag),
                    records_per_second,
                });
                changes.push((second, of(&points, None).0));
            }
        }
        changes.dedup_by_key(|(_, trend)| *trend);
        changes
    }

    fn bursts(backlog: i64, size: i64, every: i64) -> impl Fn(i64) -> i64 {
        move |second| backlog * i64::from(second == 0) + size * i64::from(second % every == 0)
    }

    #[test]
    fn the_time_to_catch_up_comes_from_how_fast_the_lag_falls() {
        for (history, expected) in [
            (&[][..], (Unknown, None)),
            (&[0, 900], (CaughtUp, None)),
            (&[5000], (Behind, None)),
            (&[8000, 7000, 6000], (CatchingUp, Some(60.0))),
            (&[0, 0, 9000, 8000], (CatchingUp, Some(80.0))),
            (&[0, 5000, 9000, 8000], (CatchingUp, Some(80.0))),
            (&[0, 0, 0, 9000], (Behind, None)),
            (&[900, 900, 900, 9000], (Behind, None)),
            (&[5000, 5000, 5000], (NotCatchingUp, None)),
            (&[5000, 7000, 9000, 8900], (NotCatchingUp, None)),
            (&[7400, 0, 1141, 1680], (Behind, None)),
            (&[7400, 1100, 1400, 1700], (NotCatchingUp, None)),
        ] {
            assert_eq!(of(&lags(history), None), expected, "{history:?}");
        }
        assert_eq!(of(&lags(&[400, 400, 400]), Some(90.0)).0, NotCatchingUp);
    }

    #[test]
    fn repeated_bursts_get_one_verdict_once_two_floors_are_known() {
        for every in [5, 9, 15, 21, 25] {
            for (percent, expected) in [
                (120, NotCatchingUp),
                (103, NotCatchingUp),
                (100, NotCatchingUp),
                (85, CatchingUp),
                (50, CatchingUp),
            ] {
                let changes = changes(100, bursts(50_000, percent * every, every));

                let (since, trend) = *changes.last().unwrap();
                let is_settled = trend == expected && since <= 90 && changes.len() <= 3;
                assert!(is_settled, "{percent} % every {every} s: {changes:?}");
            }
        }

        let changes = changes(100, bursts(0, 3000, 25));
        assert!(matches!(changes[..], [.., (..=120, NotCatchingUp)]), "{changes:?}");
    }

    #[test]
    fn one_burst_does_not_interrupt_catching_up() {
        for (rate, at) in [(240, 4), (240, 15), (240, 100), (20, 45)] {
            let arriving = |second| 90_000 * i64::from(second == 0) + 8000 * i64::from(second == at);

            let changes = changes(rate, arriving);
            assert!(matches!(changes[..], [(0, Behind), (..=10, CatchingUp)]), "{rate}, {at}: {changes:?}");
        }
    }

    #[test]
    fn a_burst_after_a_long_batch_does_not_interrupt_catching_up() {
        let mut points = lags(&[9500, 9000, 8500, 8000, 8000, 12_000, 11_500, 11_000]);
        points.iter_mut().for_each(|point| point.at_ms /= 2);

        assert_eq!(of(&points, None).0, CatchingUp);
    }

    #[test]
    fn a_steady_rise_or_fall_shows_within_thirty_seconds() {
        for (before, after, expected) in [
            (0, 101, NotCatchingUp),
            (0, 100, NotCatchingUp),
            (99, 900, NotCatchingUp),
            (900, 99, CatchingUp),
            (101, 0, CatchingUp),
        ] {
            let arriving = |second| match second {
                0 => 50_000,
                1..=100 => before,
                _ => after,
            };

            let changes = changes(100, arriving);
            assert!(matches!(changes[..], [_, _, (101..=130, trend)] if trend == expected), "{changes:?}");
        }
    }

    #[test]
    fn a_small_lag_is_not_caught_up_if_its_records_wait_and_nothing_is_written() {
        let trend_of = |records_per_second, lag_seconds| {
            of(&[HistoryPoint { at_ms: 0, lag_records: Some(433), records_per_second }], Some(lag_seconds)).0
        };

        assert_eq!(trend_of(Some(0.0), 22.0), Behind);
        assert_eq!([trend_of(Some(0.0), 2.0), trend_of(Some(50.0), 22.0)], [CaughtUp; 2]);
    }
}
