//! Tests the import of `ExtractTopic`.

use super::imported;

const CONFLUENT_SINK: &str = "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\n";

/// Imports a connector whose transform `e` is Confluent's (`C`) or Aiven's (`A`).
fn with_transform(more: &str) -> Result<(String, String), String> {
    let more = more
        .replace("e.type=C$", "e.type=io.confluent.connect.transforms.ExtractTopic$")
        .replace("e.type=A$", "e.type=io.aiven.kafka.connect.transforms.ExtractTopic$")
        .replace("\ne.", "\ntransforms.e.");
    imported(&format!("{CONFLUENT_SINK}transforms=e\n{more}"))
}

#[test]
fn the_field_becomes_a_placeholder() {
    for (more, table) in [
        ("table.name.format=ev_${topic}\ne.type=C$Value\ne.field=type", "ev_${value.type}"),
        ("table.name.format=ev_${topic}\ne.type=C$Value\ne.field=a.b", r#"ev_${value."a.b"}"#),
        ("table.name.format=ev_${topic}\ne.type=A$Value\ne.field.name=a.b", "ev_${value.\"a.b\"}"),
        ("table.name.format=s.${topic}\ne.type=C$Key", "s.${key}"),
        ("table.name.format=s.${topic}\ne.type=A$Key\ne.field.name=kind", "s.${key.kind}"),
        ("table.name.format=${topic}.orders\ne.type=C$Header\ne.field=tenant", "${header.tenant}.orders"),
        ("table.name.format=fixed\ne.type=C$Value\ne.field=type", "fixed"),
        ("\ne.type=C$Value\ne.field=$[\"a\"].b['c']\ne.field.format=JSON_PATH", "public.${value.a.b.c}"),
        ("quote.sql.identifiers=never\ne.type=C$Value\ne.field=type", "public.${value.type|lower}"),
        ("connection.url=jdbc:postgresql://db/shop?currentSchema=app\ne.type=C$Key", "app.${key}"),
        ("connection.url=jdbc:mysql://db/shop\ne.type=C$Key", "shop.${key}"),
        ("connection.url=jdbc:sqlite:shop.db\ne.type=C$Key", "main.${key}"),
        (
            "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector\ntransforms=u,e\ntransforms.u.type=@Unwrap\n\
             transforms.u.add.fields=table\ne.type=C$Value\ne.field=__table",
            "public.${value.source.table|underscores|lower}",
        ),
        (
            "transforms=r,e\ntransforms.r.type=@ReplaceField$Value\ntransforms.r.renames=kind:type\n\
             e.type=C$Value\ne.field=type",
            "public.${value.kind}",
        ),
    ] {
        let (text, _) = with_transform(more).unwrap_or_else(|refusal| panic!("{more}: {refusal}"));
        let file: toml::Table = text.parse().unwrap();
        assert_eq!(file["sinks"]["orders_sink"]["table"]["table"].as_str(), Some(table), "{more}");
    }
}

#[test]
fn the_report_explains_an_added_schema_and_dots() {
    let (_, report) = with_transform("\ne.type=C$Value\ne.field=type").unwrap();
    assert!(
        report.contains("the schema public was added") && report.contains("selects no schema"),
        "{report}"
    );
}

#[test]
fn what_would_give_other_tables_is_refused() {
    const TYPE: &str = "\ne.type=C$Value\ne.field=type\n";
    for (more, expected) in [
        ("e.skip.missing.or.null=true", "skip.missing.or.null = true is not supported"),
        ("e.field=$..type\ne.field.format=JSON_PATH", "cannot be part of a placeholder"),
        ("e.field=$.a[0]\ne.field.format=JSON_PATH", "must only name nested fields"),
        ("pk.mode=kafka", "only the original topic name"),
        (
            "transforms=e,r\ntransforms.r.type=@RegexRouter\ntransforms.r.regex=(.*)\ntransforms.r.replacement=a$1",
            "cannot be renamed again",
        ),
        (
            "transforms=e,i\ntransforms.i.type=@InsertField$Value\ntransforms.i.topic.field=t",
            "only the original topic name",
        ),
        (
            "transforms=i,e\ntransforms.i.type=@InsertField$Value\ntransforms.i.static.field=type\n\
             transforms.i.static.value=a",
            "no earlier transform has computed",
        ),
        ("insert.mode=upsert\npk.mode=record_key\npk.fields=id\ndelete.enabled=true", "a delete may lack"),
    ] {
        let refusal = with_transform(&format!("{TYPE}{more}")).unwrap_err();
        assert!(refusal.contains(expected), "{more}: {refusal}");
    }
}
