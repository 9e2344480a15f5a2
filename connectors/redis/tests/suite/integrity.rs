//! Restarts from an append-only file that is torn, or that the server loads only in part.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use oncesink::entries::{CommitOutcome, EntryTarget};
use oncesink_test_support::eventually;
use oncesink_test_support::redis::RedisServer;

use crate::fixture::{Fixture, batch, update};

/// The smallest set of permissions with which a sink must keep working.
const MINIMAL_ACL: &str = "~oncesink:* ~views:* +info +select +eval +evalsha +scan +type +exists +hmget +hset \
                           +hdel +zadd +zrem +zrange +get +incrby";
const DEADLINE: Duration = Duration::from_secs(120);
const VIEWS: &str = "[{ command = 'incrby', key = 'views:${value.k}' }]";
const RECORDS: [&str; 2] = [r#"{"k":"a"}"#, r#"{"k":"b"}"#];

fn fixture(more_rules: &str, parameters: &str, default_user: &str) -> Fixture {
    let (app, default) =
        (format!("app on >secret {MINIMAL_ACL} {more_rules}"), format!("default {default_user}"));
    let server = RedisServer::start_with(&[("appendfsync", "always"), ("user", &app), ("user", &default)]);
    let target = format!("url = 'redis://app:secret@127.0.0.1:{}{parameters}'", server.port());
    Fixture::on(server, &target, VIEWS)
}

/// Restarts the server, and makes the target notice that its connection is closed.
async fn restart(fixture: &Fixture) {
    fixture.server.stop();
    fixture.target.get(&["offset".to_owned()]).await.unwrap_err();
    fixture.server.restart();
}

async fn commit(fixture: &Fixture, from: Option<&str>, to: &str) {
    let outcome = fixture.commit(&batch(&RECORDS), &update(from, Some(to))).await;
    assert!(matches!(outcome, CommitOutcome::Committed), "{outcome:?}");
}

/// Tears the second batch in its `nth` command from the end, writes it again, and restarts once more.
async fn tear_and_write_again(fixture: &Fixture, nth: usize) {
    commit(fixture, None, "1").await;
    commit(fixture, Some("1"), "2").await;
    let file = fixture.server.append_only_file();
    fixture.server.kill9();
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, &text[..text.rmatch_indices("\r\n*").nth(nth).unwrap().0 + 7]).unwrap();
    restart(fixture).await;
    commit(fixture, Some("1"), "2").await;
    restart(fixture).await;
}

#[tokio::test]
async fn a_torn_batch_that_is_loaded_later_is_refused_until_it_is_accepted() {
    // The commands are MULTI, ZADD, INCRBY, INCRBY, HSET, ZADD and EXEC.
    for (nth, views) in ["3 3", "3 3", "3 3", "3 2"].into_iter().enumerate() {
        let fixture = fixture("", "", "off ~* &* +@all");
        tear_and_write_again(&fixture, nth).await;
        // A server that removes the fragment by itself has no damage.
        if fixture.read("MGET views:a views:b") != "2 2" {
            assert_eq!(fixture.read("MGET views:a views:b"), views);
            let failure = fixture.rejection(&RECORDS).await;
            assert!(failure.refused && failure.message.contains("in part or twice"), "{nth}: {failure}");
            assert_eq!(fixture.target.check().await.unwrap().problems, [failure.message]);
            assert!(fixture.target.accept_damage().await.unwrap().is_some());
        }
        commit(&fixture, Some("2"), "3").await;
        restart(&fixture).await;
        assert_eq!(fixture.target.accept_damage().await.unwrap(), None);
    }
}

#[tokio::test]
async fn a_rewrite_before_the_first_write_removes_the_fragment() {
    for (nth, rules, parameters) in
        [(0, "+bgrewriteaof", "?rewrite_aof=true"), (3, "+bgrewriteaof +config|get", "")]
    {
        let fixture = fixture(rules, parameters, "off ~* &* +@all");
        tear_and_write_again(&fixture, nth).await;
        assert_eq!(fixture.target.check().await.unwrap().problems, [""; 0]);
        assert!(fixture.read("INFO persistence").contains("aof_rewrites:0"));
        commit(&fixture, Some("2"), "3").await;
        commit(&fixture, Some("3"), "4").await;
        assert!(fixture.read("INFO persistence").contains("aof_rewrites:1"));
        assert_eq!(fixture.read("MGET views:a views:b"), "4 4");
    }
    let denied = fixture("", "?rewrite_aof=true", "off ~* &* +@all");
    assert!(denied.target.check().await.unwrap().problems[0].contains("+bgrewriteaof"));
    assert!(denied.rejection(&RECORDS).await.message.contains("BGREWRITEAOF"));
}

#[tokio::test]
async fn the_file_is_not_rewritten_if_that_is_needless_forbidden_or_turned_off() {
    for (load_truncated, rules, parameters) in [
        ("no", "+config|get +bgrewriteaof", ""),
        ("yes", "+config|get", ""),
        ("yes", "+config|get +bgrewriteaof", "?rewrite_aof=false"),
    ] {
        let fixture = fixture(rules, parameters, "on nopass ~* &* +@all");
        fixture.run(&format!("CONFIG SET aof-load-truncated {load_truncated}"));
        let warnings = fixture.target.check().await.unwrap().warnings.concat();
        assert_eq!(warnings.contains("aof-load-truncated is yes"), load_truncated == "yes", "{warnings}");

        commit(&fixture, None, "1").await;
        assert!(fixture.read("INFO persistence").contains("aof_rewrites:0"), "{rules}{parameters}");
    }
}

