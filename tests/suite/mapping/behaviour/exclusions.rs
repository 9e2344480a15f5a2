//! A field that `exclude` names is not stored, not even as a part of a larger value.

use super::case::{Case, v};

cases!(
    excluded_field_is_cut_out_of_the_whole_value,
    every_spelling_of_a_nested_field_cuts_it_out,
    excluded_field_is_not_collected,
    paths_and_parameters_still_read_an_excluded_field,
    exclude_governs_only_its_own_mapping,
    keep_lets_one_column_store_the_field,
);

/// Returns a query for a JSON column. MySQL 8 adds spaces to a document.
fn document(column: &str, table: &str) -> String {
    format!("SELECT replace(cast({column} AS char(99)), ' ', '') FROM {table}")
}

fn excluded_field_is_cut_out_of_the_whole_value() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, doc json)",
        &[
            ("bare", "{ exclude = ['card'], columns.doc = 'value' }"),
            ("rooted", "{ exclude = ['value.card'], columns.doc = 'value' }"),
        ],
        &[v(r#"{"id":1,"card":"4111"}"#)],
    )
    .rows(&document("doc", "bare"), [r#"{"id":1}"#])
    .rows(&document("doc", "rooted"), [r#"{"id":1}"#])
}

fn every_spelling_of_a_nested_field_cuts_it_out() -> Case {
    let variants = [
        ("dotted", "{ exclude = ['card.number'] }"),
        ("rooted", "{ exclude = ['value.card.number'] }"),
        ("joined", "{ exclude = ['card_number'], flatten = '_' }"),
    ];
    let records =
        [v(r#"{"id":1,"card":{"kind":"a","number":"4111"}}"#), v(r#"{"id":2,"card":[{"number":"4111"}]}"#)];

    let case = Case::variants("CREATE TABLE {t} (id integer, card json)", &variants, &records);
    variants.iter().fold(case, |case, (table, _)| {
        case.rows(&(document("card", table) + " ORDER BY id"), [r#"{"kind":"a"}"#, "[{}]"])
    })
}

fn excluded_field_is_not_collected() -> Case {
    Case::new("CREATE TABLE nested (id integer, rest json); CREATE TABLE beside (n integer, rest json)", "")
        .tables(
            r#""nested":{"exclude":["card.number"],"unknown_fields":"column:rest"},
               "beside":{"exclude":["card"],"rows":"value.lines","unknown_fields":"column:rest"}"#,
        )
        .records([
            v(r#"{"id":1,"card":{"kind":"a","number":"4111"}}"#).at("nested", 0),
            v(r#"{"card":"4111","till":3,"lines":[{"n":1,"card":"4111"}]}"#).at("beside", 0),
        ])
        .rows(&document("rest", "nested"), [r#"{"card":{"kind":"a"}}"#])
        .rows(&document("rest", "beside"), [r#"{"value.till":3}"#])
}

fn paths_and_parameters_still_read_an_excluded_field() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, kind varchar(9))",
        &[
            ("by_path", "{ exclude = ['card'], columns.kind = 'value.card.kind' }"),
            ("by_sql", "{ exclude = ['id', 'card'], sql = 'INSERT INTO {t} (id) VALUES (:id)' }"),
        ],
        &[v(r#"{"id":1,"card":{"kind":"a","number":"4111"}}"#)],
    )
    .rows("SELECT id, kind FROM by_path", ["1|a"])
    .rows("SELECT id FROM by_sql", ["1"])
}

fn exclude_governs_only_its_own_mapping() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer); CREATE TABLE vault (id integer, card varchar(9)); CREATE TABLE other (id integer, rest json)",
        &[("t", "{ exclude = ['card'] }, { table = 'vault' }, { table = 'other', unknown_fields = 'column:rest' }")],
        &[v(r#"{"id":1,"card":"4111"}"#)],
    )
    .rows("SELECT card FROM vault", ["4111"])
    .rows("SELECT id FROM other WHERE rest IS NULL", ["1"])
}

fn keep_lets_one_column_store_the_field() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, made integer DEFAULT 7, doc json)",
        &[
            ("kept", "{ exclude = ['made'], columns.doc = { from = 'value', keep = ['made'] } }"),
            ("cut", "{ exclude = ['row.made'], columns.doc = 'value' }"),
        ],
        &[v(r#"{"id":1,"made":3}"#)],
    )
    .rows(&document("doc", "kept WHERE made = 7"), [r#"{"id":1,"made":3}"#])
    .rows(&document("doc", "cut WHERE made = 7"), [r#"{"id":1}"#])
}
