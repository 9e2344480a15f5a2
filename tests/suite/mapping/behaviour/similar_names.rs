//! A name that only resembles another one decides nothing.

use super::case::{Case, kv, v};

cases!(
    null_object_does_not_clear_a_column_whose_path_avoids_it,
    nested_field_with_the_name_of_a_path_needs_a_decision,
    csv_line_with_half_of_the_names_needs_a_decision,
    single_name_counts_only_where_a_header_would_be,
);

fn null_object_does_not_clear_a_column_whose_path_avoids_it() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, user_agent varchar(9), user_name varchar(9));
         INSERT INTO t VALUES (1, 'curl', 'Oda')",
        &[(
            "t",
            "{ mode = 'upsert', delete = 'none', flatten = '_', columns.user_agent = 'value.user_agent' }",
        )],
        &[kv("1", r#"{"user":null}"#)],
    )
    .rows("SELECT user_agent, user_name FROM t", ["curl|null"])
}

fn nested_field_with_the_name_of_a_path_needs_a_decision() -> Case {
    let mapping = |options: &str| format!("{{ flatten = '_', {options} }}");
    Case::variants(
        "CREATE TABLE {t} (agent varchar(9), other varchar(9))",
        &[
            ("unsaid", &mapping("columns.agent = 'value.user_agent'")),
            ("nested", &mapping("columns.agent = 'value.user.agent'")),
            ("apart", &mapping("columns.agent = 'value.user_agent', columns.other = 'value.user.agent'")),
        ],
        &[v(r#"{"user":{"agent":"Oda"}}"#)],
    )
    .bad([("unsaid", 0, 0, "ambiguous", Some("agent"))])
    .advice(["the nested field value.user.agent"])
    .rows("SELECT agent, other FROM nested", ["Oda|null"])
    .rows("SELECT agent, other FROM apart", ["null|Oda"])
}

fn csv_line_with_half_of_the_names_needs_a_decision() -> Case {
    let mapping = |options: &str| format!("{{ format = 'csv', fields = ['name', 'city', 'land']{options} }}");
    Case::variants(
        "CREATE TABLE {t} (name varchar(9), city varchar(9), land varchar(9))",
        &[
            ("unsaid", &mapping(", header = 'skip'")),
            ("headless", &mapping(", header = 'none'")),
            ("skipped", &format!("{{ mode = 'skip', when.'value.name' = 'town' }}, {}", mapping(""))),
        ],
        &[v("Oda,City,DE"), v("town,Name,land")],
    )
    .bad([("unsaid", 0, 1, "ambiguous", None)])
    .advice([r#"header = "none""#, r#"mode = "skip""#])
    .rows("SELECT name FROM unsaid", ["Oda"])
    .rows("SELECT count(*) FROM headless", ["2"])
    .rows("SELECT name FROM skipped", ["Oda"])
}

fn single_name_counts_only_where_a_header_would_be() -> Case {
    Case::variants(
        "CREATE TABLE t (name varchar(9), city varchar(9))",
        &[("t", "{ format = 'csv', fields = ['name', 'city'], header = 'skip' }")],
        &[
            v("town,name"),
            v("Oda,City"),
            v("town,name\nUlm,Oda"),
            v("name,city\nEva,City"),
            v("Ida,Ulm\nUte,City"),
        ],
    )
    .bad([("t", 0, 0, "ambiguous", None), ("t", 0, 2, "ambiguous", None)])
    .rows("SELECT name FROM t ORDER BY name", ["Eva", "Ida", "Oda", "Ute"])
}
