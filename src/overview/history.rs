//! The lag and progress of the last minutes, from which throughput and the time to catch up are derived.

use std::collections::{HashMap, VecDeque};

use super::snapshot::{HistoryPoint, LagTrend};

pub(crate) const KEPT_MS: i64 = 10 * 60_000;
/// Throughput is averaged over this time, because offsets advance in batches.
const RATE_MS: i64 = 10_000;
/// The length of the period from which the trend of the lag is derived.
const TREND_MS: i64 = 30_000;
/// A lag must have been observed for this long before it counts as not falling.
const NOT_FALLING_MS: i64 = 20_000;
/// A lag below both of these limits is normal.
const BEHIND_RECORDS: i64 = 1000;
const BEHIND_SECONDS: f64 = 30.0;
/// No lag is normal if its records are this old, and nothing is being written.
const WAITING_SECONDS: f64 = 10.0;
/// A lag that takes less time than this to process is also normal.
const IN_FLIGHT_SECONDS: f64 = 3.0;

/// One measurement of a consumer group.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LagReading {
    pub(super) lag: Option<i64>,
    /// The sum of the stored offsets. A relay has none, because its offsets do not count events. A local
    /// reading has no epochs that would reveal a reset, so it counts the records of the process instead.
    pub(super) position: Option<i64>,
    /// The number of partitions that have a stored offset.
    pub(super) partitions: usize,
    /// The sum of their owner epochs. It grows at each claim, and whenever a command moves an offset.
    pub(super) epochs: Option<i64>,
    /// Whether it covers only the partitions of this process.
    pub(super) is_local: bool,
}

#[derive(Default)]
pub(super) struct LagHistory(VecDeque<(i64, HashMap<String, LagReading>)>);

impl LagHistory {
    /// Adds the readings of all consumer groups.
    pub(super) fn add(&mut self, at_ms: i64, readings: HashMap<String, LagReading>) {
        // The second condition applies after the clock was set back.
        self.0.retain(|(then, _)| at_ms - then <= KEPT_MS && *then < at_ms);
        self.0.push_back((at_ms, readings));
    }

    /// Returns one point for each time. A local reading is used only if the process had all partitions of the
    /// group, so that a chart never shows a part of the group as the whole.
    pub(super) fn points(&self, group: &str, partitions: usize) -> Vec<HistoryPoint> {
        let covers_group = |reading: &&LagReading| !reading.is_local || reading.partitions == partitions;
        let readings: Vec<(i64, LagReading)> = (self.0.iter())
            .map(|(at, all)| (*at, all.get(group).filter(covers_group).copied().unwrap_or_default()))
            .collect();
        let point = |(index, (at_ms, reading)): (usize, &(i64, LagReading))| HistoryPoint {
            at_ms: *at_ms,
            lag_records: reading.lag,
            records_per_second: rate(&readings[..=index]),
        };
        readings.iter().enumerate().map(point).collect()
    }
}

/// Returns the throughput at the last reading. It is not measured across a gap, a new partition, a rewind or
/// a move in a new epoch, so that the records that a reset passes over do not count.
fn rate(readings: &[(i64, LagReading)]) -> Option<f64> {
    let ((now, last), earlier) = readings.split_last()?;
    let end = last.position?;
    let (mut since, mut start) = (*now, end);
    for (at, reading) in earlier.iter().rev() {
        let is_same_run = (reading.is_local, reading.partitions) == (last.is_local, last.partitions)
            && (reading.epochs == last.epochs || reading.position == Some(start));
        match reading.position {
            Some(position) if position <= start && is_same_run => {
                (since, start) = (*at, position);
            }
            _ => break,
        }
        if now - since >= RATE_MS {
            break;
        }
    }
    (since < *now).then(|| ((end - start) as f64 * 10_000.0 / (now - since) as f64).round() / 10.0)
}

pub(super) fn is_behind(lag: i64, lag_seconds: Option<f64>) -> bool {
    lag >= BEHIND_RECORDS || lag_seconds.is_some_and(|seconds| seconds >= BEHIND_SECONDS)
}

