//! Formats durations for the status page.

/// Uses at most two units, as in `3 min 20 s`.
pub(crate) fn duration(seconds: f64) -> String {
    let seconds = seconds.round().max(0.0) as u64;
    let (minutes, hours) = (seconds / 60, seconds / 3600);
    match seconds {
        0..60 => format!("{seconds} s"),
        60..600 if !seconds.is_multiple_of(60) => format!("{minutes} min {} s", seconds % 60),
        60..3600 => format!("{minutes} min"),
        3600..36_000 if !minutes.is_multiple_of(60) => format!("{hours} h {} min", minutes % 60),
        3600..172_800 => format!("{hours} h"),
        _ => format!("{} days", hours / 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_readable() {
        assert_eq!(
            [-3.0, 59.6, 200.0, 610.0, 3900.0, 40_000.0, 260_000.0].map(duration),
            ["0 s", "1 min", "3 min 20 s", "10 min", "1 h 5 min", "11 h", "3 days"]
        );
    }
}
