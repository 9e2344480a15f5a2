//! A batch changes everything or nothing. `Fixture::bad` and `Fixture::rejection` compare all keys, values
//! and expiries before and after.

use oncesink::Class;
use oncesink::entries::{CommitOutcome, EntryTarget, EntryUpdate};

use crate::fixture::{COUNT, Fixture, batch, update};

/// The field `op` of a record selects a command.
const ANY: &str = "[
    { when = { 'value.op' = 'set' }, command = 'set', key = '${value.k}', value = 'value.n' },
    { when = { 'value.op' = 'del' }, command = 'del', key = '${value.k}' },
    { when = { 'value.op' = 'hset' }, command = 'hset', key = '${value.k}', fields.f = 'value.n', expire = '1 h' },
    { when = { 'value.op' = 'incrby' }, command = 'incrby', key = '${value.k}', amount = 'value.n', expire = '1 h' },
    { when = { 'value.op' = 'hincrby' }, command = 'hincrby', key = '${value.k}', field = 'f', amount = 'value.n' },
    { when = { 'value.op' = 'zadd' }, command = 'zadd', key = '${value.k}', member = 'm', score = 'value.n' },
    { when = { 'value.op' = 'zincrby' }, command = 'zincrby', key = '${value.k}', member = 'm', amount = 'value.n' },
    { when = { 'value.op' = 'xadd' }, command = 'xadd', key = '${value.k}', fields.f = 'value.n' },
]";

