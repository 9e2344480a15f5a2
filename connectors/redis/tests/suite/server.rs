//! Logins, TLS, restarts, and the servers that are refused.

use std::time::Duration;

use oncesink::Class;
use oncesink::entries::{CommitOutcome, EntryTarget, EntryUpdate};
use oncesink_redis::Redis;
use oncesink_test_support::documents::Page;
use oncesink_test_support::redis::RedisServer;
use oncesink_test_support::tls::Authority;
use oncesink_test_support::{eventually, free_port};

use crate::fixture::{COUNT, Fixture, batch, section, update};

const DEADLINE: Duration = Duration::from_secs(120);
const RECORD: &str = r#"{"k":"a","n":1}"#;

fn with_settings(settings: &[(&str, &str)]) -> Fixture {
    let server = RedisServer::start_with(settings);
    let target = format!("url = '{}'", server.url());
    Fixture::on(server, &target, COUNT)
}

async fn problems(target: &Redis) -> String {
    target.check().await.unwrap().problems.join("\n")
}

#[tokio::test]
async fn a_server_that_could_lose_the_offsets_is_refused() {
    for (setting, expected) in [
        (("maxmemory-policy", "allkeys-lru"), "could evict the offsets"),
        (("maxmemory-policy", "allkeys-random"), "could evict the offsets"),
        (("cluster-enabled", "yes"), "cluster mode is not supported"),
    ] {
        let fixture = with_settings(&[setting, ("cluster-port", &free_port().to_string())]);
        assert!(problems(&fixture.target).await.contains(expected), "{setting:?}");
        assert!(fixture.rejection(&[RECORD]).await.message.contains(expected), "{setting:?}");
    }
    with_settings(&[("maxmemory-policy", "volatile-lru")]).write(&[RECORD]).await;
}

#[tokio::test]
async fn an_eviction_policy_that_is_set_later_stops_an_open_connection() {
    let fixture = Fixture::new(COUNT);
    fixture.write(&[RECORD]).await;
    fixture.run("CONFIG SET maxmemory-policy allkeys-lfu");
    let failure = eventually(DEADLINE, || async { fixture.target.get(&["a".to_owned()]).await.err() }).await;
    assert!(failure.refused && failure.message.contains("allkeys-lfu"), "{failure}");
    fixture.run("CONFIG SET maxmemory-policy noeviction");
    fixture.write(&[RECORD]).await;
}

#[tokio::test]
async fn a_replica_is_not_used_until_it_is_promoted() {
    let (fixture, primary) = (Fixture::new(COUNT), RedisServer::start());
    primary.freeze();
    fixture.write(&[RECORD]).await;
    fixture.run(&format!("REPLICAOF 127.0.0.1 {}", primary.port()));
    assert_eq!(fixture.rejection(&[RECORD]).await.class, Class::WrongServer);
    assert_eq!(fixture.target.get(&["a".to_owned()]).await.unwrap_err().class, Class::WrongServer);
    fixture.run("REPLICAOF NO ONE");
    fixture.write(&[RECORD]).await;
}

#[tokio::test]
async fn data_and_entries_survive_a_crash_together() {
    let fixture = with_settings(&[("appendfsync", "always")]);
    let outcome = fixture.commit(&batch(&[RECORD]), &update(None, Some("1"))).await;
    assert!(matches!(outcome, CommitOutcome::Committed));
    fixture.server.kill9();
    let keys = ["offset".to_owned()];
    assert_eq!(fixture.target.get(&keys).await.unwrap_err().class, Class::Transient);
    fixture.server.restart();
    assert_eq!(fixture.target.get(&keys).await.unwrap(), [Some("1".to_owned())]);
    assert_eq!(fixture.read("GET n:a"), "1");
}

#[tokio::test]
async fn a_cancelled_commit_is_not_sent_again_and_its_reply_reaches_nobody() {
    let fixture = Fixture::new(COUNT);
    fixture.write(&[RECORD]).await;
    fixture.server.freeze();
    let (batch, nothing) = (batch(&[RECORD]), EntryUpdate::default());
    assert!(tokio::time::timeout(Duration::from_millis(50), fixture.commit(&batch, &nothing)).await.is_err());
    fixture.server.thaw();
    assert_eq!(fixture.target.get(&["a".to_owned()]).await.unwrap(), [None]);
    assert!(["1", "2"].contains(&&*fixture.read("GET n:a")));
}

#[tokio::test]
async fn check_explains_the_persistence() {
    for (settings, expected, warns) in [
        (&[("appendfsync", "always"), ("aof-load-truncated", "no")][..], "loses no committed batch", false),
        (&[("aof-load-truncated", "no")], "appendfsync everysec: a crash can lose the latest batches", false),
        (
            &[("appendfsync", "always"), ("no-appendfsync-on-rewrite", "yes"), ("aof-load-truncated", "no")],
            "during a rewrite or a snapshot can lose",
            false,
        ),
        (&[], "appendfsync everysec", false),
        (&[("appendonly", "no"), ("save", "60 1")], "snapshots only", false),
        (&[("appendonly", "no")], "no persistence", true),
    ] {
        let check = with_settings(settings).target.check().await.unwrap();
        assert!(check.problems.is_empty() && check.warnings.is_empty() != warns, "{check:?}");
        assert!([check.warnings, check.notes].concat()[0].contains(expected), "{expected}");
    }
}

