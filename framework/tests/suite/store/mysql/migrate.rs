//! Tests migrations and preflight checks on MySQL. An interrupted migration can be completed.

use std::time::Duration;

use oncesink::Class;
use oncesink::internal::mysql::{TableDurability, storage_of};
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink::store::operator_rules::OffsetMeaning;
use oncesink_test_support::eventually_within;
use sqlx::{Connection, Executor};

use super::first_migration::{LEGACY_TABLE, assert_adopted};
use super::{DEADLINE, StoreFixture, starts};
use crate::store::assert_created;

#[tokio::test]
async fn a_migration_waits_for_the_lock_of_another() {
    let fixture = StoreFixture::empty("migrate_lock").await;
    let store = fixture.store();
    let mut other = fixture.schema.connection().await;

    other.execute("DO GET_LOCK(CONCAT('oncesink_migrations/', CRC32(DATABASE())), 0)").await.unwrap();

    let release = async {
        let waiting = "information_schema.PROCESSLIST WHERE DB = DATABASE() AND STATE = 'User lock'";
        eventually_within(DEADLINE, || fixture.schema.count(waiting), |count| *count == 1).await;
        other.close().await.unwrap();
    };
    let (applied, ()) = tokio::join!(store.apply(None), release);
    assert_eq!(applied.unwrap().len(), 1);
}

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
    assert_eq!((after.offsets, after.encryption.as_deref()), (table, Some("not encrypted")));
    assert_eq!(after.role, Some(format!("{}@%", fixture.schema.account())));
    assert_eq!(after.server_version, fixture.schema.value::<String>("SELECT VERSION()").await);
}

#[tokio::test]
async fn printed_migration_can_be_applied_by_hand() {
    let fixture = StoreFixture::empty("migrate_print").await;
    let store = fixture.store();

    let text = store.print();
    assert!(text.contains(&format!("`{}`.`kafka_offsets`", fixture.schema.name())), "{text}");
    assert!(!text.contains('@'), "the SQL still contains a placeholder: {text}");

    fixture.schema.execute(&text).await;
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new());
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());
}

#[tokio::test]
async fn two_offsets_tables_can_share_a_database() {
    let fixture = StoreFixture::new("migrate_two").await;
    let second = format!("{}.Other offsets", fixture.schema.name());
    let store =
        Mysql::new(MysqlConfig::new(fixture.schema.url()).with_offsets(&second), &fixture.group).unwrap();

    assert_created(&store.apply(None).await.unwrap(), &second);
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());

    store.register(&fixture.identity("a"), &starts("t", 1, 5)).await.unwrap();
    assert_eq!(fixture.schema.count("kafka_offsets").await, 0);
    assert_eq!(fixture.schema.count("`Other offsets`").await, 1);
}

/// MySQL and MariaDB commit after each CREATE TABLE. Wherever a migration is interrupted, its partial result
/// must not count as complete, and a second run must finish it.
#[tokio::test]
#[ignore = "slow"]
async fn interrupted_migration_is_completed_by_a_second_run() {
    let mut interruptions = 0;
    for round in 0..60 {
        let adopt = (round % 2 == 0).then_some(OffsetMeaning::Next);
        let fixture = StoreFixture::empty("migrate_cut").await;
        if adopt.is_some() {
            fixture.schema.execute(LEGACY_TABLE).await;
        }
        let store = fixture.store();
        let limit = Duration::from_millis(5 + round);
        let first_run = tokio::time::timeout(limit, store.apply(adopt)).await;
        if first_run.is_err() {
            interruptions += 1;

            // The server may still be finishing the interrupted statement. The preflight check may pass only
            // if the tables are usable.
            if store.preflight().await.unwrap().problems.is_empty() {
                // Version 1 is usable without version 2.
                assert!(!store.pending().await.unwrap().contains(&1));
            }

            // MariaDB can fail with "Error on delete of ..." on a table that the interrupted session is still
            // creating, so the migration is retried.
            let retry = || async {
                let done = store.apply(adopt).await.map(drop);
                done.or_else(|failure| match failure.message.contains("nothing to adopt") {
                    true => Ok(()),
                    false => Err(failure.to_string()),
                })
            };
            eventually_within(DEADLINE, retry, Result::is_ok).await.expect("the migration should succeed");
        }
        match adopt {
            Some(_) => assert_adopted(&fixture, &store, [41, 0]).await,
            None => assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new()),
        }
    }

    assert!(interruptions > 5, "only {interruptions} migrations were interrupted");
}

/// Builds by hand the states that an interrupted adoption leaves, before and after it renames the legacy
/// table.
#[tokio::test]
async fn interrupted_adoption_is_detected_and_completed() {
    for renamed in [false, true] {
        let fixture = StoreFixture::empty("migrate_half").await;
        fixture.schema.execute(LEGACY_TABLE).await;
        let store = fixture.store();
        let migrations_ddl = include_str!("../../../../../connectors/mysql/migrations/bookkeeping.sql");
        fixture.schema.execute(&migrations_ddl.replace("@migrations@", "oncesink_migrations")).await;
        fixture
            .schema
            .execute("INSERT INTO oncesink_migrations (offsets_table, version) VALUES ('kafka_offsets', 0)")
            .await;
        if renamed {
            fixture.schema.execute("RENAME TABLE kafka_offsets TO kafka_offsets_before_oncesink").await;
        }
        let problems = store.preflight().await.unwrap().problems;
        assert!(problems.len() == 1 && problems[0].contains("was interrupted"), "{problems:?}");

        let failure = store.apply(None).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal);
        assert!(failure.message.contains("--adopt next|processed"), "{failure}");

        store.apply(Some(OffsetMeaning::Next)).await.unwrap();
        assert_adopted(&fixture, &store, [41, 0]).await;
    }
}

