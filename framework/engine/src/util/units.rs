//! Parses and formats durations and sizes with units, such as `"5 ms"` and `"4 MiB"`. A bare number is
//! rejected, because its unit would be ambiguous.

use std::time::Duration;

const DURATIONS: [(&str, u64); 6] =
    [("ms", 1), ("s", 1_000), ("min", 60_000), ("h", 3_600_000), ("day", 86_400_000), ("days", 86_400_000)];
const SIZES: [(&str, u64); 7] = [
    ("B", 1),
    ("kB", 1_000),
    ("KiB", 1 << 10),
    ("MB", 1_000_000),
    ("MiB", 1 << 20),
    ("GB", 1_000_000_000),
    ("GiB", 1 << 30),
];

/// Parses a duration such as `"20 s"`, which is an integer followed by ms, s, min, h or days.
pub fn duration(text: &str) -> Result<Duration, String> {
    scaled(text, &DURATIONS).map(Duration::from_millis).ok_or_else(|| {
        format!(
            "{text:?} is not a valid duration; write a whole number followed by ms, s, min, h or days, as \
             in \"20 s\" or \"500 ms\""
        )
    })
}

/// Parses a size such as `"4 MiB"`, which is an integer followed by B, kB, KiB, MB, MiB, GB or GiB.
pub(crate) fn bytes(text: &str) -> Result<u64, String> {
    scaled(text, &SIZES).ok_or_else(|| {
        format!(
            "{text:?} is not a valid size; write a whole number followed by B, kB, KiB, MB, MiB, GB or GiB, \
             as in \"4 MiB\""
        )
    })
}

/// Formats a size in the largest unit that divides it.
pub(crate) fn show_bytes(bytes: u64) -> String {
    [("GiB", 1u64 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)]
        .into_iter()
        .find(|(_, unit)| bytes >= *unit && bytes.is_multiple_of(*unit))
        .map_or_else(|| format!("{bytes} B"), |(name, unit)| format!("{} {name}", bytes / unit))
}

/// Formats a duration in the largest unit that divides it.
pub(crate) fn show_duration(duration: Duration) -> String {
    let ms = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    DURATIONS
        .into_iter()
        .rev()
        .filter(|(name, unit)| *name != "days" || ms != *unit)
        .find(|(_, unit)| ms >= *unit && ms.is_multiple_of(*unit))
        .map_or_else(|| format!("{ms} ms"), |(name, unit)| format!("{} {name}", ms / unit))
}

fn scaled(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let text = text.trim();
    let digits = text.find(|c: char| !c.is_ascii_digit() && c != '_')?;
    let (number, unit) = text.split_at(digits);
    let number: u64 = number.replace('_', "").parse().ok()?;
    let (_, scale) = units.iter().find(|(name, _)| *name == unit.trim())?;
    number.checked_mul(*scale)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations() {
        for (text, ms) in
            [("5 ms", 5), ("20s", 20_000), ("10 min", 600_000), ("1 h", 3_600_000), ("1_000 ms", 1_000)]
        {
            assert_eq!(duration(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for text in [
            "",
            "20",
            "s",
            "1.5 s",
            "20 S",
            "-1 s",
            "20 s s",
            "99999999999999999999 s",
            "18446744073709551 h",
        ] {
            assert!(duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn sizes() {
        for (text, size) in
            [("4 MiB", 4 << 20), ("64 MB", 64_000_000), ("1kB", 1_000), ("512 B", 512), ("1 GiB", 1 << 30)]
        {
            assert_eq!(bytes(text), Ok(size), "{text}");
        }
        for text in ["", "4", "4 mib", "4 M", "MiB", "0x4 MiB"] {
            assert!(bytes(text).is_err(), "{text}");
        }
        assert_eq!(show_bytes(64 << 20), "64 MiB");
        assert_eq!(show_bytes(1_500), "1500 B");
        assert_eq!(show_duration(Duration::from_secs(600)), "10 min");
        assert_eq!(show_duration(Duration::ZERO), "0 ms");
    }
}
