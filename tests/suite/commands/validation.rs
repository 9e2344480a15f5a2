//! `oncesink test` without records finds the mistakes in a configuration, without servers, secrets or tables.

use std::net::TcpListener;

use super::test::configuration;
use crate::harness::Folder;

async fn validate(config: &str, code: i32, expected: &str) -> String {
    Folder::new().write("oncesink.toml", config).assert_output("oncesink test", code, expected).await
}

#[tokio::test]
async fn mistakes_that_need_no_table_are_found() {
    for (options, expected) in [
        ("table = '${topic|lowr}'", "unknown filter \"lowr\""),
        ("table = '${topic[3]}'", "has no part 3"),
        ("zone = 'Europe/Berlinn'", "Europe/Berlinn"),
        ("mdoe = 'upsert'", "mdoe"),
        ("by_name = false", "nothing would be written"),
        ("mode = 'upsert'\ndelete = 'none'\nkey = ['id', 'id']", "key lists column \"id\" twice"),
        ("mode = 'upsert'\ndelete = 'tombstone'\nkey_from = 'value'", "tombstone"),
        ("key = ['id']\ncolumns.id.add = true", "is never updated"),
        ("newer = 'header.version'", "no column of"),
        ("columns.raw = { from = 'value.raw', as = 'bytes' }", "reads the bytes of a whole key"),
        ("columns.doc = { from = 'value', keep = ['ssn'] }", "not an entry of exclude"),
        ("columns.n.sql = 'abs(:n'", "not balanced"),
        ("sql = 'INSERT INTO t VALUES (:a); COMMIT'", "sql: "),
    ] {
        let config = configuration("postgres", "['orders']", &format!("[sinks.shop.table]\n{options}"));
        let output = validate(&config, 2, expected).await;
        assert!(output.contains("sinks.shop.table"), "{output}");
    }
}

#[tokio::test]
async fn a_mapping_that_some_table_would_fit_is_valid() {
    for kind in ["postgres", "mysql", "sqlite"] {
        for options in [
            "",
            "table = '${shop|lower}_${topic[2]}'",
            "mode = 'upsert'\ndelete = 'tombstone'\nkey_from = 'value'\ncolumns.id = 'key'",
            "names = 'snake-case'\nnewer = 'value.updatedAt'\ndelete = 'soft:deletedAt'\nunknown_fields = 'merge:rest'",
            "columns = { a.as = 'epoch-s', b.as = 'date', c.as = 'hex', d.as = 'json', e.time_format = 'HH:mm' }",
            "format = 'debezium'\ncreate = true",
        ] {
            let config =
                configuration(kind, r"['^(?<shop>\w+)\.']", &format!("[sinks.shop.table]\n{options}"));
            validate(&config, 0, "ok: the options of 1 sink are valid").await;
        }
    }

    let config = configuration("postgres", "['^orders']", "table.table = '${shop}'");
    validate(&config, 2, "has no such group").await;
}

#[tokio::test]
async fn all_sinks_and_relays_are_validated_without_a_connection() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    server.set_nonblocking(true).unwrap();
    let address = server.local_addr().unwrap();
    let config = format!(
        "kafka.brokers = '{address}'\n\
         [sinks.a]\ntopics = ['a']\ntarget = {{ kind = 'sqlite', url = 'sqlite:a.db' }}\ntable.zone = 'UTC'\n\
         [sinks.b]\ntopics = ['b']\ntarget = {{ kind = 'kafka', topic = 'copy' }}\n\
         [sinks.c]\ntopics = ['c']\ntarget = {{ kind = 'redis', url = 'redis://{address}' }}\n\
         operations = [{{ command = 'set', key = '${{topic[0]}}:${{key}}' }}]\n\
         [relays.d]\ntopic = 'events'\nsource = {{ kind = 'postgres', url = 'postgres://app@{address}/shop', offsets = 'offsets' }}\n"
    );

    let folder = Folder::new();
    folder.write("oncesink.toml", &config).assert_output("oncesink test", 0, "3 sinks and 1 relay").await;
    assert!(server.accept().is_err() && folder.file_count() == 1);

    let mistakes = [("'UTC'", "'Mars'"), ("'copy'", "'b'"), ("topic[0]", "topic[1]")];
    let wrong = mistakes.iter().fold(config.clone(), |config, (from, to)| config.replace(from, to));
    let output = validate(&wrong, 2, "Mars").await;
    assert!(output.contains("endless loop") && output.contains("has no part 1"), "{output}");
    validate(&config.replace("'offsets'", "'a.b.c'"), 2, "relays.d.source").await;
}

#[tokio::test]
async fn a_misspelled_login_is_found_without_its_secrets() {
    let login =
        "[kafka]\nsecurity.protocol = 'SASL_SSL'\nsasl.username = 'app'\nsasl.mechanism = 'SCRAM-SHA-512'";
    let config = configuration("postgres", "['orders']", "").replace("[kafka]", login);
    validate(&config, 0, "ok: ").await;
    validate(&config.replace("-SHA-", "-"), 2, "kafka.sasl.mechanism: unknown value").await;
}

#[tokio::test]
async fn results_need_records_and_records_need_results() {
    let folder = Folder::new();
    folder.write("oncesink.toml", configuration("postgres", "['orders']", ""));
    for (flags, missing) in [("--print", "--records"), ("--rows r", "--records"), ("--records r", "--rows")] {
        folder.assert_output(&format!("oncesink test {flags}"), 2, missing).await;
    }
}
