//! Tries each mode and option both where the capability table allows it and where it does not.

use oncesink::plan::Mode;
use oncesink::plan::capability::{self, OptionRule, OptionalFeature, Support, Target};

use super::trial::{Outcome, attempt};
use crate::mapping::behaviour::CaseDatabase;

const TABLE: &str =
    "CREATE TABLE t (id integer PRIMARY KEY, v integer, extra json); INSERT INTO t (id, v) VALUES (1, 0)";

/// Returns only the options that a mode requires.
fn required_options(mode: Mode) -> String {
    let rules = capability::rules(mode);
    let mut keys = format!(r#""mode":"{}""#, mode.name());
    if rules.key == OptionRule::Must {
        keys.push_str(r#","key":["id"]"#);
    }
    if rules.delete == OptionRule::Must {
        keys.push_str(r#","delete":"none""#);
    }
    keys
}

fn assert_matches_capability(outcome: &Outcome, rule: OptionRule, context: &str) {
    match rule {
        OptionRule::Must | OptionRule::May => assert_eq!(*outcome, Ok(()), "{context}"),
        OptionRule::Not => assert!(outcome.is_err(), "{context}: taken"),
    }
}

pub(super) async fn modes<W: CaseDatabase>(target: Target) {
    for mode in Mode::ALL {
        let rules = capability::rules(*mode);
        let db = W::new("mode", &[TABLE]).await;
        // Use the key of the existing row, except for a plain insert.
        let id = if *mode == Mode::Insert { 2 } else { 1 };
        let record = format!(r#"{{"id":{id},"v":5}}"#);
        let outcome = attempt(&db, &required_options(*mode), Some((&id.to_string(), &record))).await;
        match capability::mode(*mode).on(target) {
            Support::Yes | Support::With(_) => assert_eq!(outcome, Ok(()), "{mode:?}"),
            Support::No(why) | Support::Absent(why) => {
                let message = outcome.expect_err(mode.name());
                assert!(message.contains(why), "{mode:?}: {message}");
                continue;
            }
        }
        let expected = match mode {
            Mode::Insert => ["1|0", "2|5"].as_slice(),
            Mode::Upsert | Mode::Update => &["1|5"],
            Mode::InsertIgnore => &["1|0"],
        };
        assert_eq!(db.rows("SELECT id, v FROM t ORDER BY id").await, expected, "{mode:?}");

        let bare = format!(r#""mode":"{}""#, mode.name());
        if rules.key == OptionRule::Must {
            assert!(
                attempt(&db, &format!(r#"{bare},"delete":"none""#), None).await.is_err(),
                "{mode:?} without key"
            );
        }
        if rules.delete == OptionRule::Must {
            assert!(
                attempt(&db, &format!(r#"{bare},"key":["id"]"#), None).await.is_err(),
                "{mode:?} without delete"
            );
        }
        let with = |key: &str| {
            let delete = if rules.delete == OptionRule::Must { r#","delete":"none""# } else { "" };
            format!(r#"{bare},"key":["id"]{delete}{key}"#)
        };
        assert_matches_capability(
            &attempt(&db, &with(""), None).await,
            rules.key,
            &format!("{mode:?} with key"),
        );
        let keyed =
            if rules.key == OptionRule::Not { bare.clone() } else { format!(r#"{bare},"key":["id"]"#) };
        let tombstone = format!(r#"{keyed},"delete":"tombstone""#);
        assert_matches_capability(&attempt(&db, &tombstone, None).await, rules.tombstone, &tombstone);
    }
}

/// Returns the mapping options that use a feature, or `None` if it is not a feature of a mapping.
fn options_for(choice: OptionalFeature, db_name: &str) -> Option<String> {
    let upsert = r#""mode":"upsert","key":["id"]"#;
    Some(match choice {
        OptionalFeature::Tombstone => format!(r#"{upsert},"delete":"tombstone""#),
        OptionalFeature::AcceptUniqueIndexes => {
            format!(r#"{upsert},"delete":"none","accept_unique_indexes":["other"]"#)
        }
        OptionalFeature::ExtraColumn => r#""unknown_fields":"column:extra""#.to_owned(),
        OptionalFeature::Zone => r#""zone":"Europe/Berlin""#.to_owned(),
        OptionalFeature::Schema => format!(r#""table":"{db_name}.t""#),
        // These features are covered by the tests of the command and of the stores.
        OptionalFeature::DeadLetters
        | OptionalFeature::ForeignKeyWait
        | OptionalFeature::Writers
        | OptionalFeature::Processes
        | OptionalFeature::Password
        | OptionalFeature::Tls
        | OptionalFeature::AsynchronousCommit
        | OptionalFeature::Pooler
        | OptionalFeature::Hosts
        | OptionalFeature::OwnStatements => return None,
    })
}

pub(super) async fn choices<W: CaseDatabase>(target: Target) {
    let mut seen = 0;
    for choice in OptionalFeature::ALL {
        let db = W::new("choice", &[TABLE, "CREATE UNIQUE INDEX other ON t (v)"]).await;
        // Any database that supports schemas would find this one.
        let schema = db.named("{schema}");
        let Some(keys) = options_for(*choice, &schema) else { continue };
        // Otherwise, the second index would be refused before the feature is checked.
        if target == Target::Mysql && *choice != OptionalFeature::AcceptUniqueIndexes {
            db.execute("DROP INDEX other ON t").await;
        }
        let outcome = attempt(&db, &keys, None).await;
        match capability::option(*choice).on(target) {
            Support::Yes | Support::With(_) => assert_eq!(outcome, Ok(()), "{choice:?}"),
            Support::No(why) | Support::Absent(why) => {
                let message = outcome.expect_err(choice.name());
                assert!(message.contains(why), "{choice:?}: {message}");
            }
        }
        seen += 1;
    }
    assert_eq!(seen, 5, "choices of the section");
}
