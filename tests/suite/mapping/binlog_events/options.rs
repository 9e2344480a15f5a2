//! Errors name the options for MySQL's notations, and these options refuse what they cannot read.

use crate::harness::Folder;

const PRINT: &str = "oncesink test --records records.jsonl --print";
const COMPARE: &str = "oncesink test --records records.jsonl --rows rows.jsonl";

fn folder_with(kind: &str, column_type: &str, options: &str, value: &str) -> Folder {
    let column =
        if options.is_empty() { String::new() } else { format!("table.columns.c = {{ {options} }}") };
    let configuration = format!(
        "kafka.brokers = 'localhost:9092'\n[sinks.shop]\ntopics = ['t']\n\
         target = {{ kind = '{kind}', url = '{kind}://localhost/shop' }}\n{column}"
    );

    let folder = Folder::new();
    folder.write("oncesink.toml", configuration);
    folder.write("oncesink.sql", format!("CREATE TABLE t (c {column_type});"));
    folder.write("records.jsonl", format!(r#"{{"c":{value}}}"#));
    folder.write("rows.jsonl", r#"{"table":"t","insert":{}}"#);
    folder
}

#[tokio::test]
async fn errors_name_the_option_and_advise_no_other_type() {
    for (kind, column_type, options, value, expected) in [
        ("mysql", "binary(16)", "as = 'base64'", r#""AQ==""#, "pad_to = 16"),
        ("mysql", "enum('a','b')", "", r#""2""#, r#"as = "enum" and labels"#),
        ("mysql", "set('a','b')", "", r#""2""#, r#"as = "set" and labels"#),
        ("mysql", "bit(8)", "", r#""160""#, r#"as = "number""#),
        ("postgres", "bit(8)", "", r#""101""#, r#"as = "number""#),
        ("postgres", "bit(8)", "", "256", "out of range"),
        ("postgres", "timestamp", "", r#""0000-00-00 00:00:00""#, r#"non_finite = "null""#),
        ("postgres", "bytea", "", r#""ÿØ""#, r#""latin1""#),
        ("postgres", "bytea", "as = 'latin1'", r#""€""#, "not valid latin1"),
        ("postgres", "text", "as = 'enum', labels = ['a']", "2", "without a label"),
        ("postgres", "text", "as = 'set', labels = ['a']", "3", "without a label"),
        ("postgres", "text", "as = 'set'", r#""3""#, "set labels"),
    ] {
        let error = folder_with(kind, column_type, options, value).assert_output(COMPARE, 1, expected).await;
        assert!(!error.contains("ALTER TABLE"), "{error}");
    }
}

#[tokio::test]
async fn test_prints_the_converted_values() {
    for (kind, column_type, options, value, printed) in [
        ("postgres", "boolean", "", "1", "true"),
        ("postgres", "boolean", "", r#""0""#, "false"),
        ("mysql", "tinyint(1)", "", "1", "1"),
        ("mysql", "set('a')", "", r#"[""]"#, r#"[""]"#),
        ("mysql", "enum('5','2','1')", "as = 'enum', labels = ['5', '2', '1']", r#""1""#, r#""5""#),
        ("postgres", "text", "as = 'enum', labels = ['a']", "0", r#""""#),
        ("postgres", "jsonb", "as = 'set', labels = ['a', 'b', 'c']", "5", r#"["a","c"]"#),
        ("postgres", "bytea", "pad_to = 1, as = 'hex'", r#""0102""#, r#""\\x0102""#),
        ("postgres", "bytea", "from = 'value', pad_to = 8", "1", r#""\\x7b2263223a317d00""#),
    ] {
        let expected = format!(r#"{{"c":{printed}}}"#);
        folder_with(kind, column_type, options, value).assert_output(PRINT, 0, &expected).await;
    }
}

#[tokio::test]
async fn options_that_cannot_apply_are_refused() {
    for (column_type, options, expected) in [
        ("text", "pad_to = 2", "pad_to needs a binary column"),
        ("bytea", "pad_to = 256", "from 0 to 255"),
        ("bytea", "pad_to = 2, as = 'json'", "with pad_to, as can only be"),
        ("text", "as = 'latin1'", "cannot be used for column"),
        ("integer", "as = 'set'", "cannot be used for column"),
        ("text", "as = 'enum'", "needs the labels"),
        ("text", "labels = ['a']", "labels needs as"),
    ] {
        folder_with("postgres", column_type, options, "1").assert_output(PRINT, 2, expected).await;
    }
}
