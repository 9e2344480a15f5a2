//! Tests migrations and preflight checks on SQLite, where a migration also creates the file.

use oncesink::Class;
use oncesink::internal::sqlite::unfit;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::Store;
use oncesink::store::operator_rules::OffsetMeaning;
use sqlx::Executor;

use super::first_migration::LEGACY_TABLE;
use super::{StoreFixture, starts};
use crate::store::assert_created;

#[tokio::test]
async fn migration_creates_the_file_and_is_idempotent() {
    let fixture = StoreFixture::empty("migrate_again").await;
    let store = fixture.store();
    for failure in [store.preflight().await.unwrap_err(), store.connect().await.err().expect("no file")] {
        assert_eq!(failure.class, Class::Fatal);
        assert!(failure.message.contains("there is no such file. Run: oncesink migrate"), "{failure}");
    }
    assert!(!fixture.schema.path().exists(), "only a migration may create the file");

    assert_created(&store.apply(None).await.unwrap(), "kafka_offsets");
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new());
    assert_eq!(store.pending().await.unwrap(), Vec::<i32>::new());

    let preflight = store.preflight().await.unwrap();
    assert_eq!(
        (preflight.problems.len(), preflight.offsets.as_str(), preflight.role),
        (0, "kafka_offsets", None)
    );
    assert!(preflight.server_version.starts_with("SQLite 3."), "{}", preflight.server_version);
    assert_eq!(store.verify().await.unwrap(), "kafka_offsets");
}

#[tokio::test]
async fn printed_ddl_can_be_applied_by_hand() {
    let fixture = StoreFixture::empty("migrate_print").await;
    let store = fixture.store();
    let text = store.print();
    assert!(text.contains("CREATE TABLE IF NOT EXISTS \"main\".\"kafka_offsets\""), "{text}");
    assert!(!text.contains('@'), "a placeholder is left: {text}");
    assert!(!fixture.schema.path().exists(), "printing must not create the file");

    fixture.schema.execute(&text).await;
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new());
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());
}

#[tokio::test]
async fn one_file_can_hold_two_offsets_tables() {
    let fixture = StoreFixture::new("migrate_two").await;
    let config = SqliteConfig::new(fixture.schema.url()).with_offsets("Other offsets");
    let store = Sqlite::new(config, &fixture.group).unwrap();
    assert!(store.verify().await.unwrap_err().message.contains("Other offsets: no such table"));

    assert_created(&store.apply(None).await.unwrap(), "Other offsets");
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());

    store.register(&fixture.identity("a"), &starts("t", 1, 5)).await.unwrap();
    assert_eq!(fixture.schema.count("kafka_offsets").await, 0);
    assert_eq!(fixture.schema.count("\"Other offsets\"").await, 1);

    // Table names are case-insensitive in SQLite, so this names the existing table.
    let config = SqliteConfig::new(fixture.schema.url()).with_offsets("KAFKA_offsets");
    assert_eq!(Sqlite::new(config, "g").unwrap().apply(None).await.unwrap(), Vec::<String>::new());
}

#[tokio::test]
async fn offsets_table_with_special_characters_in_name_is_adopted() {
    let fixture = StoreFixture::empty("migrate_adopt_name").await;
    fixture.schema.execute(&LEGACY_TABLE.replace("kafka_offsets", "\"the@old$1\"")).await;

    let config = SqliteConfig::new(fixture.schema.url()).with_offsets("the@old$1");
    let changes =
        Sqlite::new(config, &fixture.group).unwrap().apply(Some(OffsetMeaning::Next)).await.unwrap();
    assert_eq!(changes.len(), 3, "{changes:?}");
    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM \"the@old$1\" ORDER BY partition_id").await;
    assert_eq!(offsets, [41, 0]);
}

