//! A record that a mapping could read in two ways is bad until an option decides.

use super::case::{Case, kv, v};

cases!(
    null_that_hides_a_later_path_needs_a_decision,
    optional_decides_what_an_update_does_to_collected_fields,
    own_soft_delete_value_is_written_unless_it_is_excluded,
    guess_follows_the_field_of_a_renamed_column,
    own_deletion_time_is_written_unless_it_is_a_zero_time,
);

fn null_that_hides_a_later_path_needs_a_decision() -> Case {
    let mapping =
        |options: &str| format!("{{ columns.mail = {{ from = ['value.email', 'value.mail']{options} }} }}");
    Case::variants(
        "CREATE TABLE {t} (id integer, mail varchar(9))",
        &[
            ("unsaid", &mapping("")),
            ("later", &mapping(", coalesce = true")),
            ("earlier", &mapping(", coalesce = false")),
        ],
        &[
            v(r#"{"id":1,"email":null,"mail":"a@b"}"#),
            v(r#"{"id":2,"email":null,"mail":null}"#),
            v(r#"{"id":3,"email":"c@d","mail":null}"#),
        ],
    )
    .bad([("unsaid", 0, 0, "ambiguous", Some("mail"))])
    .advice(["coalesce = true", "coalesce = false"])
    .rows("SELECT id, mail FROM unsaid ORDER BY id", ["2|null", "3|c@d"])
    .rows("SELECT mail FROM later ORDER BY id", ["a@b", "null", "c@d"])
    .rows("SELECT mail FROM earlier ORDER BY id", ["null", "null", "c@d"])
}

fn optional_decides_what_an_update_does_to_collected_fields() -> Case {
    let mapping = |optional: bool| {
        format!(
            "{{ mode = 'upsert', delete = 'none', unknown_fields = 'column:rest', columns.rest.optional = {optional} }}"
        )
    };
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, n integer, rest json)",
        &[("cleared", &mapping(true)), ("kept", &mapping(false))],
        &[kv("1", r#"{"n":1,"a":1}"#), kv("1", r#"{"n":2}"#)],
    )
    .rows("SELECT n, count(rest) FROM cleared GROUP BY n", ["2|0"])
    .rows("SELECT n, count(rest) FROM kept GROUP BY n", ["2|1"])
}

fn own_soft_delete_value_is_written_unless_it_is_excluded() -> Case {
    let mapping = |options: &str| {
        format!("{{ mode = 'upsert', delete = 'soft:gone', unknown_fields = 'ignore'{options} }}")
    };
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, gone boolean); INSERT INTO {t} VALUES (1, false)",
        &[
            ("unsaid", &mapping("")),
            ("excluded", &mapping(", exclude = ['gone']")),
            ("tested", &mapping(", delete_when.'value.gone' = true")),
        ],
        &[
            kv("1", r#"{"gone":true}"#),
            kv("2", r#"{"gone":false}"#),
            kv("3", r#"{"gone":0}"#),
            kv("4", r#"{"gone":null}"#),
        ],
    )
    .rows("SELECT id FROM unsaid WHERE NOT gone ORDER BY id", ["2", "3", "4"])
    .rows("SELECT id FROM unsaid WHERE gone", ["1"])
    .rows("SELECT count(*) FROM excluded WHERE NOT gone", ["4"])
    .rows("SELECT id FROM tested WHERE gone", ["1"])
}

fn own_deletion_time_is_written_unless_it_is_a_zero_time() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, gone_at timestamptz, doc json)",
        &[("t", "{ mode = 'upsert', delete = 'soft:gone_at', names = 'snake-case', columns.doc = 'value' }")],
        &[kv("1", r#"{"goneAt":"2026-01-02T03:04:05Z"}"#), kv("2", r#"{"goneAt":"0001-01-01T00:00:00Z"}"#)],
    )
    .rows("SELECT id FROM t WHERE gone_at < '2026-01-03'", ["1"])
    .rows("SELECT id FROM t WHERE gone_at IS NULL", ["2"])
}

fn guess_follows_the_field_of_a_renamed_column() -> Case {
    let variants = [
        ("renamed", "{ guessed_numbers = ['zip'], columns.postal = 'value.zip' }"),
        ("nested", "{ guessed_numbers = ['to_zip'], columns.postal = 'value.to.zip' }"),
        ("beside", "{ guessed_numbers = ['code'], columns.postal = 'value.code' }"),
    ];
    Case::variants("CREATE TABLE {t} (postal integer, code varchar(9))", &variants, &[])
        .records([r#"{"zip":"02134"}"#, r#"{"zip":"12345"}"#].map(|value| v(value).at("renamed", 0)))
        .records([v(r#"{"to":{"zip":"02134"}}"#).at("nested", 0), v(r#"{"code":"02134"}"#).at("beside", 0)])
        .bad(["renamed", "nested"].map(|topic| (topic, 0, 0, "ambiguous", Some("postal"))))
        .rows("SELECT postal FROM renamed", ["12345"])
        .rows("SELECT postal, code FROM beside", ["2134|02134"])
}
