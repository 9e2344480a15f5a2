//! The names of schemas, tables, columns and fields are compared exactly.

use super::case::{Case, Database, kv, tombstone, v};

cases!(
    qualified_table_is_looked_up_only_in_its_schema but sqlite "SQLite has no schemas",
    names_must_match_the_spelling_in_the_catalog but sqlite "table names are not case-sensitive",
    names_with_special_characters_are_supported,
    a_field_that_differs_from_its_column_by_case_is_unknown,
);

/// The search path has a table with the same name and different columns.
fn qualified_table_is_looked_up_only_in_its_schema() -> Case {
    Case::new(
        "CREATE SCHEMA {schema}_sales; CREATE TABLE {schema}_sales.orders (id integer PRIMARY KEY, v integer);
         CREATE TABLE orders (id varchar(9), other integer)",
        "",
    )
    .then_on(Database::Mysql, "GRANT ALL ON {schema}_sales.* TO '{account}'@'%'")
    .tables(r#""x.orders":{"table":"{schema}_sales.${topic[1]}","mode":"upsert","key":["id"],"delete":"tombstone"}"#)
    .records([
        kv("1", r#"{"v":1}"#).at("x.orders", 0),
        kv("2", r#"{"v":2}"#).at("x.orders", 0),
        tombstone("1").at("x.orders", 0),
    ])
    .rows("SELECT id, v FROM {schema}_sales.orders", ["2|2"])
    .rows("SELECT count(*) FROM orders", ["0"])
}

fn names_must_match_the_spelling_in_the_catalog() -> Case {
    Case::new(
        r#"CREATE TABLE "Orders" ("OrderId" integer PRIMARY KEY, qty integer); CREATE TABLE orders (orderid integer PRIMARY KEY)"#,
        "",
    )
    .tables(
        r#""Orders":{"mode":"upsert","key":["OrderId"],"delete":"tombstone"},"orders":{"mode":"upsert","key":["orderid"],"delete":"tombstone"}"#,
    )
    .records([
        kv(r#"{"OrderId":1}"#, r#"{"qty":5}"#).at("Orders", 0),
        kv(r#"{"OrderId":2}"#, r#"{"OrderId":2,"qty":6}"#).at("Orders", 0),
        tombstone(r#"{"OrderId":1}"#).at("Orders", 0),
        kv(r#"{"orderid":7}"#, "{}").at("orders", 0),
        kv(r#"{"OrderId":8}"#, "{}").at("orders", 0),
    ])
    .rows(r#"SELECT "OrderId", qty FROM "Orders""#, ["2|6"])
    .rows("SELECT orderid FROM orders", ["7"])
    .bad([("orders", 0, 1, "unknown_field", Some("OrderId"))])
}

fn names_with_special_characters_are_supported() -> Case {
    Case::new(
        r#"CREATE TABLE "a.b; c" ("or""der" integer PRIMARY KEY, "select" integer, "x y" varchar(9), "$1" integer)"#,
        "",
    )
    .tables(r#""a.b; c":{"mode":"upsert","key":["or\"der"],"delete":"tombstone"}"#)
    .records([
        kv("1", r#"{"select":1,"x y":"a","$1":2}"#).at("a.b; c", 0),
        kv("1", r#"{"select":3}"#).at("a.b; c", 0),
        kv("2", r#"{"select":3}"#).at("a.b; c", 0),
        tombstone("2").at("a.b; c", 0),
        kv("3", r#"{"a\"; DROP TABLE t; --":3}"#).at("a.b; c", 0),
    ])
    .rows(r#"SELECT "or""der", "select", "x y", "$1" FROM "a.b; c""#, ["1|3|a|2"])
    .bad([("a.b; c", 0, 4, "unknown_field", Some(r#"a"; DROP TABLE t; --"#))])
    .fillers(
        [kv("{n}", r#"{"select":1,"x y":"a","$1":2}"#).at("a.b; c", 0)],
        r#"DELETE FROM "a.b; c" WHERE "or""der" >= 1000"#,
    )
}

fn a_field_that_differs_from_its_column_by_case_is_unknown() -> Case {
    Case::new(r#"CREATE TABLE t ("Qty" integer, n integer)"#, "")
        .records([
            v(r#"{"Qty":1,"n":1}"#),
            v(r#"{"qty":2,"n":2}"#),
            v(r#"{"QTY":3}"#),
            v(r#"{"Qty":4,"N":4}"#),
        ])
        .rows(r#"SELECT "Qty", n FROM t"#, ["1|1"])
        .bad(
            [(1, "qty"), (2, "QTY"), (3, "N")]
                .map(|(offset, name)| ("t", 0, offset, "unknown_field", Some(name))),
        )
}
