//! A number keeps its value in a double, and its type in a statement.

use super::case::{Case, v};

cases!(
    whole_number_that_a_double_changes_needs_round,
    csv_number_in_a_computation_needs_a_type but postgres "it gives every parameter a type",
    field_of_a_text_parameter_can_also_fill_a_number_column but postgres "it gives every parameter a type",
);

fn whole_number_that_a_double_changes_needs_round() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, x double precision)",
        &[("unsaid", "{}"), ("advised", "{ columns.x.round = true }")],
        &[
            v(r#"{"id":1,"x":9007199254740992}"#),
            v(r#"{"id":2,"x":9007199254740993}"#),
            v(r#"{"id":3,"x":1.2345678901234567e30}"#),
            v(r#"{"id":4,"x":0.1}"#),
        ],
    )
    .bad([("unsaid", 0, 1, "ambiguous", Some("x"))])
    .advice(["round = true in columns.x"])
    .rows("SELECT id FROM unsaid ORDER BY id", ["1", "3", "4"])
    .rows("SELECT count(*) FROM advised", ["4"])
}

fn csv_number_in_a_computation_needs_a_type() -> Case {
    let mapping = |options: &str| format!("{{ format = 'csv', fields = ['id', 'n'], {options} }}");
    let highest = "sql = 'UPDATE {t} SET n = CASE WHEN :n > 5 THEN 1 ELSE 0 END WHERE id = :id', columns.id.as = 'number'";

    Case::variants(
        "CREATE TABLE {t} (id integer, n integer); INSERT INTO {t} VALUES (1, 7)",
        &[
            ("unsaid", &mapping(highest)),
            ("advised", &mapping(&format!("{highest}, columns.n.as = 'number'"))),
            ("assigned", &mapping("sql = 'UPDATE {t} SET n = :n WHERE id = :id', columns.id.as = 'number'")),
            ("listed", &mapping("sql = 'INSERT INTO {t} VALUES (:id, :n)'")),
        ],
        &[v("1,03")],
    )
    .bad([("unsaid", 0, 0, "ambiguous", Some("n"))])
    .advice([r#"set columns.n = { as = "number" }"#, r#"as = "text""#])
    .rows("SELECT n FROM advised", ["0"])
    .rows("SELECT n FROM assigned", ["3"])
    .rows("SELECT n FROM listed ORDER BY n", ["3", "7"])
}

fn field_of_a_text_parameter_can_also_fill_a_number_column() -> Case {
    Case::variants(
        "CREATE TABLE t (shop integer, label varchar(9))",
        &[("t", "{ format = 'csv', fields = ['shop'], columns.label.sql = 'lower(:shop)', columns.shop.as = 'text' }")],
        &[v("01"), v("\"\"")],
    )
    .rows("SELECT shop, label FROM t ORDER BY label", ["null|", "1|01"])
}
