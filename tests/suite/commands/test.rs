//! `oncesink test` detects a wrong mapping without servers or secrets.

use oncesink_test_support::documents::Page;

use crate::harness::Folder;

const PAGE: &str = "docs/guides/testing-a-mapping.md";
const TEST: &str = "oncesink test --records records.jsonl --rows rows.jsonl";

/// Returns a configuration whose connection settings cannot be resolved on this machine.
pub(super) fn configuration(kind: &str, topics: &str, keys: &str) -> String {
    format!(
        "[kafka]\nbrokers = '${{env:NO_BROKERS}}'\nsasl.password = '${{file:/no/secret}}'\nssl.ca.location = '/no/ca.pem'\n[sinks.shop]\ntopics = {topics}\n\
         target = {{ kind = '{kind}', url = '${{env:NO_URL}}' }}\n{keys}"
    )
}

/// Writes the files that the page shows, with one replacement.
fn documented(file: &str, from: &str, to: &str) -> Folder {
    let (page, folder) = (Page::read(PAGE), Folder::new());
    folder.write("oncesink.toml", configuration("postgres", "['payments']", page.blocks("toml")[0]));
    folder.write("oncesink.sql", page.blocks("sql")[0]);
    folder.write("records.jsonl", page.blocks("json")[0]).write("rows.jsonl", page.blocks("json")[1]);

    assert!(folder.read(file).contains(from), "{from}");
    folder.write(file, folder.read(file).replacen(from, to, 1));
    folder
}

#[tokio::test]
async fn the_page_works_as_written() {
    let (page, folder) = (Page::read(PAGE), documented("rows.jsonl", "", ""));
    let expected = folder.read("rows.jsonl");
    for step in page.blocks("console")[0].split("$ ").skip(1) {
        let (command, output) = step.split_once('\n').unwrap();
        assert_eq!(folder.run(command).await, (0, output.to_owned()));
    }
    assert_eq!(folder.read("rows.jsonl"), expected);
}

#[tokio::test]
async fn different_values_fail_but_different_spellings_pass() {
    for (file, from, to, code, expected) in [
        ("rows.jsonl", "19.90", " 1.99e1", 0, "ok: 2 records"),
        (
            "rows.jsonl",
            "19.90",
            "19.900000000000000001",
            1,
            "records.jsonl:1 differs from rows.jsonl:1 in add.balance",
        ),
        ("rows.jsonl", "\"id\":7,", "", 1, "in upsert.id"),
        ("rows.jsonl", "\n", "\n[]\n", 1, "has results for 3 records, but --records has 2"),
        ("oncesink.toml", "epoch-s", "epoch-ms", 1, "in upsert.paid_at"),
        ("oncesink.toml", "value.paid", "value.payed", 1, "value.payed is in none of 2"),
        ("oncesink.sql", "12,2", "3,2", 1, "because   field \"balance\""),
    ] {
        documented(file, from, to).assert_output(TEST, code, expected).await;
    }
}

#[tokio::test]
async fn invalid_input_is_reported() {
    for (file, from, to, expected) in [
        ("oncesink.sql", "accounts", "acounts", "no CREATE TABLE declares \"accounts\" (declared: acounts)"),
        ("oncesink.sql", ");", ";", "oncesink.sql:1: a quote, a comment or a parenthesis is not closed"),
        (
            "oncesink.sql",
            ";",
            ";\nALTER TABLE accounts DROP paid_at;",
            "oncesink.sql:2: the effect of this statement on table",
        ),
        ("oncesink.sql", "PRIMARY KEY", "", "has no primary key"),
        ("oncesink.toml", "table =", "tabel =", "oncesink.toml:9"),
        ("oncesink.toml", "'payments'", "'a', 'b'", "--topic; it reads a, b"),
        ("records.jsonl", "\n", ",\n", "records.jsonl:1: invalid JSON"),
    ] {
        documented(file, from, to).assert_output(TEST, 2, expected).await;
    }

    documented("rows.jsonl", "", "")
        .assert_output(&format!("{TEST} --whole"), 2, "with --whole, each line must be")
        .await;
}

