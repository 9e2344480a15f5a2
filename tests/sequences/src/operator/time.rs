//! Writes a Kafka timestamp as the value of `reset --to`.

const DAY: i64 = 86_400_000;

/// Formats milliseconds since 1970, as in 2026-11-01T00:00:00.000Z.
pub(super) fn format(milliseconds: i64) -> String {
    let mut days = milliseconds / DAY;
    let mut year = 1970;
    let mut month = 1;
    while days >= days_in(year, month) {
        days -= days_in(year, month);
        year += month / 12;
        month = month % 12 + 1;
    }

    let seconds = milliseconds % DAY / 1000;
    let time = format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
    format!("{year}-{month:02}-{:02}T{time}.{:03}Z", days + 1, milliseconds % 1000)
}

fn days_in(year: i64, month: i64) -> i64 {
    match month {
        2 if year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_last_moment_of_a_leap_day_is_formatted() {
        assert_eq!(super::format(1_709_251_199_999), "2024-02-29T23:59:59.999Z");
    }
}