#[tokio::test]
async fn failed_adoption_blocks_startup_until_it_is_completed() {
    let fixture = StoreFixture::empty("migrate_failed").await;
    fixture.schema.execute(LEGACY_TABLE).await;
    fixture.schema.execute("INSERT INTO kafka_offsets VALUES ('t', 2, -1)").await;
    let store = fixture.store();

    store.apply(Some(OffsetMeaning::Next)).await.unwrap_err();
    assert_eq!(fixture.schema.count("kafka_offsets").await, 0, "no offset may be adopted");
    assert!(store.preflight().await.unwrap().problems[0].contains("was interrupted"));

    fixture.schema.execute("DELETE FROM kafka_offsets_before_oncesink WHERE partition_id = 2").await;
    store.apply(Some(OffsetMeaning::Next)).await.unwrap();
    assert_adopted(&fixture, &store, [41, 0]).await;
}

#[tokio::test]
async fn each_preflight_problem_names_the_object_and_the_fix() {
    let fixture = StoreFixture::new("migrate_problems").await;

    let (url, account) = fixture.schema.unprivileged_account().await;
    let database = fixture.schema.name();
    fixture
        .schema
        .execute_as_root(&format!(
            "GRANT SELECT ON {database}.* TO {account}; ALTER TABLE oncesink_topics ENGINE = MEMORY;
             GRANT INSERT, UPDATE ON {database}.oncesink_topics TO {account}"
        ))
        .await;
    let found = fixture.store_at(&url).preflight().await.unwrap();
    let expected = [
        format!("Run: GRANT INSERT, UPDATE ON `{database}`.`kafka_offsets` TO {account}"),
        format!("{database}.oncesink_topics is stored by MEMORY"),
        format!("Run: GRANT INSERT ON `{database}`.`oncesink_events` TO {account}"),
        format!("Run: GRANT INSERT, UPDATE ON `{database}`.`oncesink_dead_letters` TO {account}"),
        format!("Run: GRANT INSERT, UPDATE ON `{database}`.`oncesink_completeness` TO {account}"),
    ];
    assert_eq!(found.problems.len(), expected.len(), "{found:?}");

    for (problem, expected) in found.problems.iter().zip(expected) {
        assert!(problem.contains(&expected), "{problem} does not contain {expected}");
    }

    // Each suggested GRANT statement works exactly as it is printed.
    for problem in &found.problems {
        if let Some((_, grant)) = problem.split_once("Run: GRANT ") {
            fixture.schema.execute_as_root(&format!("GRANT {grant}")).await;
        }
    }

    fixture.schema.execute_as_root("ALTER TABLE oncesink_topics ENGINE = InnoDB").await;
    assert_eq!(fixture.store_at(&url).preflight().await.unwrap().problems, Vec::<String>::new());

    let other = Mysql::new(MysqlConfig::new(&*url).with_offsets(format!("{database}.more")), "g").unwrap();
    let failure = other.apply(None).await.unwrap_err();
    assert_eq!(failure.class, Class::Fatal, "{failure}");
    assert!(failure.message.contains("oncesink migrate --print"), "{failure}");
}

#[tokio::test]
async fn non_transactional_target_tables_are_detected() {
    let fixture = StoreFixture::new("migrate_storage").await;
    let store = fixture.store();
    fixture
        .schema
        .execute(
            "CREATE TABLE good (n int) ENGINE = InnoDB;
             CREATE TABLE parts (n int) ENGINE = InnoDB PARTITION BY RANGE (n) (PARTITION p0 VALUES LESS THAN (10));
             CREATE TABLE isam (n int) ENGINE = MyISAM;
             CREATE TABLE lines_of_text (n int NOT NULL) ENGINE = CSV;
             CREATE TABLE brief (n int) ENGINE = MEMORY;
             CREATE VIEW seen AS SELECT * FROM good",
        )
        .await;

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Known).await.unwrap();
    let database = fixture.schema.name();

    for (table, expected) in [
        ("good", None),
        ("parts", None),
        ("isam", Some("is stored by MyISAM")),
        ("lines_of_text", Some("is stored by CSV")),
        ("brief", Some("is stored by MEMORY")),
        ("seen", Some("is a view")),
        ("absent", Some("no such table")),
    ] {
        let storage = storage_of(&mut tx, database, table).await.unwrap();
        assert_eq!(storage == TableDurability::Permanent, expected.is_none());

        match (expected, storage.problem(database, table)) {
            (None, None) => {}
            (Some(expected), Some(problem)) => assert!(problem.contains(expected), "{table}: {problem}"),
            (expected, problem) => panic!("{table}: {problem:?} instead of {expected:?}"),
        }
    }
}