#[tokio::test]
async fn failed_adoption_changes_nothing() {
    // The first offset is negative. The second is text, which SQLite allows in an integer column.
    for invalid in ["('t', 2, -1)", "('t', 2, 'abc')"] {
        let fixture = StoreFixture::empty("migrate_failed").await;
        fixture.schema.execute(LEGACY_TABLE).await;
        fixture.schema.execute(&format!("INSERT INTO kafka_offsets VALUES {invalid}")).await;

        fixture.store().apply(Some(OffsetMeaning::Next)).await.unwrap_err();
        assert_eq!(fixture.schema.count("kafka_offsets").await, 3);
        assert_eq!(fixture.schema.count("sqlite_schema WHERE type = 'table'").await, 1);
    }
}

#[tokio::test]
async fn preflight_reports_missing_tables_and_newer_schema_version() {
    let fixture = StoreFixture::new("migrate_problems").await;
    fixture.schema.execute("DROP TABLE oncesink_topics; DROP TABLE oncesink_dead_letters").await;
    let problems = fixture.store().preflight().await.unwrap().problems;
    assert_eq!(problems.len(), 2, "{problems:?}");
    assert!(problems[0].starts_with("oncesink_topics: no such table. Run: oncesink migrate"), "{problems:?}");
    assert!(problems[1].starts_with("oncesink_dead_letters: no such table"), "{problems:?}");

    let fixture = StoreFixture::new("migrate_newer").await;
    fixture
        .schema
        .execute("INSERT INTO oncesink_migrations (offsets_table, version) VALUES ('kafka_offsets', 99)")
        .await;
    let problems = fixture.store().preflight().await.unwrap().problems;
    assert!(problems[0].contains("at version 99, written by a newer release"), "{problems:?}");
}

#[tokio::test]
async fn invalid_path_or_configuration_is_rejected_with_a_fix() {
    let fixture = StoreFixture::empty("migrate_place").await;
    let store_at = |name: &str| {
        let path = fixture.schema.folder().join(name);
        Sqlite::new(SqliteConfig::new(format!("sqlite://{}", path.display())), "g").unwrap()
    };
    std::fs::write(
        fixture.schema.folder().join("text.db"),
        "this is not a database, and long enough to tell".repeat(50),
    )
    .unwrap();
    std::fs::create_dir(fixture.schema.folder().join("folder.db")).unwrap();

    for (name, expected) in [
        ("absent/rows.db", "Check that its directory exists"),
        ("text.db", "Name another file, or check that this one is a SQLite database"),
        ("folder.db", "Check that its directory exists"),
    ] {
        let failure = store_at(name).apply(None).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal, "{name}: {failure}");
        assert!(failure.message.contains(expected) && failure.message.contains(name), "{name}: {failure}");
    }

    for (url, offsets, group) in [
        ("sqlite::memory:", None, "g"),
        ("sqlite:x.db?mode=ro", None, "g"),
        ("sqlite:x.db", Some("ops.kafka_offsets"), "g"),
        ("sqlite:x.db", None, ""),
    ] {
        let config = SqliteConfig { offsets: offsets.map(str::to_owned), ..SqliteConfig::new(url) };
        assert_eq!(Sqlite::new(config, group).err().expect("refused").class, Class::Fatal, "{url}");
    }
}

#[tokio::test]
async fn views_and_temporary_virtual_or_missing_tables_are_rejected() {
    let fixture = StoreFixture::new("migrate_unfit").await;
    fixture
        .schema
        .execute(
            "CREATE TABLE good (n int); CREATE TABLE hidden (n int);
             CREATE VIEW seen AS SELECT * FROM good;
             CREATE VIRTUAL TABLE found USING fts5 (words)",
        )
        .await;
    let store = fixture.store();
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    tx.sql().execute("CREATE TEMPORARY TABLE hidden (n int)").await.unwrap();

    for (table, expected) in [
        ("good", None),
        ("GOOD", None),
        ("hidden", Some("is a temporary table")),
        ("seen", Some("is a view")),
        ("found", Some("is a virtual table")),
        ("absent", Some("no such table")),
    ] {
        match (expected, unfit(&mut tx, table).await.unwrap()) {
            (None, None) => {}
            (Some(expected), Some(problem)) => assert!(problem.contains(expected), "{table}: {problem}"),
            (expected, problem) => panic!("{table}: {problem:?} instead of {expected:?}"),
        }
    }
}