#[tokio::test]
async fn the_documented_permissions_suffice_and_check_names_a_missing_one() {
    let page = Page::read("docs/guides/redis-servers.md");
    let (_, rules) = page.blocks("text")[0].trim().split_once(">secret ").unwrap();
    let fixture = Fixture::with_user(rules, "[{ command = 'incrby', key = 'views:${value.k}' }]");
    fixture.run("CONFIG SET aof-load-truncated no");
    let check = fixture.target.check().await.unwrap();
    assert!(check.problems.is_empty() && check.warnings.is_empty(), "{check:?}");
    fixture.run("ACL SETUSER app -config|get -acl|dryrun");
    let check = fixture.target.check().await.unwrap();
    assert!(check.warnings[0].contains("+acl|dryrun"), "{check:?}");

    let rules = format!("{rules} -config|get -acl|dryrun -bgrewriteaof");
    let fixture = Fixture::with_user(&rules, "[{ command = 'incrby', key = 'views:${value.k}' }]");
    let check = fixture.target.check().await.unwrap();
    assert!(
        check.warnings[0].contains("+config|get") && check.warnings[1].contains("+acl|dryrun"),
        "{check:?}"
    );
    assert!(check.notes[0].contains("may not run CONFIG GET"), "{check:?}");
    let outcome = fixture.commit(&batch(&[RECORD]), &update(None, Some("1"))).await;
    assert!(matches!(outcome, CommitOutcome::Committed), "{outcome:?}");
    assert_eq!(fixture.target.scan("a", "z", 1).await.unwrap().len(), 1);
    fixture.run("ACL SETUSER app -incrby -zrem");
    let problems = problems(&fixture.target).await;
    assert!(problems.contains("grant +incrby") && problems.contains("~oncesink:* +zrem"), "{problems}");
}

#[tokio::test]
async fn a_password_is_read_again_and_never_shown() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("password");
    std::fs::write(&file, "hunter1").unwrap();
    let server = RedisServer::start_with(&[("user", "app on >hunter2 ~* +@all")]);
    let target = format!(
        "url = 'redis://app@127.0.0.1:{}/3', password = '${{file:{}}}'",
        server.port(),
        file.display()
    );
    let fixture = Fixture::on(server, &target, COUNT);
    let failure = fixture.rejection(&[RECORD]).await;
    assert!(failure.refused && failure.message.contains("WRONGPASS"), "{failure}");
    assert!(problems(&fixture.target).await.contains("WRONGPASS"));
    assert!(!format!("{failure:?} {:?}", fixture.target).contains("hunter"));
    std::fs::write(&file, "hunter2\n").unwrap();
    fixture.write(&[RECORD]).await;
    assert!(fixture.read("INFO keyspace").contains("db3:keys=2"));
}

#[tokio::test]
async fn tls_verifies_the_server_and_presents_a_client_certificate() {
    let (folder, authority, port) = (tempfile::tempdir().unwrap(), Authority::new("ours"), free_port());
    let file = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).display().to_string()
    };
    let (server, client) = (authority.issue("server", &["127.0.0.1"]), authority.issue("client", &[]));
    let (ours, other) =
        (file("ca", &authority.certificate()), file("other", &Authority::new("other").certificate()));
    let identity = format!("cert={}&key={}", file("cert", &client.certificate), file("key", &client.key));
    let server = RedisServer::start_with(&[
        ("tls-port", &port.to_string()),
        ("tls-ca-cert-file", &ours),
        ("tls-cert-file", &file("server-cert", &server.certificate)),
        ("tls-key-file", &file("server-key", &server.key)),
    ]);
    let url = |host: &str, parameters: &str| format!("url = 'rediss://{host}:{port}?{parameters}'");
    for wrong in [
        url("127.0.0.1", &identity),
        url("127.0.0.1", &format!("cacert={other}&{identity}")),
        url("localhost", &format!("cacert={ours}&{identity}")),
    ] {
        let target = Redis::new(&section(&wrong, COUNT).unwrap()).unwrap();
        assert!(problems(&target).await.contains("TLS handshake"), "{wrong}");
    }
    let fixture = Fixture::on(server, &url("127.0.0.1", &format!("cacert={ours}&{identity}")), COUNT);
    fixture.write(&[RECORD]).await;
    assert_eq!(fixture.target.check().await.unwrap().encryption.as_deref(), Some("TLS"));

    let sentinel_port = free_port();
    let in_folder = |name: &str| folder.path().join(name).display().to_string();
    let _sentinel = RedisServer::start_with(&[
        ("sentinel", &format!("monitor main 127.0.0.1 {port} 1")),
        ("tls-replication", "yes"),
        ("tls-port", &sentinel_port.to_string()),
        ("tls-ca-cert-file", &ours),
        ("tls-cert-file", &in_folder("server-cert")),
        ("tls-key-file", &in_folder("server-key")),
    ]);
    let target = format!("url = 'rediss+sentinel://127.0.0.1:{sentinel_port}/main?cacert={ours}&{identity}'");
    let fixture = Fixture::on(fixture.server, &target, COUNT);
    fixture.write(&[RECORD]).await;
    assert_eq!(fixture.read("GET n:a"), "2");
}
