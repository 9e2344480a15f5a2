//! A change event that changes a key column removes the old row, and never the one that it writes.

use super::case::{Case, Database, Rec, v};

cases!(
    update_within_one_converted_key_deletes_nothing,
    update_to_another_key_counts_as_written,
    update_to_a_key_that_the_collation_finds_equal_keeps_its_row but sqlite "a key with such a collation is refused",
);

const FROM_ROW: &str = r#""format":"debezium","key_from":"value""#;

fn update(before: &str, after: &str) -> Rec {
    v(&format!(r#"{{"op":"u","before":{{"k":{before},"n":1}},"after":{{"k":{after},"n":2}}}}"#))
}

/// A delete would cascade to the child.
fn update_within_one_converted_key_deletes_nothing() -> Case {
    Case::new(
        "CREATE TABLE t (k date PRIMARY KEY, n integer);
         CREATE TABLE child (k date, FOREIGN KEY (k) REFERENCES t (k) ON DELETE CASCADE);
         INSERT INTO t VALUES ('2026-11-30', 1); INSERT INTO child VALUES ('2026-11-30')",
        &format!(r#"{FROM_ROW},"columns":{{"k":{{"as":"date"}}}}"#),
    )
    .records([update(r#""2026-11-30T08:00:00Z""#, r#""2026-11-30T09:00:00Z""#)])
    .rows("SELECT n FROM t JOIN child USING (k)", ["2"])
    .counts([1, 0, 0, 0])
}

fn update_to_another_key_counts_as_written() -> Case {
    Case::new("CREATE TABLE t (k integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, 1)", FROM_ROW)
        .records([update("1", "2"), update("2", "3"), update("3", "1")])
        .rows("SELECT k, n FROM t", ["1|2"])
        .counts([3, 0, 0, 0])
}

fn update_to_a_key_that_the_collation_finds_equal_keeps_its_row() -> Case {
    Case::new("CREATE TABLE other (n integer)", FROM_ROW)
        .then_on(Database::Postgres, "CREATE TABLE t (k char(20) PRIMARY KEY, n integer)")
        .then_on(
            Database::Mysql,
            "CREATE TABLE t (k varchar(20) COLLATE utf8mb4_general_ci PRIMARY KEY, n integer)",
        )
        .records([
            v(r#"{"op":"c","before":null,"after":{"k":"Ada ","n":1}}"#),
            update(r#""Ada ""#, r#""Ada""#),
            update(r#""Ada""#, r#""ada""#),
        ])
        .rows("SELECT trim(k), n FROM t", ["ada|2"])
}