/// Makes each rewrite fail at its end, and returns the folder that is in the way of the new file.
fn obstruct_rewrites(fixture: &Fixture) -> PathBuf {
    let folder = fixture.server.append_only_file().with_file_name("appendonly.aof.2.base.rdb");
    fs::create_dir(&folder).unwrap();
    folder
}

async fn wait_for_persistence(fixture: &Fixture, field: &str) {
    eventually(DEADLINE, || async { fixture.read("INFO persistence").contains(field).then_some(()) }).await;
}

#[tokio::test]
async fn a_failed_rewrite_is_not_requested_again_and_stalls_nothing() {
    let fixture = fixture("+config|get +bgrewriteaof", "", "on nopass ~* &* +@all");
    let obstacle = obstruct_rewrites(&fixture);
    fixture.run("BGREWRITEAOF");
    wait_for_persistence(&fixture, "aof_last_bgrewrite_status:err").await;

    commit(&fixture, None, "1").await;
    assert!(fixture.read("INFO persistence").contains("aof_rewrites:1\r"));
    let check = fixture.target.check().await.unwrap();
    assert!(check.problems.is_empty() && check.warnings[0].contains("has failed"), "{check:?}");

    fs::remove_dir(obstacle).unwrap();
    fixture.run("BGREWRITEAOF");
    wait_for_persistence(&fixture, "aof_last_bgrewrite_status:ok").await;
    assert!(!fixture.target.check().await.unwrap().warnings.concat().contains("aof-load-truncated"));
}

#[tokio::test]
async fn a_sink_whose_own_rewrite_fails_writes_unless_the_url_requires_the_rewrite() {
    for is_required in [false, true] {
        let parameters = if is_required { "?rewrite_aof=true" } else { "" };
        let fixture = fixture("+config|get +bgrewriteaof", parameters, "on nopass ~* &* +@all");
        let obstacle = obstruct_rewrites(&fixture);

        // On a busy machine, a write can give up waiting before the rewrite has ended.
        let outcome = eventually(DEADLINE, || async {
            match fixture.commit(&batch(&RECORDS), &update(None, Some("1"))).await {
                CommitOutcome::Rejected(failure) if !failure.refused => None,
                outcome => Some(outcome),
            }
        })
        .await;
        assert_eq!(matches!(outcome, CommitOutcome::Committed), !is_required, "{outcome:?}");

        if is_required {
            assert!(fixture.rejection(&RECORDS).await.message.contains("has failed"));
            assert!(fixture.target.check().await.unwrap().problems[0].contains("run BGREWRITEAOF"));
        }
        assert!(fixture.read("INFO persistence").contains("aof_rewrites:1\r"));

        fs::remove_dir(obstacle).unwrap();
        fixture.run("BGREWRITEAOF");
        wait_for_persistence(&fixture, "aof_last_bgrewrite_status:ok").await;
        fixture.write(&RECORDS).await;
    }
}

#[tokio::test]
async fn commands_that_were_denied_while_loading_come_back_once_the_default_user_is_fixed() {
    for rules in ["off", "off ~views:* +@all", "off ~oncesink:* +@all"] {
        let mut fixture = fixture("+acl|dryrun", "", rules);
        let warnings = fixture.target.check().await.unwrap().warnings.concat();
        assert!(warnings.contains("the user default may not write"), "{rules}: {warnings}");
        commit(&fixture, None, "1").await;
        restart(&fixture).await;
        // Recent servers load the file with all permissions.
        if fixture.read("EXISTS views:a oncesink:kafka_offsets:entries") != "2" {
            let failure = fixture.rejection(&RECORDS).await;
            assert!(failure.refused && failure.message.contains("left out commands"), "{rules}: {failure}");
        }
        fixture.server.replace_setting(&format!("default {rules}"), "default off ~* &* +@all");
        restart(&fixture).await;
        commit(&fixture, Some("1"), "2").await;
        assert_eq!(fixture.read("MGET views:a views:b"), "2 2");
    }
}

#[tokio::test]
async fn an_offset_never_outlasts_its_data() {
    let fixture = fixture("", "", "off");
    commit(&fixture, None, "1").await;
    assert!(fixture.target.replace(&update(Some("1"), Some("1, claimed"))).await.unwrap());
    restart(&fixture).await;
    fixture.target.accept_damage().await.unwrap();
    let offset = fixture.target.get(&["offset".to_owned()]).await.unwrap();
    assert_eq!(offset[0].is_some(), fixture.read("EXISTS views:a") == "1");
}

#[tokio::test]
async fn entries_without_a_script_counter_are_used_and_an_open_connection_compares_the_counter() {
    let fixture = fixture("", "", "off");
    fixture.run("HSET oncesink:kafka_offsets:entries offset 1");
    fixture.run("ZADD oncesink:kafka_offsets:index 0 offset");
    commit(&fixture, Some("1"), "2").await;
    fixture.run("ZINCRBY oncesink:kafka_offsets:scripts 1 begun");
    let outcome = fixture.commit(&batch(&RECORDS), &update(Some("2"), Some("3"))).await;
    assert!(matches!(outcome, CommitOutcome::Rejected(_)), "{outcome:?}");
    assert_eq!(fixture.read("GET views:a"), "1");
}
