//! A name that only resembles another one decides nothing.

use super::case::{Case, kv, v};

cases!(
    null_object_does_not_clear_a_column_whose_path_avoids_it,
    nested_field_with_the_name_of_a_path_needs_a_decision,
    two_fields_with_the_name_of_a_key_column_must_agree,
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

fn two_fields_with_the_name_of_a_key_column_must_agree() -> Case {
    let mapping = |options: &str| {
        format!(
            "{{ mode = 'upsert', key_from = 'value', delete = 'none', flatten = '_', \
             unknown_fields = 'column:extra', columns.extra.optional = true{options} }}"
        )
    };
    Case::variants(
        "CREATE TABLE {t} (user_id integer PRIMARY KEY, extra json)",
        &[
            ("unsaid", &mapping("")),
            ("flat", &mapping(", columns.user_id = 'value.user_id'")),
            ("nested", &mapping(", columns.user_id = 'value.user.id'")),
        ],
        &[v(r#"{"user_id":1,"user":{"id":"1"}}"#), v(r#"{"user_id":2,"user":{"id":3}}"#)],
    )
    .bad([("unsaid", 0, 1, "ambiguous", Some("user_id"))])
    .advice(["flatten gives its name to value.user.id"])
    .rows("SELECT user_id FROM unsaid", ["1"])
    .rows("SELECT user_id FROM flat ORDER BY user_id", ["1", "2"])
    .rows("SELECT user_id FROM nested ORDER BY user_id", ["1", "3"])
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
    .bad([("unsaid", 0, 1, "changed_header", None)])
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
    .bad([("t", 0, 0, "changed_header", None), ("t", 0, 2, "ambiguous", None)])
    .rows("SELECT name FROM t ORDER BY name", ["Eva", "Ida", "Oda", "Ute"])
}
