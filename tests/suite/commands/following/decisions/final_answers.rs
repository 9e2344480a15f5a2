//! One pasted answer ends its question, and keeps what the configuration already says.

use oncesink_test_support::postgres::Schema as Postgres;

use super::super::script::Session;
use super::offline::OfflineSession;
use super::{Performer, steps};
use crate::harness::{Mysql, Sqlite};

async fn perform<P: Performer>(text: &str) -> P {
    let mut performer = P::start().await;
    for step in steps(text) {
        performer.step(&step).await;
    }
    performer
}

/// Returns the last message of the steps.
async fn offline(text: &str) -> String {
    perform::<OfflineSession>(text).await.message().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pasted_exclude_keeps_a_secret_out() {
    let upsert = r#"mode = "upsert"; delete = "none""#;
    for (options, value) in [
        (r#"columns.n = "value.o.n""#, r#""o":{"n":1,"more":2}"#),
        (r#"columns.n = { constant = 1 }"#, r#""n":2"#),
        (r#"columns.id = "key""#, r#""n":1,"id":2"#),
    ] {
        offline(&format!(
            r#"
            table   id bigint PRIMARY KEY, n bigint, pin text
            mapping {upsert}; exclude = ["pin"]; {options}
            line    {{"key":1,"value":{{"pin":"secret",{value}}}}}
            provoke 0
            mapping <<exclude = \[.*?\]>>
            prints  {{"table":"t","upsert":{{"id":1,"n":1}}}}
            "#
        ))
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pasted_keep_has_its_earlier_entries() {
    offline(
        r#"
        table   a text, b text, doc jsonb
        mapping exclude = ["a", "b", "pin"]; columns.doc = { from = "value", keep = ["a"] }
        line    {"value":{"a":"1","b":"2","pin":"secret"}}
        provoke 2
        mapping columns.doc.<<keep = \[.*?\]>>
        prints  {"table":"t","insert":{"doc":{"a":"1","b":"2"}}}
        mapping columns.doc.keep = ["a"]; <<exclude = \[.*?\]>>
        prints  {"table":"t","insert":{"doc":{"a":"1"}}}
        "#,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pasted_ignore_key_fields_is_complete() {
    offline(
        r#"
        table   k bigint
        mapping columns.k = "key.k"; ignore_key_fields = ["z"]
        line    {"key":{"k":1,"a":1,"b":1,"c":1,"d":1,"e":1,"f":1,"g":1,"z":1},"value":{}}
        provoke 0
        says    <<"e" and 2 more>>
        mapping <<ignore_key_fields = \[.*?\]>>
        prints  {"table":"t","insert":{"k":1}}
        "#,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pasted_accept_in_copy_has_its_earlier_entries() {
    perform::<Session<Postgres>>(
        r#"
        table   id bigint PRIMARY KEY, name text
        sql     CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql
                AS $$ BEGIN NEW.name = NEW.name || TG_NAME; RETURN NEW; END $$;
                CREATE TRIGGER a BEFORE INSERT ON $T FOR EACH ROW EXECUTE FUNCTION mark();
                CREATE TRIGGER b BEFORE INSERT ON $T FOR EACH ROW EXECUTE FUNCTION mark()
        mapping format = "debezium"; accept_in_copy = ["a"]
        record  {"id":1} {"op":"c","after":{"id":1,"name":"-"},"source":{}}
        provoke 3 $RUN
        mapping <<accept_in_copy = \[.*?\]>>
        rows    name => -ab
        "#,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_line_covers_the_row_its_surroundings_and_future_fields() {
    offline(
        r#"
        table   city text
        mapping rows = "value.data"; columns.city = "row.customer.address.city"
        line    {"value":{"id":1,"data":{"customer":{"address":{"city":"Ulm","zip":"89073"}}}}}
        provoke 0
        mapping <<(exclude = \["row.customer", "value.\*"\])\. To drop only>>
        line    {"value":{"trace":1,"data":{"customer":{"name":"Ada","address":{"city":"Hof"}}}}}
        prints  {"table":"t","insert":{"city":"Ulm"}}; {"table":"t","insert":{"city":"Hof"}}
        "#,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lasting_entry_is_printed_for_every_mapping_that_needs_it() {
    let message = offline(
        r#"
        table   n bigint, pin text
        sink    table = [{ rows = "value.data", when."value.type" = "a" },
                { rows = "value.data", when."value.type" = "b", exclude = ["pin"] },
                { rows = "value.data", when."value.type" = "c" },
                { rows = "value.data", when."value.type" = "d", unknown_fields = "ignore" },
                { rows = "value.data", when."value.type" = "e", exclude = ["value.*"] }]
        line    {"value":{"id":1,"type":"a","data":{"n":1}}}
        provoke 0
        sink    table = [{ rows = "value.data", when."value.type" = "a",
                <<(exclude = \[[^\]]*\]) in table mappings 1 \S+, 3 >> },
                { rows = "value.data", when."value.type" = "b",
                <<(exclude = \[[^\]]*\]) in table mapping 2 >> }]
        line    {"value":{"trace":1,"type":"b","data":{"n":2,"pin":"secret"}}}
        prints  {"table":"t","insert":{"n":1}}; {"table":"t","insert":{"n":2}}
        "#,
    )
    .await;
    assert!(message.contains("in table mapping 2 (public.t). To drop only"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_printed_entry_takes_anything_from_a_column() {
    offline(
        r#"
        table   o_a bigint, b bigint
        mapping flatten = "_"; columns.b = "value.o.p.b"; when."value.o.kind" = "x"
        line    {"value":{"o":{"kind":"x","a":1,"p":{"b":2,"c":3}}}}
        provoke 0
        mapping <<exclude = \[.*?\]>>
        prints  {"table":"t","insert":{"o_a":1,"b":2}}
        "#,
    )
    .await;

    offline(
        r#"
        table   n bigint, cart jsonb
        mapping rows = "value.cart.items"; columns.cart = "value.cart"
        line    {"value":{"id":1,"cart":{"note":"x","items":[{"n":1}]}}}
        provoke 0
        mapping <<exclude = \[.*?\]>>
        prints  {"table":"t","insert":{"n":1,"cart":{"note":"x","items":[{"n":1}]}}}
        "#,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_printed_entry_hides_moved_rows_or_the_fields_of_other_rows() {
    for mappings in [r#"{ rows = "value.items" }"#, r#"{ rows = "value.a" }, { rows = "value.b" }"#] {
        let message = offline(&format!(
            r#"
            table   n bigint
            sink    table = [{mappings}]
            line    {{"value":{{"id":1,"a":{{"n":1}},"b":{{"n":2}}}}}}
            provoke 0
            "#
        ))
        .await;
        assert!(message.contains("\"id\"") && !message.contains("value.*"), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unset_message_gets_a_line_for_each_column() {
    offline(
        r#"
        table   id bigint PRIMARY KEY, city text, zip bigint, note text, n bigint
        file    o.proto syntax = "proto3"; message Order { int64 n = 1; Address address = 2; }
                message Address { string city = 1; string zip = 2; }
        sink    value_schema = { file = "o.proto", message = "Order" }
        mapping mode = "upsert"; delete = "none"; columns.city = "value.address.city"
        mapping columns.zip = { from = "value.address.zip", as = "number" }
        line    {"key":1,"value_hex":"0802"}
        provoke 0
        says    <<zip = \{ from = "value.address.zip", as = "number", optional = true \}>>
        mapping <<set (columns.*\})\. To keep>>
        prints  {"table":"t","upsert":{"id":1,"city":null,"zip":null,"n":2}}
        "#,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_time_is_written_under_every_unknown_fields() {
    for policy in ["error", "ignore", "add", "merge:rest"] {
        let rest =
            if policy == "merge:rest" { r#","rest":{"deleted_at":"2026-11-30T12:00:00Z"}"# } else { "" };
        offline(&format!(
            r#"
            table   id bigint PRIMARY KEY, deleted_at timestamptz, rest jsonb
            mapping mode = "upsert"; delete = "soft:deleted_at"; unknown_fields = "{policy}"
            line    {{"key":1,"value":{{"deleted_at":"2026-11-30T12:00:00Z"}}}}
            prints  {{"table":"t","upsert":{{"id":1,"deleted_at":"2026-11-30T12:00:00Z"{rest}}}}}
            "#
        ))
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_for_a_deletion_time_keeps_that_time() {
    for (field, steps) in [
        (r#""deletedAt":"1970-01-03T00:00:00Z""#, r#"mapping <<names = ".*?">>"#),
        (
            r#""deleted_at":172800"#,
            "says <<needs the option times>>\n            mapping times = \"epoch-s\"",
        ),
    ] {
        offline(&format!(
            r#"
            table   id bigint PRIMARY KEY, deleted_at timestamptz
            mapping mode = "upsert"; delete = "soft:deleted_at"
            line    {{"key":1,"value":{{{field}}}}}
            provoke 0
            {steps}
            prints  {{"table":"t","upsert":{{"id":1,"deleted_at":"1970-01-03T00:00:00Z"}}}}
            "#
        ))
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delete_mark_that_the_sink_writes_anyway_is_accepted() {
    for (column, own, written) in
        [("timestamptz", "null", "null"), ("boolean", "false", "false"), ("boolean", "null", "false")]
    {
        offline(&format!(
            r#"
            table   id bigint PRIMARY KEY, gone {column}
            mapping mode = "upsert"; delete = "soft:gone"
            line    {{"key":1,"value":{{"gone":{own}}}}}
            prints  {{"table":"t","upsert":{{"id":1,"gone":{written}}}}}
            "#
        ))
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_csv_value_in_arithmetic_is_a_number() {
    // A text would be added as a float, which changes the last digit.
    const STEPS: &str = r#"
        table   id bigint PRIMARY KEY, qty bigint
        sql     INSERT INTO $T VALUES (1, 9007199254740990)
        mapping format = "csv"; fields = ["delta", "factor"]; sql = "UPDATE $T SET qty = qty + :delta * :factor"
        record  - 2,1
        record  - -1, 3
        record  - +4,001
        rows    qty => 9007199254740993
    "#;
    perform::<Session<Mysql>>(STEPS).await;
    perform::<Session<Sqlite>>(STEPS).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn replica_mode_warns_that_it_turns_off_a_search_trigger() {
    perform::<Session<Postgres>>(
        r#"
        table   id bigint PRIMARY KEY, title text, words tsvector
        sql     CREATE TRIGGER search BEFORE INSERT OR UPDATE ON $T FOR EACH ROW
                EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.simple', title)
        mapping format = "debezium"
        record  {"id":1} {"op":"c","after":{"id":1,"title":"One"},"source":{}}
        run     oncesink check > report && ! grep 'replica = true' report
        sink    target.replica = true
        provoke 0 oncesink check
        sql     <<lack that column, run: (ALTER .*?;)>>
        record  {"id":1} {"op":"u","after":{"id":1,"title":"Two"},"source":{}}
        rows    words => 'two':1
        "#,
    )
    .await;
}

/// Writes one record, and replaces the database with one that has a single seeded row.
const RECREATE: &str = r#"
    record  1 {"n":1}
    run     $RUN
    sql     DELETE FROM kafka_offsets; DELETE FROM oncesink_topics; DELETE FROM $T; INSERT INTO $T VALUES (9, 9)
    provoke 3 $RUN
"#;

async fn recreated(options: &str) -> Session<Postgres> {
    let mut session = perform::<Session<Postgres>>("table id bigint PRIMARY KEY, n bigint").await;
    session.step(&format!("mapping {options}")).await;
    for step in steps(RECREATE) {
        session.step(&step).await;
    }
    assert!(!session.message.contains("mirror_offsets"), "{}", session.message);
    session
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recreated_database_with_plain_upserts_gets_one_command() {
    let mut session = recreated(r#"mode = "upsert"; delete = "tombstone""#).await;
    session.step(r#"run <<oncesink reset .* --to earliest --write-again --reason "...">>"#).await;
    session.step("rows id, n => 1|1; 9|9").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recreated_database_with_other_mappings_must_be_emptied_first() {
    for options in [r#"columns.id = "key""#, r#"mode = "upsert"; delete = "none"; columns.n.add = true"#] {
        let mut session = recreated(options).await;
        assert!(!session.message.contains("--write-again"), "{}", session.message);

        session.step("says <<empty the sink's tables first, and start it again>>").await;
        session.step("sql DELETE FROM $T").await;
        session.step("rows id, n => 1|1").await;
    }
}
