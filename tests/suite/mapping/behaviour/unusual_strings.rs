//! A string that has only one meaning for its column needs no option, in JSON and in CSV.

use super::case::{Case, Database, Rec, v};

cases!(
    times_in_common_forms,
    booleans_in_words,
    non_finite_numbers_as_in_a_change_event,
    an_offset_contradicts_a_guess
);

/// Returns a case in which the topics `j` and `c` have the same values for the column `x`, as JSON and as
/// CSV.
fn in_both_formats(column: &str, options: &str, values: &[&str]) -> Case {
    let csv = format!("{{ format = 'csv', fields = ['id', 'x'], {options} }}");
    let records = values.iter().zip(1..).flat_map(|(text, id): (_, i32)| -> [Rec; 2] {
        [v(&format!(r#"{{"id":{id},"x":"{text}"}}"#)).at("j", 0), v(&format!(r#"{id},"{text}""#)).at("c", 0)]
    });

    let tables = format!("CREATE TABLE {{t}} (id integer, x {column})");
    Case::variants(&tables, &[("j", &format!("{{ {options} }}")), ("c", &csv)], &[]).records(records)
}

fn times_in_common_forms() -> Case {
    let values = [
        "2026-11-30 01:00:00 +0100",
        "2026-11-30 00:00:00 +0000 UTC",
        "2026-11-30T00:00:00,000",
        "20261130T000000Z",
        "2026/11/30",
        "2026-11-30",
        "Nov 30, 2026 12:00 AM",
        "Mon, 30 Nov 2026 00:00:00 GMT",
        "03/04/2026",
    ];
    let like_the_sixth =
        "SELECT count(*) FROM j JOIN c USING (id, x) WHERE x = (SELECT x FROM j WHERE id = 6)";

    in_both_formats("timestamp NULL", "zone = 'UTC'", &values)
        .rows(like_the_sixth, ["8"])
        .rows(
            "SELECT id FROM j WHERE id = 6 AND x > '2026-11-29 23:59:59' AND x < '2026-11-30T00:00:01'",
            ["6"],
        )
        .bad(["c", "j"].map(|topic| (topic, 0, 8, "not_a_time", Some("x"))))
}

fn booleans_in_words() -> Case {
    in_both_formats("boolean", "mode = 'insert'", &["true", "T", "Yes", "y", "FALSE", "f", "no", "N"])
        .rows("SELECT id FROM j JOIN c USING (id, x) WHERE x ORDER BY id", ["1", "2", "3", "4"])
        .rows("SELECT count(*) FROM j JOIN c USING (id, x) WHERE NOT x", ["4"])
}

fn non_finite_numbers_as_in_a_change_event() -> Case {
    in_both_formats("double precision", "non_finite = 'null'", &["NaN", "Infinity", "-Infinity", "1.5"])
        .rows("SELECT count(*) FROM j JOIN c USING (id) WHERE j.x IS NULL AND c.x IS NULL", ["3"])
        .rows("SELECT id FROM j JOIN c USING (id, x)", ["4"])
}

fn an_offset_contradicts_a_guess() -> Case {
    in_both_formats("timestamp NULL", "guessed_local_times = ['x']", &["2026-11-30 12:00:00 UTC"])
        .then_on(Database::Mysql, "ALTER TABLE j MODIFY x datetime; ALTER TABLE c MODIFY x datetime")
        .bad(["c", "j"].map(|topic| (topic, 0, 0, "ambiguous", Some("x"))))
}
