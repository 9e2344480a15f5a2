//! The lag and progress of the last minutes, from which the throughput and the trend are derived.

use std::collections::{HashMap, VecDeque};

use super::snapshot::HistoryPoint;

pub(crate) const KEPT_MS: i64 = 10 * 60_000;
/// Throughput is averaged over this time, because offsets advance in batches.
const RATE_MS: i64 = 10_000;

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

#[cfg(test)]
mod tests {
    use super::*;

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
