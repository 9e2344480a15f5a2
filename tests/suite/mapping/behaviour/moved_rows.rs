//! A row that leaves the filter of a copy is removed if the user says so, and never stays in silence.

use super::case::{BadAt, Case, Rec, kv};

cases!(
    flattened_events_outside_the_filter,
    whole_events_outside_the_filter,
    rows_move_between_routes,
    zero_time_is_inside_a_filter_for_absence only sqlite "the rule does not depend on the database",
    removal_never_inserts_a_marked_row,
    snapshot_removes_a_row_of_any_version,
    conditions_on_the_key_select_events only sqlite "the rule does not depend on the database",
    update_without_the_tested_value_removes_nothing only sqlite "the rule does not depend on the database",
    mapping_of_the_same_table_keeps_the_row only sqlite "the rule does not depend on the database",
);

const TABLE: &str = "CREATE TABLE {t} (id integer PRIMARY KEY, region varchar(40))";
const COPY: &str = "table = '{t}', format = 'debezium'";
const IN_EUROPE: &str = "table = '{t}', format = 'debezium', when.'value.region' = 'eu'";
const REMOVE: &str = "moved_rows = 'remove'";
const REST: &str = "{ mode = 'skip' }";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "ambiguous", None)
}

fn flattened(id: u8, region: &str, is_deleted: bool) -> Rec {
    kv(
        &format!(r#"{{"id":{id}}}"#),
        &format!(r#"{{"id":{id},"region":"{region}","__deleted":"{is_deleted}"}}"#),
    )
}

fn whole(op: &str, id: u8, region: &str) -> Rec {
    let part = if op == "d" { "before" } else { "after" };
    let value = format!(r#"{{"op":"{op}","{part}":{{"id":{id},"region":"{region}"}},"source":{{"lsn":1}}}}"#);
    kv(&format!(r#"{{"id":{id}}}"#), &value)
}

fn zero_time_is_inside_a_filter_for_absence() -> Case {
    let copy = format!("{COPY}, when.'value.region' = {{ exists = false }}");
    let zero = "0001-01-01T00:00:00Z";

    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {copy} }}, {REST}")),
            ("removing", &format!("{{ {copy}, {REMOVE} }}, {REST}")),
        ],
        &[flattened(1, zero, false), flattened(1, zero, false), flattened(2, "eu", false)],
    )
    .rows("SELECT id FROM undecided", ["1"])
    .rows("SELECT id FROM removing", ["1"])
}

/// Row 1 leaves the filter, and the delete of row 2 has a default. Row 3 has a blank delete before its key is
/// used outside the filter. Row 4 enters the filter, and the last key fits no row.
fn flattened_events_outside_the_filter() -> Case {
    let records = [
        flattened(1, "eu", false),
        flattened(2, "eu", false),
        flattened(3, "eu", false),
        flattened(4, "us", false),
        flattened(1, "us", false),
        flattened(2, "us", true),
        flattened(3, "", true),
        flattened(3, "us", false),
        flattened(4, "eu", false),
        kv(r#"{"id":"A-1"}"#, r#"{"id":"A-1","region":"us","__deleted":"false"}"#),
    ];
    let skip = "{ mode = 'skip', when.'value.region' = ['us', ''] }";

    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {IN_EUROPE} }}, {REST}")),
            ("skipping", &format!("{skip}, {{ {COPY} }}")),
            ("removing", &format!("{{ {IN_EUROPE}, {REMOVE} }}")),
            ("after_skip", &format!("{skip}, {{ {COPY}, {REMOVE} }}")),
            ("keeping", &format!("{{ {IN_EUROPE}, moved_rows = 'keep' }}, {REST}")),
            ("archive", &format!("{{ {IN_EUROPE}, delete = 'none' }}, {REST}")),
        ],
        &records,
    )
    .bad([bad_at("undecided", 4), bad_at("undecided", 5), bad_at("skipping", 4), bad_at("skipping", 5)])
    .advice(["decision moved_row: ", "one source row for each record key", "REPLICA IDENTITY FULL"])
    .rows("SELECT id FROM undecided JOIN skipping USING (id) ORDER BY id", ["1", "2", "4"])
    .rows("SELECT id FROM removing UNION ALL SELECT id FROM after_skip", ["4", "4"])
    .rows("SELECT id FROM keeping JOIN archive USING (id) ORDER BY id", ["1", "2", "3", "4"])
}

fn whole_events_outside_the_filter() -> Case {
    let records = [
        whole("r", 1, "eu"),
        whole("c", 2, "eu"),
        whole("c", 3, "eu"),
        whole("u", 1, "us"),
        whole("d", 2, "us"),
        whole("u", 3, "us"),
        whole("u", 3, "eu"),
    ];
    let skip = "{ mode = 'skip', when = { 'value.op' = ['c', 'r', 'u'], 'value.after.region' = 'us' } }";

    Case::variants(
        TABLE,
        &[
            ("removing", &format!("{{ {COPY}, when.'value.after.region' = 'eu', {REMOVE} }}, {REST}")),
            ("by_key", &format!("{{ {COPY}, when.'value.after.id' = [2, 3], {REMOVE} }}, {REST}")),
            ("undecided", &format!("{skip}, {{ {COPY} }}")),
            (
                "no_deletes",
                &format!("{{ mode = 'skip', when.'value.after.id'.exists = false }}, {{ {COPY} }}"),
            ),
            ("no_updates", &format!("{{ {COPY}, when.'value.op' = ['r', 'c'], {REMOVE} }}, {REST}")),
        ],
        &records,
    )
    .bad([bad_at("undecided", 3), bad_at("undecided", 5)])
    .rows("SELECT id FROM removing UNION ALL SELECT id FROM by_key", ["3", "3"])
    .rows("SELECT id FROM undecided ORDER BY id", ["1", "3"])
    .rows("SELECT count(*) FROM no_deletes, no_updates", ["9"])
}

