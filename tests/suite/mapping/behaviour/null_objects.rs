//! A field path that leads through a null is null, with the exceptions that working mappings rely on.

use super::case::{Case, Database, kv, v};

cases!(
    null_object_clears_its_columns_and_a_missing_one_keeps_them,
    later_path_wins_over_a_null_object,
    null_object_leaves_not_null_columns_and_totals_alone,
    null_object_leaves_not_null_domains_and_partitions_alone only postgres "only Postgres has them",
    null_object_is_no_key_and_no_version,
    expression_gets_a_null_object_only_with_all_its_parameters,
    null_object_clears_only_inside_the_row_of_a_change_event,
    delete_when_decides_about_a_null_above_the_rows,
    insert_takes_the_default_for_a_null_object,
);

const UPSERT: &str = r#""mode":"upsert","delete":"none""#;
/// The entry of a `NOT NULL` column that keeps its value for a null object.
const KEEPS: &str = r#"{"from":"value.o.n","optional":false}"#;

fn null_object_clears_its_columns_and_a_missing_one_keeps_them() -> Case {
    const FULL: &str = r#"{"address":{"city":"Ulm","geo":{"lat":48}}}"#;
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, city varchar(9) DEFAULT 'none', lat integer)",
        &format!(r#"{UPSERT},"columns":{{"city":"value.address.city","lat":"value.address.geo.lat"}}"#),
    )
    .records(["1", "2", "3", "4"].map(|id| kv(id, FULL)))
    .records([
        kv("1", r#"{"address":null}"#),
        kv("2", "{}"),
        kv("3", r#"{"address":{"geo":null}}"#),
        kv("4", r#"{"address":{}}"#),
        kv("5", r#"{"address":null}"#),
        kv("6", "{}"),
    ])
    .rows(
        "SELECT id, city, lat FROM t ORDER BY id",
        ["1|null|null", "2|Ulm|48", "3|Ulm|null", "4|Ulm|48", "5|null|null", "6|none|null"],
    )
    .fillers([kv("{n}", r#"{"address":null}"#)], "DELETE FROM t WHERE id >= 1000")
}

fn later_path_wins_over_a_null_object() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, listed varchar(9), joined varchar(9));
         INSERT INTO t VALUES (1, 'old', 'old'), (2, 'old', 'old'), (3, 'old', 'old')",
        &format!(
            r#"{UPSERT},"columns":{{"listed":["value.a.n","value.b.n"],
               "joined":{{"from":["value.a.n","value.b.n"],"join":"-"}}}}"#
        ),
    )
    .records([kv("1", r#"{"a":null,"b":{"n":"new"}}"#), kv("2", r#"{"a":null}"#), kv("3", r#"{"b":null}"#)])
    .rows("SELECT id, listed, joined FROM t ORDER BY id", ["1|new|null", "2|null|null", "3|null|old"])
}

/// With a trigger, only the server knows whether it accepts a null for a `NOT NULL` column.
fn null_object_leaves_not_null_columns_and_totals_alone() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, kept integer NOT NULL, filled integer NOT NULL DEFAULT 7,
                         computed integer NOT NULL DEFAULT 8, total integer, cleared integer, touched integer)",
        &format!(
            r#"{UPSERT},"columns":{{"kept":{KEEPS},"filled":{KEEPS},"cleared":"value.o.n",
               "computed":{{"sql":":computed + 1","from":"value.o.n","optional":false}},
               "total":{{"from":"value.o.n","add":true}}}}"#
        ),
    )
    .then_on(
        Database::Postgres,
        "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.touched = 1; RETURN NEW; END $$;
         CREATE TRIGGER touch BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION touch()",
    )
    .then_on(Database::Mysql, "CREATE TRIGGER touch BEFORE UPDATE ON t FOR EACH ROW SET NEW.touched = 1")
    .records([kv("1", r#"{"o":{"n":3}}"#), kv("1", r#"{"o":null}"#)])
    .rows("SELECT kept, filled, computed, total, cleared FROM t", ["3|3|4|3|null"])
}

fn null_object_leaves_not_null_domains_and_partitions_alone() -> Case {
    Case::new(
        "CREATE DOMAIN present AS integer NOT NULL; CREATE DOMAIN amount AS present;
         CREATE TABLE t (id integer PRIMARY KEY, a amount DEFAULT 0, b integer DEFAULT 0) PARTITION BY RANGE (id);
         CREATE TABLE part PARTITION OF t (b NOT NULL) DEFAULT",
        &format!(r#"{UPSERT},"columns":{{"a":{KEEPS},"b":{KEEPS}}}"#),
    )
    .records([kv("1", r#"{"o":{"n":3}}"#), kv("1", r#"{"o":null}"#)])
    .rows("SELECT a, b FROM t", ["3|3"])
}

fn null_object_is_no_key_and_no_version() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, version integer)",
        &format!(r#"{UPSERT},"newer":"version","columns":{{"id":"value.a.id","version":"value.b.version"}}"#),
    )
    .records([
        v(r#"{"a":{"id":1},"b":{"version":1}}"#),
        v(r#"{"a":null,"b":{"version":2}}"#),
        v(r#"{"a":{"id":1},"b":null}"#),
    ])
    .rows("SELECT id, version FROM t", ["1|1"])
    .bad([("t", 0, 1, "no_key", Some("id")), ("t", 0, 2, "missing_field", Some("version"))])
}

fn expression_gets_a_null_object_only_with_all_its_parameters() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, total integer); INSERT INTO t VALUES (1, 9), (2, 9), (3, 9)",
        &format!(
            r#"{UPSERT},"columns":{{"total":{{"sql":"coalesce(:x, 0) + coalesce(:y, 0)"}},"x":"value.a.n","y":"value.b.n"}}"#
        ),
    )
    .records([
        kv("1", r#"{"a":null,"b":{"n":2}}"#),
        kv("2", r#"{"a":null}"#),
        kv("3", r#"{"a":null,"b":null}"#),
    ])
    .rows("SELECT id, total FROM t ORDER BY id", ["1|2", "2|9", "3|0"])
}

fn null_object_clears_only_inside_the_row_of_a_change_event() -> Case {
    let ddl = |table: &str| {
        format!(
            "CREATE TABLE {table} (id integer PRIMARY KEY, city varchar(9), old_price integer);
             INSERT INTO {table} VALUES (1, 'Ulm', 5);"
        )
    };
    Case::new(&["whole", "flat"].map(ddl).concat(), "")
        .tables(
            r#""whole":{"format":"debezium","columns":{"city":"row.address.city","old_price":"value.before.price"}},
               "flat":{"format":"debezium","columns":{"city":"value.address.city"}}"#,
        )
        .records([
            kv("1", r#"{"op":"u","before":null,"after":{"id":1,"address":null}}"#).at("whole", 0),
            kv("1", r#"{"id":1,"address":null,"__deleted":"false"}"#).at("flat", 0),
        ])
        .rows("SELECT city, old_price FROM whole", ["null|5"])
        .rows("SELECT city, old_price FROM flat", ["null|5"])
}

fn delete_when_decides_about_a_null_above_the_rows() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, 1)",
        &[(
            "t",
            "{ rows = 'value.cart.lines', mode = 'replace', key = ['id'], delete_when.'value.cart'.exists = false }",
        )],
        &[kv("1", r#"{"cart":null}"#)],
    )
    .rows("SELECT n FROM t", [])
}

fn insert_takes_the_default_for_a_null_object() -> Case {
    Case::new("CREATE TABLE t (id integer, n integer DEFAULT 7)", r#""columns":{"n":"value.o.n"}"#)
        .records([v(r#"{"id":1,"o":null}"#)])
        .rows("SELECT id, n FROM t", ["1|7"])
}
