//! A field that `exclude` names is not stored, not even as a part of a larger value.

use super::case::{Case, v};

cases!(
    excluded_field_is_cut_out_of_the_whole_value,
    every_spelling_of_a_nested_field_cuts_it_out,
    excluded_field_is_not_collected,
    paths_and_parameters_still_read_an_excluded_field,
    exclude_governs_only_its_own_mapping,
    keep_lets_one_column_store_the_field,
    excluded_field_is_cut_out_of_the_old_values,
    entry_for_a_row_and_a_stored_outer_field_needs_a_decision,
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
               "beside":{"exclude":["row.card","value.card"],"rows":"value.lines","unknown_fields":"column:rest"}"#,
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

fn excluded_field_is_cut_out_of_the_old_values() -> Case {
    const EVENT: &str = "'value.database', 'value.table', 'value.type', 'value.ts'";
    let mapping = |options: &str, entry: &str| format!("{{ {options}, exclude = ['{entry}', {EVENT}] }}");
    let variants = [
        ("whole", mapping("rows = 'value.data', columns.doc = 'value'", "ssn")),
        ("own", mapping("rows = 'value.data', columns.doc = 'value.old'", "row.ssn")),
        ("collected", mapping("rows = 'value.data', unknown_fields = 'column:doc'", "ssn")),
        ("history", mapping("columns.doc = 'value'", "value.data.ssn")),
        ("rooted", mapping("columns.doc = 'value'", "row.data.ssn")),
        ("flattened", mapping("flatten = '_', columns.doc = 'value'", "data_ssn")),
    ];
    let event = |data: &str, old: &str| {
        v(&format!(r#"{{"database":"a","table":"b","type":"update","ts":1,"data":{data},"old":{old}}}"#))
    };

    let case = Case::variants(
        "CREATE TABLE {t} (n integer, doc json)",
        &variants.each_ref().map(|(name, mapping)| (*name, mapping.as_str())),
        &[
            event(r#"{"n":2,"ssn":"x"}"#, r#"{"n":1,"ssn":"y"}"#),
            event(r#"[{"n":2}]"#, r#"[{"n":1,"ssn":"y"}]"#),
        ],
    );
    variants.iter().fold(case, |case, (table, _)| {
        let texts = format!("({}) AS texts", document("doc", table).replace(" FROM ", " AS doc FROM "));
        case.rows(
            &format!("SELECT count(*) FROM {texts} WHERE doc LIKE '%\"n\":1%' AND doc NOT LIKE '%ssn%'"),
            ["2"],
        )
    })
}

fn entry_for_a_row_and_a_stored_outer_field_needs_a_decision() -> Case {
    let mapping = |options: &str| format!("{{ rows = 'value.lines', exclude = ['id'], {options} }}");
    let variants = [
        ("whole", mapping("columns.doc = 'value'")),
        ("collected", mapping("unknown_fields = 'column:doc'")),
        ("kept", mapping("columns.doc = { from = 'value', keep = ['id'] }")),
        ("unstored", mapping("columns.doc = 'row'")),
    ];

    Case::variants(
        "CREATE TABLE {t} (n integer, doc json)",
        &variants.each_ref().map(|(name, mapping)| (*name, mapping.as_str())),
        &[
            r#"{"id":1,"lines":[{"n":1},{"n":1,"id":2}]}"#,
            r#"{"id":1,"lines":[{"n":2}]}"#,
            r#"{"lines":[{"n":3,"id":2}]}"#,
        ]
        .map(v),
    )
    .bad(["whole", "collected"].map(|topic| (topic, 0, 0, "ambiguous", None)))
    .advice([r#"For both, set exclude = ["row.id", "value.id"]"#])
    .rows("SELECT n FROM whole ORDER BY n", ["2", "3"])
    .rows("SELECT count(*) FROM kept", ["4"])
}
