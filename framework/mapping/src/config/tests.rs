//! Tests the parsing of table mappings.

use oncesink_engine::internal::path::Path;

use super::*;
use crate::dialect::mode::Mode;
use crate::value::ValueInterpretation;

fn table(json: &str) -> Result<TableMappingSection, String> {
    serde_json::from_str(json).map_err(|error| error.to_string())
}

#[test]
fn keys_have_defaults() {
    let config = table("{}").unwrap();
    assert_eq!(
        (config.mode, config.unknown_fields, config.delete, config.by_name),
        (Mode::Insert, UnknownFields::Error, None, None)
    );
}

/// The reference lists these options in comments, because custom sinks do not have them.
#[test]
fn the_reference_lists_every_key_with_its_default() {
    let error = table(r#"{"tabel":""}"#).unwrap_err();
    let keys: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
    assert!(keys.contains(&"table") && keys.contains(&"sql"), "{error}");
    for key in keys {
        assert!(
            [format!(" {key} = "), format!("# {key}.")]
                .iter()
                .any(|written| crate::config::REFERENCE.contains(written)),
            "{key}"
        );
    }
}

#[test]
fn words_are_read() {
    let config = table(
        r#"{"table":"a.b","mode":"upsert","unknown_fields":"column:extra","columns":{"extra":{"optional":false}},"delete":"tombstone","zone":"UTC","key":["a","b"],"key_from":"value"}"#,
    )
    .unwrap();
    assert_eq!(config.mode, Mode::Upsert);
    assert_eq!(config.unknown_fields, UnknownFields::Column("extra".to_owned()));
    assert_eq!((config.delete, config.key_from), (Some(TombstoneAction::Tombstone), Some(KeyFrom::Value)));
}

#[test]
fn columns_come_from_paths_and_constants() {
    let config = table(
        r#"{"columns":{"a":"value.x.y","b":{"from":"value.at","as":"epoch-ms"},"c":{"constant":"eu"},"d":{"constant":7},"e":{"as":"json-text"}}}"#,
    )
    .unwrap();
    let of = |name: &str| config.columns[name].value.clone();
    assert_eq!(of("a").from, [FieldPath::Record(Path::parse("value.x.y").unwrap())]);
    assert_eq!(
        of("b").reading,
        ValueInterpretation::ALL.iter().find(|(name, _)| *name == "epoch-ms").map(|(_, r)| *r)
    );
    assert_eq!(of("c").constant.as_deref(), Some("\"eu\""));
    assert_eq!(of("d").constant.as_deref(), Some("7"));
    assert!(!of("e").has_source());
}

#[test]
fn mistakes_are_named() {
    for (json, expected) in [
        (r#"{"mode":"replace","rows":"value.lines"}"#, "needs the columns that the rows of one record share"),
        (r#"{"sql":"CALL p()","table":"t"}"#, "sql cannot be combined with"),
        (r#"{"mode":"insert","columns":{"a":{"add":true}}}"#, "add requires"),
        (r#"{"newer":"v","columns":{"a":{"add":true}}}"#, "add and newer cannot be used together"),
        (r#"{"when":{"value":{"type":"paid"}}}"#, "put the field path in quotes"),
        (r#"{"format":"debezium","when":{"value.after.a":5}}"#, r#"set moved_rows = "remove""#),
        (r#"{"format":"debezium","when":{"value.after.a":5},"moved_rows":"keep"}"#, "would miss deletes"),
        (r#"{"format":"debezium","when":{"value.before.a":5},"moved_rows":"remove"}"#, "would miss events"),
        (r#"{"format":"debezium","when":{"value.after.a":5},"mode":"update"}"#, "would miss events"),
        (r#"{"format":"debezium","delete":"none","moved_rows":"remove"}"#, "applies only to a copy"),
        (r#"{"format":"debezium","sql":"CALL p(:a)"}"#, "would also run for delete"),
        (r#"{"mode":"upsert","key":["id"]}"#, "needs the option delete, for tombstones"),
        (r#"{"key":["id"]}"#, "takes no key"),
        (r#"{"mode":"insert-ignore","key_from":"value"}"#, "key_from without key"),
        (r#"{"delete":"tombstone"}"#, "requires mode = \"upsert\" or \"update\";"),
        (
            r#"{"mode":"update","key":["id"],"delete":"none","accept_unique_indexes":["k"]}"#,
            "accept_unique_indexes requires mode = \"upsert\" or \"insert-ignore\";",
        ),
        (r#"{"format":"protobuf"}"#, "remove format"),
        (r#"{"format":"text"}"#, "needs a column for the text"),
        (r#"{"format":"csv"}"#, "needs the names of the values in a line"),
        (r#"{"format":"csv","fields":["a","a"]}"#, "twice"),
        (r#"{"format":"csv","fields":["a"],"null_in_text":false}"#, "without the option null"),
        (r#"{"mode":"upsert","delete":"row:gone"}"#, "requires mode = \"insert\""),
        (r#"{"rows":"value.lines","delete":"row:gone"}"#, "cannot be used with sql or rows"),
        (r#"{"format":"csv","fields":["a"],"delimiter":"\\t"}"#, "delimiter must be one character"),
        (r#"{"format":"csv","fields":["a"],"flatten":"_"}"#, "remove rows and flatten"),
        (r#"{"delimiter":";"}"#, "require format"),
        (r#"{"flatten":""}"#, "the separator that joins nested field names"),
        (r#"{"columns":{"a":"lower(value.a)"}}"#, "Expressions and scripts are not supported"),
        (r#"{"create":true,"sql":"CALL p()"}"#, "need a table"),
        (r#"{"create":true,"format":"csv","fields":["a"]}"#, "need a schema"),
        (r#"{"unknown_fields":"add","by_name":false}"#, "would leave them empty"),
        (r#"{"mode":"inset"}"#, "unknown variant `inset`"),
        (r#"{"delete":"soft:gone"}"#, "requires mode"),
        (r#"{"delete":"all"}"#, "unknown delete \"all\""),
        (r#"{"unknown_fields":"drop"}"#, "\"column:<json column>\""),
        (r#"{"unknown_fields":"column:"}"#, "\"column:<json column>\""),
        (r#"{"tabel":"orders"}"#, "unknown field `tabel`"),
        (r#"{"columns":{"a":"body.x"}}"#, "unknown path \"body.x\""),
        (r#"{"columns":{"a":{"as":"epoch"}}}"#, "unknown as = \"epoch\""),
        (r#"{"columns":{"a":{}}}"#, "a path such as"),
        (r#"{"columns":{"a":{"from":"key","constant":1}}}"#, "cannot be used together"),
        (r#"{"columns":{"a":{"form":"key"}}}"#, "unknown variant `form`"),
    ] {
        let message = table(json).unwrap_err();
        assert!(message.contains(expected), "{json}: {message}");
    }
}

#[test]
fn topics_have_their_own_section() {
    let config: ConfiguredTableMappings =
        serde_json::from_str(r#"{"table":{"table":"all"},"tables":{"a.b":{"delete":"none"}}}"#).unwrap();
    let of = |topic| config.sections(topic).remove(0);

    assert_eq!(of("a.b").1.table, None);
    assert_eq!(of("c").1.table.as_deref(), Some("all"));
    assert_eq!(of("a.b").0, r#"[sinks.<name>.tables."a.b"]"#);
}
