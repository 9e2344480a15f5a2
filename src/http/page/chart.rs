//! Turns a series of measurements into SVG paths for a view box of 600 by 100.

use std::fmt::Write;

use serde::Serialize;

use crate::overview::history::KEPT_MS;
use crate::overview::snapshot::HistoryPoint;

const WIDTH: f64 = 600.0;
const HEIGHT: f64 = 100.0;
const MINUTE_MS: i64 = 60_000;

#[derive(Debug, Serialize)]
pub(super) struct SvgChart {
    /// The length of the time axis, which grows by whole minutes.
    seconds: i64,
    /// The value at the top of the chart.
    top: f64,
    /// The largest value.
    peak: Option<f64>,
    line: String,
    area: String,
}

impl SvgChart {
    /// An unknown value leaves a gap in the line.
    pub(super) fn new(points: &[HistoryPoint], now_ms: i64, value: fn(&HistoryPoint) -> Option<f64>) -> Self {
        let age = points.first().map_or(0, |first| now_ms - first.at_ms);
        let span = ((age / MINUTE_MS + 1) * MINUTE_MS).clamp(MINUTE_MS, KEPT_MS);
        let peak = points.iter().filter_map(value).reduce(f64::max);
        let top = round_up(peak.unwrap_or(0.0));
        let position = |point: &HistoryPoint| {
            let x = WIDTH * (1.0 - (now_ms - point.at_ms) as f64 / span as f64);
            Some((x.clamp(0.0, WIDTH), HEIGHT * (1.0 - value(point)? / top)))
        };
        let positions: Vec<Option<(f64, f64)>> = points.iter().map(position).collect();
        let (mut line, mut area) = (String::new(), String::new());
        for segment in positions.split(Option::is_none) {
            let Some(Some((left, first))) = segment.first() else { continue };
            let mut path = format!("M{left:.1} {first:.1}");
            for (x, y) in segment.iter().flatten() {
                let _ = write!(path, "L{x:.1} {y:.1}");
            }
            let _ = write!(area, "{path}V{HEIGHT}H{left:.1}Z");
            line.push_str(&path);
        }
        Self { seconds: span / 1000, top, peak, line, area }
    }
}

/// Returns a round number that is at least `value`, and whose half is also round.
fn round_up(value: f64) -> f64 {
    let value = value.max(10.0);
    let unit = 10_f64.powf(value.log10().floor());
    [1.0, 1.2, 1.6, 2.0, 3.0, 4.0, 6.0, 8.0]
        .map(|step| step * unit)
        .into_iter()
        .find(|top| *top >= value)
        .unwrap_or(10.0 * unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_value_is_a_gap_and_not_zero() {
        let lags = [Some(0), Some(300), None, Some(400)];
        let point = |(nth, lag_records): (i64, _)| HistoryPoint {
            at_ms: nth * 10_000,
            lag_records,
            records_per_second: None,
        };
        let points: Vec<HistoryPoint> = (0..).zip(lags).map(point).collect();
        let chart = SvgChart::new(&points, 30_000, |point| point.lag_records.map(|lag| lag as f64));
        assert_eq!((chart.seconds, chart.top), (60, 400.0));
        assert_eq!(chart.line, "M300.0 100.0L300.0 100.0L400.0 25.0M600.0 0.0L600.0 0.0");
        assert_eq!(SvgChart::new(&points, 30_000, |point| point.records_per_second).line, "");
    }
}