/// Returns the trend at the last point, and the seconds until the lag is gone if it is falling.
pub(super) fn trend(points: &[HistoryPoint], lag_seconds: Option<f64>) -> (LagTrend, Option<f64>) {
    let Some((last, lag)) = points.last().and_then(|last| Some((last, last.lag_records?))) else {
        return (LagTrend::Unknown, None);
    };
    let in_flight = last.records_per_second.unwrap_or(0.0) * IN_FLIGHT_SECONDS;
    if !is_behind(lag, lag_seconds) || lag as f64 <= in_flight {
        let is_waiting = in_flight == 0.0 && lag_seconds.is_some_and(|seconds| seconds >= WAITING_SECONDS);
        return (if is_waiting && lag > 0 { LagTrend::Behind } else { LagTrend::CaughtUp }, None);
    }

    // What came before a far smaller lag belongs to an earlier backlog.
    let mut recent: Vec<(i64, i64)> = Vec::new();
    for point in points.iter().rev() {
        let Some(then) = point.lag_records else { break };
        recent.push((last.at_ms - point.at_ms, then));
        if last.at_ms - point.at_ms >= TREND_MS || then.saturating_mul(2) < lag {
            break;
        }
    }

    // Measuring from the peak leaves out the time before a burst arrived, or before the sink was started.
    let (peak_age, peak) = recent.iter().rev().copied().max_by_key(|(_, lag)| *lag).unwrap_or((0, lag));
    let (observed, oldest) = recent.last().copied().unwrap_or((0, lag));
    let had_backlog = observed >= NOT_FALLING_MS && oldest.saturating_mul(2) >= lag;
    let has_grown_again = recent.iter().any(|(age, then)| (RATE_MS..peak_age).contains(age) && *then < lag);
    if peak > lag && !has_grown_again && !(had_backlog && oldest <= lag) {
        let seconds = lag as f64 * peak_age as f64 / 1000.0 / (peak - lag) as f64;
        (LagTrend::CatchingUp, Some(seconds.ceil()))
    } else if had_backlog || (observed >= TREND_MS && is_behind(0, lag_seconds)) {
        (LagTrend::NotCatchingUp, None)
    } else {
        (LagTrend::Behind, None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lags(lags: &[i64]) -> Vec<HistoryPoint> {
        let point = |(nth, lag): (i64, &i64)| HistoryPoint {
            at_ms: nth * 10_000,
            lag_records: Some(*lag),
            records_per_second: Some(100.0),
        };
        (0..).zip(lags).map(point).collect()
    }

    #[test]
    fn the_time_to_catch_up_comes_from_how_fast_the_lag_falls() {
        for (history, expected) in [
            (&[][..], (LagTrend::Unknown, None)),
            (&[0, 900], (LagTrend::CaughtUp, None)),
            (&[5000], (LagTrend::Behind, None)),
            (&[8000, 7000, 6000], (LagTrend::CatchingUp, Some(60.0))),
            (&[0, 0, 9000, 8000], (LagTrend::CatchingUp, Some(80.0))),
            (&[0, 0, 0, 9000], (LagTrend::Behind, None)),
            (&[5000, 5000, 5000], (LagTrend::NotCatchingUp, None)),
            (&[5000, 7000, 9000, 8900], (LagTrend::NotCatchingUp, None)),
            (&[7400, 0, 1141, 1680], (LagTrend::Behind, None)),
            (&[7400, 1100, 1400, 1700], (LagTrend::NotCatchingUp, None)),
        ] {
            assert_eq!(trend(&lags(history), None), expected, "{history:?}");
        }
        assert_eq!(trend(&lags(&[400, 400, 400]), Some(90.0)).0, LagTrend::NotCatchingUp);
    }

    #[test]
    fn a_small_lag_is_not_caught_up_if_its_records_wait_and_nothing_is_written() {
        let trend_of = |records_per_second, lag_seconds| {
            trend(&[HistoryPoint { at_ms: 0, lag_records: Some(433), records_per_second }], Some(lag_seconds))
                .0
        };

        assert_eq!(trend_of(Some(0.0), 22.0), LagTrend::Behind);
        assert_eq!([trend_of(Some(0.0), 2.0), trend_of(Some(50.0), 22.0)], [LagTrend::CaughtUp; 2]);
    }

    #[test]
    fn a_sink_that_keeps_claiming_without_progress_has_a_throughput_of_zero() {
        let reading =
            |epochs| LagReading { position: Some(100), epochs: Some(epochs), ..LagReading::default() };
        assert_eq!(rate(&[(0, reading(1)), (2000, reading(2))]), Some(0.0));
    }

    #[test]
    fn records_that_a_reset_passes_over_are_not_throughput() {
        let readings = [(100, 1), (200, 1), (9000, 2), (9050, 2)].map(|(position, epochs)| LagReading {
            position: Some(position),
            epochs: Some(epochs),
            ..LagReading::default()
        });
        let readings = Vec::from_iter((0..).step_by(1000).zip(readings));

        assert_eq!([2, 3, 4].map(|seen| rate(&readings[..seen])), [Some(100.0), None, Some(50.0)]);
    }

    #[test]
    fn throughput_is_not_measured_across_a_rewind_or_from_a_part_of_the_group() {
        let mut history = LagHistory::default();
        let readings =
            [(100, 2, true), (300, 2, true), (350, 1, true), (500, 2, false), (0, 2, false), (50, 2, false)];
        for (second, (position, partitions, is_local)) in (0..).zip(readings) {
            let reading =
                LagReading { lag: Some(7), position: Some(position), partitions, epochs: None, is_local };
            history.add(second * 1000, HashMap::from([("g".to_owned(), reading)]));
        }
        let points = history.points("g", 2);
        let rates: Vec<Option<f64>> = points.iter().map(|point| point.records_per_second).collect();
        assert_eq!(rates, [None, Some(200.0), None, None, None, Some(50.0)]);
        assert_eq!((points[1].lag_records, points[2].lag_records), (Some(7), None));

        history.add(KEPT_MS + 4500, HashMap::new());
        assert_eq!(history.points("g", 2).len(), 2);
    }
}