fn rows_move_between_routes() -> Case {
    let routes = |option: &str| {
        let route = |region: &str| {
            format!(
                "{{ table = '{{t}}_{region}', format = 'debezium', when.'value.region' = '{region}', {option} }}"
            )
        };
        format!("{}, {}", route("eu"), route("us"))
    };

    Case::variants(
        &format!("{}; {}", TABLE.replace("{t}", "{t}_eu"), TABLE.replace("{t}", "{t}_us")),
        &[("removing", &routes(REMOVE)), ("undecided", &routes("mode = 'upsert'"))],
        &[
            flattened(1, "eu", false),
            flattened(2, "us", false),
            flattened(3, "eu", false),
            flattened(1, "us", false),
            flattened(2, "eu", false),
            flattened(3, "us", true),
        ],
    )
    .bad([3, 4, 5].map(|offset| bad_at("undecided", offset)))
    .rows("SELECT eu.id, us.id FROM removing_eu eu, removing_us us", ["2|1"])
    .rows("SELECT eu.id, us.id FROM undecided_eu eu, undecided_us us ORDER BY 1", ["1|2", "3|2"])
    .fillers(
        [kv(r#"{"id":{n}}"#, r#"{"id":{n},"region":"eu","__deleted":"false"}"#).at("undecided", 0)],
        "DELETE FROM undecided_eu WHERE id > 9",
    )
}

/// A soft delete with a version would otherwise insert its row, in order to keep that version.
fn removal_never_inserts_a_marked_row() -> Case {
    let mapping = format!(
        "{{ {COPY}, when.'value.after.region' = 'eu', {REMOVE}, delete = 'soft:gone', newer = 'lsn', \
         columns.lsn = 'value.source.lsn' }}"
    );
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, region varchar(8), lsn bigint, gone boolean)",
        &[("t", &mapping)],
        &[whole("c", 1, "eu"), whole("u", 1, "us"), whole("c", 2, "us"), whole("d", 3, "us")],
    )
    .rows("SELECT id, region FROM t WHERE gone", ["1|eu"])
    .rows("SELECT count(*) FROM t", ["1"])
}

fn snapshot_removes_a_row_of_any_version() -> Case {
    let mapping = format!(
        "{{ {COPY}, when.'value.after.region' = 'eu', {REMOVE}, newer = 'lsn', columns.lsn = 'value.source.lsn' }}"
    );
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, region varchar(8), lsn bigint);
         INSERT INTO t VALUES (1, 'eu', 9), (2, 'eu', 9)",
        &[("t", &mapping)],
        &[whole("r", 1, "us"), whole("u", 2, "us")],
    )
    .rows("SELECT id FROM t", ["2"])
}

/// The tenant 0 is not a blank. The last delete has its tenant only in the key.
fn conditions_on_the_key_select_events() -> Case {
    let event = |tenant: u8, id: u8, in_value: u8, is_deleted: bool| {
        let value = format!(r#"{{"tenant":{in_value},"id":{id},"__deleted":"{is_deleted}"}}"#);
        kv(&format!(r#"{{"tenant":{tenant},"id":{id}}}"#), &value)
    };
    let mapping = format!("{COPY}, when.'value.tenant' = 1, ignore_key_fields = ['tenant']");

    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {mapping} }}, {REST}")),
            ("removing", &format!("{{ {mapping}, {REMOVE} }}, {REST}")),
        ],
        &[
            event(1, 7, 1, false),
            event(1, 8, 1, false),
            event(2, 7, 2, false),
            event(0, 7, 0, true),
            event(1, 8, 0, true),
        ],
    )
    .rows("SELECT id FROM undecided UNION ALL SELECT id FROM removing", ["7", "7"])
}

fn update_without_the_tested_value_removes_nothing() -> Case {
    let placeholder = "__debezium_unavailable_value";
    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {IN_EUROPE} }}, {REST}")),
            ("removing", &format!("{{ {IN_EUROPE}, {REMOVE} }}, {REST}")),
            ("keeping", &format!("{{ {IN_EUROPE}, moved_rows = 'keep' }}, {REST}")),
            ("existing", &format!("{{ {COPY}, when.'value.region'.exists = true, {REMOVE} }}, {REST}")),
        ],
        &[
            flattened(1, "eu", false),
            kv(r#"{"id":1}"#, r#"{"id":1,"__deleted":"false"}"#),
            flattened(1, placeholder, false),
        ],
    )
    .bad([bad_at("undecided", 2), bad_at("removing", 2)])
    .advice(["decision untested_value: "])
    .rows("SELECT existing.region FROM undecided, removing, keeping, existing", ["eu"])
}

fn mapping_of_the_same_table_keeps_the_row() -> Case {
    let mappings = format!("{{ {IN_EUROPE}, {REMOVE} }}, {{ {COPY}, when.'value.region' = 'us', {REMOVE} }}");
    Case::variants(
        TABLE,
        &[("t", &mappings)],
        &[
            flattened(1, "eu", false),
            flattened(2, "us", false),
            flattened(1, "us", false),
            flattened(2, "asia", false),
        ],
    )
    .rows("SELECT id, region FROM t", ["1|us"])
}