#[tokio::test]
async fn schema_dumps_are_parsed_with_the_types_of_each_database() {
    let postgres = "\\restrict a\nCREATE DOMAIN public.code AS character varying(2);\nCREATE FUNCTION f() RETURNS int AS $$ SELECT (1; $$;
        CREATE TABLE public.T (id integer NOT NULL, n bigint NOT NULL, key public.code, at timestamp(3) with time zone DEFAULT now() NOT NULL);
        ALTER TABLE public.t OWNER TO app; ALTER TABLE ONLY public.t ALTER COLUMN n SET DEFAULT nextval('s'::regclass);
        ALTER TABLE ONLY public.t ADD CONSTRAINT t_pkey PRIMARY KEY (id);";
    let mysql = "DROP TABLE IF EXISTS `t`; /*!40101 SET x = 1 */; CREATE TABLE `t` (`id` int(10) unsigned NOT NULL,
        `key` varchar(2) CHARACTER SET utf8mb4 COMMENT 'it\\'s NOT NULL', PRIMARY KEY (`id`), KEY `k` (`key`)) ENGINE=InnoDB;";
    let sqlite = "CREATE TABLE IF NOT EXISTS [t] (id INT4, n INT AS (1) NOT NULL, PRIMARY KEY (ID)); ALTER TABLE t ADD key VARCHAR(2)";
    let too_large = r#"{"bad":"out_of_range","column":"id"}"#;

    for (kind, sql, last) in [
        ("postgres", postgres, too_large),
        ("mysql", mysql, r#"{"table":"t","delete":{"id":3e9}}"#),
        ("sqlite", sqlite, too_large),
    ] {
        let folder = Folder::new();
        let keys = "table = { mode = 'upsert', delete = 'tombstone', columns.key = 'header.h' }";
        folder.write("oncesink.toml", configuration(kind, "['t']", keys)).write("oncesink.sql", sql);
        folder.write("records.jsonl", r#"{"key":1,"value":{},"headers":{"h":"ab"}} {"key":"1","value":"{}","headers":{"h":"abc"}} {"key":3000000000}"#);
        folder.write(
            "rows.jsonl",
            [r#"{"upsert":{"key":"ab","id":1},"table":"t"} {"bad":"too_long","column":"key"}"#, last]
                .concat(),
        );
        folder.assert_output(&format!("{TEST} --whole"), 0, "ok: 3 records").await;
    }
}

#[tokio::test]
async fn the_warnings_about_options_are_printed() {
    let folder = Folder::new();
    let column = "columns.at = { timestamp_converter = { target = 'timestamp', format = 'dd/MM/yyyy' } }";
    let mapping = format!("[sinks.shop.table]\ntable = 't'\n{column}");
    folder.write("oncesink.toml", configuration("postgres", "['t']", &mapping));
    folder.write("oncesink.sql", "CREATE TABLE t (at timestamp);");
    folder.write("records.jsonl", r#"{"at": "30/11/2026"}"#);

    let command = "oncesink test --records records.jsonl --print";
    folder.assert_output(command, 0, "warning: t: columns.at: timestamp_converter imitates").await;
}

#[tokio::test]
async fn timestamp_converter_is_refused_only_if_it_would_ignore_the_zone() {
    const BERLIN: &str = "zone = 'Europe/Berlin'";
    const LOCAL: (&str, &str) = (", format = 'dd.MM.yyyy HH:mm'", r#""30.11.2026 12:00""#);
    const OFFSET: (&str, &str) = (", format = 'dd.MM.yyyy HH:mmXXX'", r#""30.11.2026 12:00+01:00""#);
    const EPOCH: (&str, &str) = ("", "1796040000000");

    for (options, target, column, (format, value), is_refused) in [
        (BERLIN, "timestamp", "timestamp", LOCAL, true),
        (BERLIN, "unix", "bigint", LOCAL, true),
        (BERLIN, "date", "date", EPOCH, true),
        (BERLIN, "time", "time", OFFSET, true),
        (BERLIN, "timestamp", "timestamptz", OFFSET, false),
        (BERLIN, "timestamp", "timestamp", EPOCH, false),
        (BERLIN, "date", "date", LOCAL, false),
        ("zone = 'Etc/UTC'", "timestamp", "timestamp", LOCAL, false),
        ("zone = 'Europe/Berlin'\nconvert_like = 'confluent-jdbc'", "timestamp", "timestamp", LOCAL, false),
    ] {
        let transform = format!("columns.at.timestamp_converter = {{ target = '{target}'{format} }}");
        let mapping = format!("[sinks.shop.table]\ntable = 't'\n{options}\n{transform}");
        let folder = Folder::new();
        folder.write("oncesink.toml", configuration("postgres", "['t']", &mapping));
        folder.write("oncesink.sql", format!("CREATE TABLE t (at {column});"));
        folder.write("records.jsonl", format!(r#"{{"at": {value}}}"#));

        let (code, text) = if is_refused { (2, "decision ignored_zone") } else { (0, r#""insert""#) };
        folder.assert_output("oncesink test --records records.jsonl --print", code, text).await;
    }
}
