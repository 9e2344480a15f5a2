//! Tests migrations and preflight checks on Postgres.

use oncesink::Class;
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::Store;
use oncesink::store::operator_rules::OffsetMeaning;
use sqlx::Executor;

use super::first_migration::LEGACY_TABLE;
use super::{StoreFixture, starts};
use crate::store::assert_created;

#[tokio::test]
async fn second_migration_does_nothing() {
    let fixture = StoreFixture::empty("migrate_again").await;
    let store = fixture.store();

    assert_eq!(store.pending().await.unwrap(), [1, 2]);

    let table = format!("{}.kafka_offsets", fixture.schema.name());
    let before = store.preflight().await.unwrap();
    assert_eq!(before.problems.len(), 1, "{before:?}");
    assert!(before.problems[0].contains("Run: oncesink migrate"), "{before:?}");
    assert_created(&store.apply(None).await.unwrap(), &table);
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new());
    assert_eq!(store.pending().await.unwrap(), Vec::<i32>::new());

    let after = store.preflight().await.unwrap();
    assert_eq!(after.problems, Vec::<String>::new());
    assert_eq!(after.offsets, table);
    assert!(after.server_version.starts_with(|c: char| c.is_ascii_digit()), "{after:?}");
}

#[tokio::test]
async fn printed_migration_can_be_applied_by_hand() {
    let fixture = StoreFixture::empty("migrate_print").await;
    let store = fixture.store();

    let text = store.print().await.unwrap();
    assert!(
        text.contains(&format!("CREATE TABLE IF NOT EXISTS \"{}\".\"kafka_offsets\"", fixture.schema.name())),
        "{text}"
    );
    assert!(!text.contains('@'), "the SQL still contains a placeholder: {text}");

    fixture.schema.execute(&text).await;
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new());
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());

    // If the configuration names the schema, printing needs no connection.
    let config = PostgresConfig::new("postgres://nobody@127.0.0.1:1/x").with_offsets("Ops.offsets");
    let text = Postgres::new(config, "g").unwrap().print().await.unwrap();
    assert!(text.contains("CREATE TABLE IF NOT EXISTS \"Ops\".\"offsets\""), "{text}");
}

#[tokio::test]
async fn two_offsets_tables_can_share_a_schema() {
    let fixture = StoreFixture::new("migrate_two").await;
    let second = format!("{}.Other offsets", fixture.schema.name());
    let config = PostgresConfig::new(fixture.schema.url()).with_offsets(&second);
    let store = Postgres::new(config, &fixture.group).unwrap();

    assert_created(&store.apply(None).await.unwrap(), &second);
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());

    store.register(&fixture.identity("a"), &starts("t", 1, 5)).await.unwrap();
    assert_eq!(fixture.schema.count("kafka_offsets").await, 0);
    assert_eq!(fixture.schema.count("\"Other offsets\"").await, 1);
}

#[tokio::test]
async fn a_failed_adoption_leaves_everything_as_it_was() {
    let fixture = StoreFixture::empty("migrate_failed").await;
    fixture.schema.execute(LEGACY_TABLE).await;
    fixture.schema.execute("INSERT INTO kafka_offsets VALUES ('t', 2, -1)").await;

    fixture.store().apply(Some(OffsetMeaning::Next)).await.unwrap_err();
    assert_eq!(fixture.schema.count("kafka_offsets").await, 3);

    let tables: i64 =
        fixture.schema.value("SELECT count(*) FROM pg_tables WHERE schemaname = current_schema()").await;
    assert_eq!(tables, 1);
}

