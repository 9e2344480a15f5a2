//! A null on the way to a field of a hash, and a null as the expiry.

use oncesink::Sink;
use oncesink::entries::EntryTarget;
use oncesink_test_support::redis::RedisServer;

use crate::fixture::{Fixture, TOPIC, batch};

const TRIAL: &str = r#"a => {"plan":"trial","until":"2200-01-01T00:00:00Z","ttl":7200}"#;
const LIFETIME: &str = r#"a => {"plan":"life","until":null,"ttl":null}"#;

fn expires(fixture: &Fixture, key: &str) -> bool {
    let left: i64 = fixture.server.query(&["TTL", key]);
    assert_ne!(left, -2, "{key} does not exist");
    left > 0
}

#[tokio::test]
async fn a_null_object_removes_its_fields_and_a_missing_one_keeps_them() {
    let fixture = Fixture::new(
        "[{ command = 'hset', key = '${key}', fields.n = 'value.n', fields.city = 'value.addr.city', \
            fields.zip = ['value.addr.zip', 'value.zip'] }]",
    );
    let full = r#"a => {"n":1,"addr":{"city":"Ulm","zip":7}}"#;

    for (record, expected) in [
        (r#"a => {"n":2,"addr":null}"#, "2 nil nil"),
        (r#"a => {"addr":null}"#, "1 nil nil"),
        (r#"a => {"n":2,"addr":null,"zip":8}"#, "2 nil 8"),
        (r#"a => {"n":2}"#, "2 Ulm 7"),
        (r#"a => {"n":2,"addr":{}}"#, "2 Ulm 7"),
    ] {
        fixture.write(&[full, record]).await;
        assert_eq!(fixture.read("HMGET a n city zip"), expected, "{record}");
    }
}

#[test]
fn objects_that_remove_the_fields_of_each_other_cause_a_warning() {
    let records = batch(&[r#"{"paid":{"n":1},"sent":null}"#, r#"{"paid":null,"sent":{"n":2}}"#]);

    for (command, option, warns) in
        [("hset", "", true), ("hset", ", optional = true", false), ("xadd", "", false)]
    {
        let fixture = Fixture::new(&format!(
            "[{{ command = '{command}', key = 'k', fields.paid = {{ from = 'value.paid.n'{option} }}, \
                 fields.sent = {{ from = 'value.sent.n'{option} }} }}]"
        ));

        let warnings = fixture.sink.account(TOPIC, &Vec::from_iter(records.records())).unwrap().remarks();
        assert_eq!(warnings.iter().any(|(_, text)| text.contains("paid, sent")), warns, "{warnings:?}");
    }
}

#[tokio::test]
async fn a_path_through_a_null_is_still_missing_for_keys_amounts_and_other_commands() {
    for (operation, expected) in [
        ("command = 'hset', key = '${value.a.b}'", "no_key"),
        ("command = 'hincrby', key = 'k', field = 'f', amount = 'value.a.b'", "missing_field"),
        ("command = 'zadd', key = 'k', member = 'm', score = 'value.a.b'", "missing_field"),
        ("command = 'set', key = 'k', value = 'value.a.b'", "missing_field"),
        ("command = 'set', key = 'k', expire_seconds = 'value.a.b'", "missing_field"),
    ] {
        let fixture = Fixture::new(&format!("[{{ {operation} }}]"));
        assert_eq!(fixture.bad(&[r#"{"a":null}"#]).await, [(0, expected)], "{operation}");
    }
}

#[tokio::test]
async fn a_null_outside_the_row_of_a_change_event_removes_nothing() {
    let fixture = Fixture::new(
        "[{ format = 'debezium', command = 'hset', key = 'k', fields.price = 'row.price', \
            fields.old_price = 'value.before.price' }]",
    );

    fixture
        .write(&[
            r#"{"op":"u","before":{"price":1},"after":{"price":2}}"#,
            r#"{"op":"r","before":null,"after":{"price":3}}"#,
        ])
        .await;
    assert_eq!(fixture.read("HMGET k price old_price"), "3 1");
}

#[tokio::test]
async fn a_null_expiry_makes_a_hash_permanent() {
    for option in [
        "expire_at = 'value.until'",
        "expire_seconds = 'value.ttl'",
        "expire_at = { from = 'value.until', optional = true }",
    ] {
        let fixture = Fixture::new(&format!("[{{ command = 'hset', key = '${{key}}', {option} }}]"));
        fixture.write(&[TRIAL]).await;
        assert!(expires(&fixture, "a"), "{option}");

        fixture.write(&[LIFETIME]).await;
        assert!(!expires(&fixture, "a"), "{option}");

        fixture.write(&[LIFETIME, TRIAL]).await;
        assert!(expires(&fixture, "a"), "{option}");
    }
}

#[tokio::test]
async fn a_null_object_around_the_expiry_makes_a_hash_permanent() {
    let fixture = Fixture::new("[{ command = 'hset', key = 'a', expire_seconds = 'value.trial.ttl' }]");

    fixture.write(&[r#"{"n":1,"trial":{"ttl":7200}}"#, r#"{"n":2,"trial":null}"#]).await;
    assert!(!expires(&fixture, "a"));
}

#[tokio::test]
async fn a_missing_expiry_a_default_and_other_commands_leave_a_key_expiring() {
    let fixture = Fixture::new(
        "[{ command = 'hset', key = '${key}:default', expire_seconds = 'value.ttl', expire = '1 h' },
          { command = 'hincrby', key = '${key}:count', field = 'n', expire_seconds = 'value.ttl' },
          { command = 'zadd', key = '${key}:scores', member = 'm', score = 1, expire_at = 'value.until' }]",
    );
    fixture.write(&[TRIAL, LIFETIME]).await;
    for key in ["a:default", "a:count", "a:scores"] {
        assert!(expires(&fixture, key), "{key}");
    }

    let optional = Fixture::new(
        "[{ command = 'hset', key = '${key}', expire_at = { from = 'value.until', optional = true } }]",
    );
    optional.write(&[TRIAL, r#"a => {"plan":"renamed"}"#]).await;
    assert!(expires(&optional, "a"));

    let required = Fixture::new("[{ command = 'hset', key = '${key}', expire_at = 'value.until' }]");
    assert_eq!(required.bad(&[r#"a => {"plan":"renamed"}"#]).await, [(0, "missing_field")]);
}

#[tokio::test]
async fn without_the_permission_for_persist_a_hash_is_written_and_keeps_its_expiry() {
    let operations = "[{ command = 'hset', key = '${key}', expire_at = 'value.until' }]";
    let renamed = RedisServer::start_with(&[("rename-command", "PERSIST KEEP")]);
    let target = format!("url = '{}'", renamed.url());

    for fixture in
        [Fixture::with_user("~* +@all -persist", operations), Fixture::on(renamed, &target, operations)]
    {
        let check = fixture.target.check().await.unwrap();
        assert!(check.problems.is_empty() && !format!("{check:?}").contains("persist"), "{check:?}");

        fixture.write(&[TRIAL, LIFETIME]).await;
        assert_eq!(fixture.read("HGET a plan"), "life");
        assert!(expires(&fixture, "a"));
    }
}

/// The server loads its append-only file with the permissions of that user.
#[tokio::test]
async fn the_user_default_needs_persist_only_if_the_sink_may_run_it() {
    for (rules, warns) in [("~* +@all", true), ("~* +@all -persist", false)] {
        let fixture =
            Fixture::with_user(rules, "[{ command = 'hset', key = '${key}', expire_at = 'value.until' }]");
        fixture.run("ACL SETUSER default -persist");

        let warnings = fixture.target.check().await.unwrap().warnings;
        assert_eq!(
            warnings.iter().any(|text| text.contains("the user default may not")),
            warns,
            "{warnings:?}"
        );
    }
}
