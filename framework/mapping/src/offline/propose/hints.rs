//! Notices columns for which the user may want something other than the proposal.
//!
//! A hint must never quote a value from a record.

use super::sample::SampledField;

/// Returns the units per second and the `as` for a field of integers that look like times since 1970.
///
/// Numbers of seconds, microseconds and nanoseconds are also common as identifiers, so for them the name must
/// suggest a time too.
pub(super) fn epoch_unit(field: &SampledField<'_>) -> Option<(i64, &'static str)> {
    /// From September 2001 to the year 2100.
    const SECONDS: std::ops::Range<i64> = 1_000_000_000..4_102_444_800;
    const UNITS: [(i64, &str); 4] =
        [(1, "epoch-s"), (1_000, "epoch-ms"), (1_000_000, "epoch-us"), (1_000_000_000, "epoch-ns")];
    let numbers: Vec<i64> = field.present().map(|node| node.raw.parse().ok()).collect::<Option<_>>()?;
    let fits = |per_second: i64| numbers.iter().all(|number| SECONDS.contains(&(number / per_second)));
    let (per_second, unit) =
        UNITS.into_iter().find(|(per_second, _)| !numbers.is_empty() && fits(*per_second))?;
    let name = field.path.last()?;
    let is_time = suggests_time(name) || (unit == "epoch-ms" && !name.to_lowercase().ends_with("id"));
    is_time.then_some((per_second, unit))
}

pub(super) fn suggests_time(name: &str) -> bool {
    let lower = name.to_lowercase();
    ["_at", "_ts", "_on"].iter().any(|end| format!("_{lower}").ends_with(end))
        || ["At", "Ts", "On"].iter().any(|end| name.ends_with(end))
        || ["time", "date", "created", "updated", "modified"].iter().any(|word| lower.contains(word))
}

/// Whether a name has a capital letter after a small one, as `orderId` has.
pub(super) fn is_camel_case(name: &str) -> bool {
    name.chars().zip(name.chars().skip(1)).any(|(one, next)| one.is_lowercase() && next.is_uppercase())
}