#[tokio::test]
async fn each_preflight_problem_names_the_object_and_the_fix() {
    let fixture = StoreFixture::new("migrate_problems").await;

    let role = oncesink_test_support::unique("reader");
    let schema = fixture.schema.name();
    fixture
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT ON ALL TABLES IN SCHEMA {schema} TO {role};
             ALTER TABLE oncesink_topics SET UNLOGGED"
        ))
        .await;
    let url = fixture.schema.url().replacen("postgres@", &format!("{role}@"), 1);
    let found = fixture.store_at(&url).preflight().await.unwrap();
    assert_eq!(found.role.as_deref(), Some(&*role));

    let expected = [
        format!("Run: GRANT INSERT, UPDATE ON \"{schema}\".\"kafka_offsets\" TO \"{role}\""),
        format!("{schema}.oncesink_topics is UNLOGGED"),
        format!("Run: GRANT INSERT ON \"{schema}\".\"oncesink_events\" TO \"{role}\""),
        format!("Run: GRANT INSERT, UPDATE ON \"{schema}\".\"oncesink_dead_letters\" TO \"{role}\""),
        format!("Run: GRANT INSERT, UPDATE ON \"{schema}\".\"oncesink_completeness\" TO \"{role}\""),
    ];
    assert_eq!(found.problems.len(), expected.len(), "{found:?}");

    for (problem, expected) in found.problems.iter().zip(expected) {
        assert!(problem.contains(&expected), "{problem} does not contain {expected}");
    }

    // If an administrator has created the tables, the role may have no privileges on them at all.
    fixture.schema.execute(&format!("REVOKE ALL ON ALL TABLES IN SCHEMA {schema} FROM {role}")).await;
    let found = fixture.store_at(&url).preflight().await.unwrap();
    let grant = format!("Run: GRANT SELECT ON \"{schema}\".\"oncesink_migrations\" TO \"{role}\"");
    assert!(found.problems.len() == 6 && found.problems[4].contains(&grant), "{found:?}");
    assert!(found.problems[5].contains("oncesink_completeness"), "{found:?}");

    let other = Postgres::new(PostgresConfig::new(&url).with_offsets(format!("{schema}.more")), "g").unwrap();
    let failure = other.apply(None).await.unwrap_err();
    assert_eq!(failure.class, Class::Fatal);
    assert!(failure.message.contains("oncesink migrate --print"), "{failure}");

    fixture.schema.execute(&format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test]
async fn target_tables_that_are_not_crash_safe_are_detected() {
    use oncesink::internal::postgres::{TableDurability, storage_of};
    let fixture = StoreFixture::new("migrate_storage").await;
    let store = fixture.store();
    fixture
        .schema
        .execute(
            "CREATE TABLE good (n int);
             CREATE UNLOGGED TABLE bad (n int);
             CREATE VIEW seen AS SELECT * FROM good;
             CREATE TABLE parts (n int) PARTITION BY RANGE (n);
             CREATE TABLE parts_1 PARTITION OF parts FOR VALUES FROM (0) TO (10);
             CREATE TABLE mixed (n int) PARTITION BY RANGE (n);
             CREATE UNLOGGED TABLE mixed_1 PARTITION OF mixed FOR VALUES FROM (0) TO (10)",
        )
        .await;
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    tx.sql().execute("CREATE TEMPORARY TABLE brief (n int)").await.unwrap();
    let schema = fixture.schema.name();
    let cases = [
        ("good", None),
        ("parts", None),
        ("bad", Some("bad is UNLOGGED")),
        ("mixed", Some("mixed_1 is UNLOGGED")),
        ("seen", Some("is a view")),
        ("absent", Some("no such table")),
    ];
    for (table, expected) in cases {
        let problem = storage_of(&mut tx, schema, table).await.unwrap().problem(schema, table);
        match (expected, problem) {
            (None, None) => {}
            (Some(expected), Some(problem)) => assert!(problem.contains(expected), "{table}: {problem}"),
            (expected, problem) => panic!("{table}: {problem:?} instead of {expected:?}"),
        }
    }

    let temporary: String =
        sqlx::query_scalar("SELECT nspname::text FROM pg_namespace WHERE oid = pg_my_temp_schema()")
            .fetch_one(tx.sql())
            .await
            .unwrap();
    assert!(matches!(storage_of(&mut tx, &temporary, "brief").await.unwrap(), TableDurability::Unfit { .. }));
}
