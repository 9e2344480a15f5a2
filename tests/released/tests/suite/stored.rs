//! Databases that earlier versions filled, each a folder in `stored/`: opened whole, and gone on with.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::events::Events;
use crate::operations::Operations;
use crate::place::KINDS;
use crate::session::{AFTER, BEFORE, Session};

/// Records of each partition at the end of a test.
const LATER: i64 = 30;

fn folder(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(name)
}

/// Whether all that was told is told now, the same.
fn holds(now: &Value, before: &Value) -> bool {
    match (now, before) {
        (Value::Object(now), Value::Object(before)) => {
            before.iter().all(|(name, value)| now.get(name).is_some_and(|now| holds(now, value)))
        }
        (Value::Array(now), Value::Array(before)) => {
            now.len() == before.len() && now.iter().zip(before).all(|(now, before)| holds(now, before))
        }
        _ => now == before,
    }
}

fn versions() -> Vec<PathBuf> {
    let versions: Vec<PathBuf> = fs::read_dir(folder("stored"))
        .expect("the folder")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    assert!(!versions.is_empty());
    versions
}

/// Reads a stored text and puts the names of this test in place of its placeholders.
fn read(file: &Path, words: &[(String, String)]) -> String {
    let text = fs::read_to_string(file).expect("a text");
    words.iter().fold(text, |text, (word, here)| text.replace(word, here))
}

/// Stores a text with placeholders in place of the names of this test.
fn write(file: &Path, text: String, words: &[(String, String)]) {
    fs::write(file, words.iter().fold(text, |text, (word, here)| text.replace(here, word))).expect("writing");
}

async fn open_and_go_on(kind: &'static str) {
    for version in versions() {
        let mut session = Session::new(kind).await;
        session.produce(BEFORE, AFTER).await;
        let words = session.words().await;
        let read = |name: &str| read(&version.join(name), &words);
        session.place.load(&read(&format!("{kind}.sql"))).await;

        let before: Value = serde_json::from_str(&read(&format!("{kind}.status.json"))).expect("JSON");
        let now = session.status().await;
        assert!(holds(&now, &before), "{}: {now:#}\nwas {before:#}", version.display());
        let events = "SELECT count(*) FROM oncesink_events WHERE kind IN ('skipped', 'resumed', 'reset')";
        assert_eq!(session.place.database.integers(events).await, [3]);

        // Where two partitions wait for a person, the others go on from their offsets.
        session.produce(AFTER, LATER).await;
        session.run("run --until-end", 4).await;
        assert_eq!(session.rows("kept").await, session.expected("kept", &[LATER, LATER]));
        assert_eq!(session.rows("strict").await, session.expected("strict", &[LATER, 7, LATER, 10]));
        session.run("skip strict @strict@/1 --expect 7 --reason known", 0).await;
        session.run("resume strict @strict@/3", 0).await;
        session.run("run --until-end", 0).await;
        assert_eq!(session.rows("strict").await, session.expected("strict", &[LATER; 4]));
        assert_eq!(session.dead_letters().await, [[0, 5], [1, 6]]);

        // Only the view of completeness needs an upgrade.
        session.run("migrate", 0).await;
        session.run("run --until-end", 0).await;
        let complete = "SELECT count(complete_until) FROM oncesink_complete_until";
        assert_eq!(session.place.database.integers(complete).await, [2]);
    }
}

async fn continue_with_events(kind: &'static str) {
    let dump = format!("{kind}.events.sql");
    // The first release had neither an inbox nor a relay.
    let versions = Vec::from_iter(versions().into_iter().filter(|version| version.join(&dump).exists()));
    assert!(!versions.is_empty());
    for version in versions {
        let events = Events::with_stored_group(kind).await;
        if events.has_relay() {
            events.restore_ledger(&read(&version.join(format!("{kind}.events.ledger")), &[])).await;
        }
        events.place.load(&read(&version.join(&dump), &events.words().await)).await;
        events.continue_inbox().await;
        if events.has_relay() {
            events.continue_relay().await;
        }
    }
}

async fn continue_operations(kind: &'static str) {
    let history = format!("{kind}.operations.history.json");
    let versions = Vec::from_iter(versions().into_iter().filter(|version| version.join(&history).exists()));
    assert!(!versions.is_empty());
    for version in versions {
        let mut scenario = Operations::with_stored_group(kind).await;
        let words = scenario.words().await;
        scenario.target.load(&read(&version.join(scenario.target.dump_name()), &words)).await;
        let before: Value = serde_json::from_str(&read(&version.join(&history), &words)).expect("JSON");
        let now = scenario.history().await;
        assert!(holds(&now, &before), "{}: {now:#}\nwas {before:#}", version.display());
        scenario.finish().await;
    }
}

mod redis {
    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("redis").await;
    }
}

mod postgres {
    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("postgres").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_database_of_earlier_versions_opens_whole_and_goes_on() {
        super::open_and_go_on("postgres").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_inbox_and_the_relay_of_earlier_versions_continue() {
        super::continue_with_events("postgres").await;
    }
}

mod mysql {
    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("mysql").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_database_of_earlier_versions_opens_whole_and_goes_on() {
        super::open_and_go_on("mysql").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_inbox_and_the_relay_of_earlier_versions_continue() {
        super::continue_with_events("mysql").await;
    }
}

mod sqlite {
    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("sqlite").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_database_of_earlier_versions_opens_whole_and_goes_on() {
        super::open_and_go_on("sqlite").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_inbox_of_earlier_versions_continues() {
        super::continue_with_events("sqlite").await;
    }
}

/// Fills databases by the version of this tree, for later ones.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes stored/: scripts/released --record NAME"]
async fn record() {
    let name = std::env::var("ONCESINK_RELEASED").expect("the version's name in ONCESINK_RELEASED");
    let version = folder("stored").join(name);
    fs::create_dir_all(&version).expect("making the folder");
    for kind in KINDS.into_iter().chain(["redis"]) {
        let mut scenario = Operations::with_stored_group(kind).await;
        scenario.fill().await;
        let (history, words) = (scenario.history().await, scenario.words().await);
        write(&version.join(scenario.target.dump_name()), scenario.target.dump().await, &words);
        write(&version.join(format!("{kind}.operations.history.json")), format!("{history:#}\n"), &words);
    }
    for kind in KINDS {
        let mut session = Session::new(kind).await;
        session.whole().await;
        let status = serde_json::to_string_pretty(&session.status().await).expect("JSON");
        let words = session.words().await;
        let file = |end: &str| version.join(format!("{kind}.{end}"));
        write(&file("sql"), session.place.dump().await, &words);
        write(&file("status.json"), status, &words);

        let mut events = Events::with_stored_group(kind).await;
        events.whole().await;
        write(&file("events.sql"), events.place.dump().await, &events.words().await);
        if events.has_relay() {
            write(&file("events.ledger"), events.publish_and_dump_ledger().await, &[]);
        }
    }
}