/// Turns `incrby a 1, del a 0` into records for [`ANY`].
fn records(commands: &str) -> Vec<String> {
    let record = |command: &str| {
        let [op, key, number] = Vec::from_iter(command.split(' '))[..] else { panic!("{command}") };
        format!(r#"{{"op":"{op}","k":"{key}","n":"{number}"}}"#)
    };
    commands.split(", ").map(record).collect()
}

#[tokio::test]
async fn a_batch_is_applied_only_if_the_entries_are_as_expected() {
    let fixture = Fixture::new(COUNT);
    let batch = batch(&[r#"{"k":"a","n":1}"#]);
    for (expected, written, commits) in [
        (Some("0"), Some("1"), false),
        (None, Some("1"), true),
        (None, Some("1"), false),
        (Some(""), Some("2"), false),
        (Some("1"), None, true),
        (Some("1"), Some("2"), false),
    ] {
        match fixture.commit(&batch, &update(expected, written)).await {
            CommitOutcome::Committed => assert!(commits, "{expected:?}"),
            other => assert!(!commits && matches!(other, CommitOutcome::Conflict), "{other:?}"),
        }
    }
    assert_eq!((fixture.read("GET n:a"), fixture.keys().join(" ")), ("2".to_owned(), "n:a".to_owned()));
}

#[tokio::test]
async fn the_increments_before_a_failing_counter_are_taken_back() {
    let fixture = Fixture::new(ANY);
    for command in ["SET a 5 EX 100", "SET b 0", "SET c -3", "HSET hash f 1", "SET text 1.0"] {
        fixture.run(command);
    }
    let good = "incrby a 2, incrby new 1, incrby b 0, incrby c -4, incrby a -9, set s 1";
    assert_eq!(fixture.bad(&records(&format!("{good}, incrby hash 1"))).await, [(6, "wrong_type")]);
    assert_eq!(fixture.bad(&records(&format!("{good}, incrby text 1"))).await, [(6, "not_a_number")]);
    fixture.write(&records(good)).await;
    assert_eq!(fixture.read("MGET a b c new s"), "-2 0 -7 1 1");
    assert_eq!(fixture.read("TTL new"), "3600");
}

#[tokio::test]
async fn a_command_that_would_fail_is_found_before_the_first_write() {
    let fixture = Fixture::new(ANY);
    for command in [
        "RPUSH list x",
        "SET kept 1 EX 100",
        "HSET text f 01",
        "HSET full f 9223372036854775807",
        "ZADD infinite inf m",
        "ZADD large 9007199254740991 m",
        "XADD used 18446744073709551615-18446744073709551615 f 1",
    ] {
        fixture.run(command);
    }
    for (command, code) in [
        ("set list 1", "wrong_type"),
        ("hset list 1", "wrong_type"),
        ("hincrby list 1", "wrong_type"),
        ("zadd list 1", "wrong_type"),
        ("zincrby list 1", "wrong_type"),
        ("xadd list 1", "wrong_type"),
        ("zadd h 1", "wrong_type"),
        ("hincrby text 1", "not_a_number"),
        ("hincrby full 1", "out_of_range"),
        ("zincrby infinite -1", "out_of_range"),
        ("zincrby large 2", "out_of_range"),
        ("xadd used 1", "out_of_range"),
    ] {
        let commands = format!("del kept 0, hset h 1, xadd x 1, incrby n 1, {command}");
        assert_eq!(fixture.bad(&records(&commands)).await, [(4, code)], "{command}");
    }
}

/// The server itself is the reference: the same commands are sent one by one to another key.
#[tokio::test]
async fn a_batch_fails_exactly_where_its_commands_would() {
    const NUMBERS: [i64; 9] =
        [0, 1, -1, 999_999_999, -1_000_000_000, i64::MAX, i64::MIN, i64::MAX - 1, i64::MIN + 1];
    let fixture = Fixture::new(ANY);
    let (mut reference, mut seed) = (fixture.server.connect(), 1u64);
    let mut pick = |count: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) as usize % count
    };
    let mut failures = 0;
    for round in 0..300 {
        let (names, get) = [
            (&["incrby"][..], "GET ours"),
            (&["incrby", "incrby", "set", "del"], "GET ours"),
            (&["hincrby", "hincrby", "hset", "del"], "HGET ours f"),
        ][round % 3];
        fixture.run("DEL ours theirs");
        for _ in 0..2 {
            let (mut commands, mut fails) = (Vec::new(), false);
            while commands.len() < 3 && !fails {
                let (name, number) = (names[pick(names.len())], NUMBERS[pick(NUMBERS.len())]);
                commands.push(format!("{name} ours {number}"));
                let mut command = oncesink_test_support::redis::cmd(name);
                command.arg("theirs").arg(name.starts_with('h').then_some("f"));
                fails = command.arg((name != "del").then_some(number)).exec(&mut reference).is_err();
            }
            if fails {
                let bad = fixture.bad(&records(&commands.join(", "))).await;
                commands.pop();
                assert_eq!(bad, [(commands.len() as i64, "out_of_range")], "{commands:?}");
                failures += 1;
            }
            if !commands.is_empty() {
                fixture.write(&records(&commands.join(", "))).await;
            }
            assert_eq!(fixture.read(get), fixture.read(&get.replace("ours", "theirs")), "{commands:?}");
        }
    }
    assert!(failures > 50, "{failures}");
}

#[tokio::test]
async fn a_record_is_not_blamed_for_the_effects_of_a_bad_one() {
    let fixture = Fixture::new(
        "[{ command = 'incrby', key = 'total', amount = 'value.n' }, { command = 'incrby', key = '${value.k}' }]",
    );
    fixture.run("RPUSH list x");
    let [bad, good] = ["list", "a"].map(|key| format!(r#"{{"k":"{key}","n":9223372036854775807}}"#));
    assert_eq!(fixture.bad(&[&bad, &good, &bad]).await, [(0, "wrong_type"), (2, "wrong_type")]);
    fixture.write(&[good]).await;
}

#[tokio::test]
async fn a_missing_permission_changes_nothing() {
    let commands = records("incrby old 1, incrby new 1, set s 1, hincrby h 1, xadd x 1, incrby locked 1");
    let commands = Vec::from_iter(commands.iter().map(String::as_str));
    for (rules, expected) in [
        ("~* +@all -xadd", "XADD"),
        ("~* +@all -pexpire", "PEXPIRE"),
        ("~* +@all -incrby", "INCRBY"),
        ("~* +@all -hget", "HGET"),
        ("~* +@all -zadd", "ZADD"),
        ("~* +@all -eval", "EVAL"),
        ("~* +@all -incrby (~old ~new +incrby)", "INCRBY"),
        ("~oncesink:* ~old +@all", "one of the sink's keys"),
    ] {
        let fixture = Fixture::with_user("", ANY);
        let (plain, selector) = rules.split_at(rules.find('(').unwrap_or(rules.len()));
        let words = plain.split(' ').chain([selector]).filter(|word| !word.is_empty());
        fixture.server.execute(&Vec::from_iter(["ACL", "SETUSER", "app"].into_iter().chain(words)));
        fixture.run("MSET old 1 locked 1");
        fixture.run("HSET h f 1");
        let failure = fixture.rejection(&commands).await;
        assert!(failure.refused && failure.message.contains(expected), "{rules}: {failure}");
        assert!(!failure.message.contains("locked"), "{failure}");
    }
}

#[tokio::test]
async fn a_full_memory_rejects_data_but_not_entries() {
    let fixture = Fixture::new(COUNT);
    fixture.run("CONFIG SET maxmemory 1");
    let failure = fixture.rejection(&[r#"{"k":"a","n":1}"#]).await;
    assert!(failure.class == Class::Transient && failure.message.contains("out of memory"), "{failure}");
    assert!(fixture.target.replace(&update(None, Some("paused"))).await.unwrap());
}

#[tokio::test]
async fn a_full_memory_accepts_a_batch_that_only_deletes() {
    let fixture = Fixture::new(ANY);
    fixture.run("MSET a 1 b 1");
    fixture.run("CONFIG SET maxmemory 1");
    let (deletes, mixed) = (batch(&records("del a 0, del b 0")), batch(&records("del a 0, set b 2")));
    let (creates, advances) = (update(None, Some("1")), update(Some("1"), Some("2")));
    assert!(matches!(fixture.commit(&deletes, &creates).await, CommitOutcome::Rejected(_)));
    assert!(fixture.target.replace(&creates).await.unwrap());
    assert!(matches!(fixture.commit(&mixed, &advances).await, CommitOutcome::Rejected(_)));
    assert!(matches!(fixture.commit(&deletes, &advances).await, CommitOutcome::Committed));
    assert_eq!(fixture.read("EXISTS a b"), "0");
}

#[tokio::test]
async fn a_batch_that_crosses_the_memory_limit_is_applied_whole() {
    let fixture = Fixture::new("[{ command = 'xadd', key = 'x', fields.f = { constant = 'x' } }]");
    fixture.write(&["{}"]).await;
    let info = fixture.read("INFO memory");
    let used = info.lines().find_map(|line| line.strip_prefix("used_memory:")).unwrap();
    for room in (1..).map(|step| step * 2_000) {
        fixture.run(&format!("CONFIG SET maxmemory {}", used.parse::<u64>().unwrap() + room));
        match fixture.commit(&batch(&["{}"; 500]), &EntryUpdate::default()).await {
            CommitOutcome::Committed => break,
            _ => assert_eq!(fixture.read("XLEN x"), "1"),
        }
    }
    assert_eq!(fixture.read("XLEN x"), "501");
}

#[tokio::test]
async fn more_values_than_lua_can_unpack_are_written() {
    let fixture = Fixture::new(COUNT);
    let keys = Vec::from_iter((0..9_000).map(|nth| format!("e{nth:04}")));
    let all =
        |value: Option<&str>| Vec::from_iter(keys.iter().map(|key| (key.clone(), value.map(str::to_owned))));
    let batch = batch(&Vec::from_iter(keys.iter().map(|key| format!(r#"{{"k":"{key}","n":1}}"#))));
    for (expected, written, left) in [(None, Some("v"), 8_999), (Some("v"), None, 0)] {
        let mut update = EntryUpdate::default();
        (update.expected, update.writes) = (all(expected), all(written));
        assert!(matches!(fixture.commit(&batch, &update).await, CommitOutcome::Committed));
        assert_eq!(fixture.target.scan("e0000", "e8999", usize::MAX).await.unwrap().len(), left);
    }
    assert_eq!((fixture.read("DBSIZE"), fixture.read("GET n:e8999")), ("9001".to_owned(), "2".to_owned()));

    let wide = format!("{{{}}}", Vec::from_iter(keys.iter().map(|key| format!(r#""{key}":1"#))).join(","));
    let hash = Fixture::new("[{ command = 'hset', key = 'h' }]");
    hash.write(&[&wide]).await;
    assert_eq!(hash.read("HLEN h"), "9000");
    assert_eq!(Fixture::new("[{ command = 'xadd', key = 'x' }]").bad(&[wide]).await, [(0, "too_long")]);
}

#[tokio::test]
async fn entries_without_their_index_are_refused() {
    let fixture = Fixture::new(COUNT);
    fixture.run("HSET oncesink:kafka_offsets:entries other 1");
    assert!(fixture.rejection(&[r#"{"k":"a","n":1}"#]).await.message.contains("was deleted or replaced"));
}
