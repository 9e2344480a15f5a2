//! Loads the data that each version in `stored/` has written, checks that all of it is read, and continues.
//!
//! Under `scripts/record`, each test first adds its own files for the new version.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::events::Events;
use super::moved::Moved;
use super::operations::Operations;
use super::pattern::Pattern;
use super::purged::Purged;
use super::remembered::Remembered;
use super::session::{AFTER, BEFORE, Session};
use super::stray_commit::StrayCommit;
use super::target::Target;
use super::{recorded, version_to_record};

/// Records of each partition at the end of a test.
const LATER: i64 = 30;

/// The program that has recorded some versions, and which the suggested commands in their output name.
const RECORDER: &str = "released_ledger";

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

/// Returns the folders of the versions that have this file. Not every version has every feature.
fn versions_with(file: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(recorded("stored")).expect("the folder");
    let folders = entries.map(|entry| entry.expect("an entry").path());
    let versions = Vec::from_iter(folders.filter(|version| version.join(file).exists()));

    assert!(!versions.is_empty(), "no version has {file}");
    versions
}

/// Creates the folder of the version that is being recorded, if there is one.
fn new_version() -> Option<PathBuf> {
    let version = recorded("stored").join(version_to_record()?);
    fs::create_dir_all(&version).expect("creating the folder");
    Some(version)
}

/// Reads a stored text and puts the names of this test in place of its placeholders.
fn read(file: &Path, words: &[(String, String)]) -> String {
    let text = fs::read_to_string(file).expect("a text").replace(RECORDER, "oncesink");
    words.iter().fold(text, |text, (word, here)| text.replace(word, here))
}

/// Stores a text with placeholders in place of the names of this test.
fn write(file: &Path, text: String, words: &[(String, String)]) {
    fs::write(file, words.iter().fold(text, |text, (word, here)| text.replace(here, word))).expect("writing");
}

async fn open_and_go_on(kind: &'static str) {
    let (dump, status) = (format!("{kind}.sql"), format!("{kind}.status.json"));
    if let Some(version) = new_version() {
        let mut session = Session::new(kind).await;
        session.whole().await;
        let (shown, words) = (session.status().await, session.words().await);
        write(&version.join(&dump), session.place.dump().await, &words);
        write(&version.join(&status), format!("{shown:#}\n"), &words);
    }

    for version in versions_with(&dump) {
        let mut session = Session::new(kind).await;
        session.produce(BEFORE, AFTER).await;
        let words = session.words().await;
        let read = |name: &str| read(&version.join(name), &words);
        session.place.load(&read(&dump)).await;

        let before: Value = serde_json::from_str(&read(&status)).expect("JSON");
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
    let (dump, ledger) = (format!("{kind}.events.sql"), format!("{kind}.events.ledger"));
    if let Some(version) = new_version() {
        let mut events = Events::with_stored_group(kind).await;
        events.whole().await;
        write(&version.join(&dump), events.place.dump().await, &events.words().await);
        if events.has_relay() {
            write(&version.join(&ledger), events.publish_and_dump_ledger().await, &[]);
        }
    }

    for version in versions_with(&dump) {
        let events = Events::with_stored_group(kind).await;
        if events.has_relay() {
            events.restore_ledger(&read(&version.join(&ledger), &[])).await;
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
    if let Some(version) = new_version() {
        let mut scenario = Operations::with_stored_group(kind).await;
        scenario.fill().await;
        let (shown, words) = (scenario.history().await, scenario.words().await);
        write(&version.join(Target::dump_name(kind, "operations")), scenario.target.dump().await, &words);
        write(&version.join(&history), format!("{shown:#}\n"), &words);
    }

    for version in versions_with(&history) {
        let mut scenario = Operations::with_stored_group(kind).await;
        let words = scenario.words().await;
        scenario.target.load(&read(&version.join(Target::dump_name(kind, "operations")), &words)).await;
        let before: Value = serde_json::from_str(&read(&version.join(&history), &words)).expect("JSON");
        let now = scenario.history().await;
        assert!(holds(&now, &before), "{}: {now:#}\nwas {before:#}", version.display());
        scenario.finish().await;
    }
}

async fn continue_in_copy(kind: &'static str) {
    let history = format!("{kind}.moved.history.json");
    if let Some(version) = new_version() {
        let scenario = Moved::new(kind).await;
        scenario.fill().await;
        let (shown, words) = (scenario.history().await, scenario.words().await);
        write(&version.join(Target::dump_name(kind, "moved")), scenario.target.dump().await, &words);
        write(&version.join(&history), format!("{shown:#}\n"), &words);
    }

    for version in versions_with(&history) {
        let scenario = Moved::new(kind).await;
        let words = scenario.words().await;
        scenario.target.load(&read(&version.join(Target::dump_name(kind, "moved")), &words)).await;

        let before: Value = serde_json::from_str(&read(&version.join(&history), &words)).expect("JSON");
        let now = scenario.history().await;
        assert!(holds(&now, &before), "{}: {now:#}\nwas {before:#}", version.display());
        scenario.finish().await;
    }
}

async fn continue_after_stray_commit() {
    const DUMP: &str = "mysql.stray-commit.sql";
    if let Some(version) = new_version() {
        let scenario = StrayCommit::new().await;
        scenario.fill().await;
        write(&version.join(DUMP), scenario.place.dump().await, &scenario.words().await);
    }

    for version in versions_with(DUMP) {
        let scenario = StrayCommit::new().await;
        scenario.place.load(&read(&version.join(DUMP), &scenario.words().await)).await;
        scenario.finish().await;
    }
}

async fn continue_with_remembered_facts(kind: &'static str) {
    let dump = Target::dump_name(kind, "remembered");
    if let Some(version) = new_version() {
        let scenario = Remembered::new(kind).await;
        scenario.fill().await;
        write(&version.join(&dump), scenario.target.dump().await, &scenario.words().await);
    }

    for version in versions_with(&dump) {
        let scenario = Remembered::new(kind).await;
        scenario.target.load(&read(&version.join(&dump), &scenario.words().await)).await;
        scenario.finish().await;
    }
}

async fn continue_with_members(kind: &'static str) {
    let dump = Target::dump_name(kind, "pattern");
    if let Some(version) = new_version() {
        let scenario = Pattern::new(kind).await;
        scenario.fill().await;
        write(&version.join(&dump), scenario.place.dump().await, &scenario.words().await);
    }

    for version in versions_with(&dump) {
        let scenario = Pattern::new(kind).await;
        scenario.place.load(&read(&version.join(&dump), &scenario.words().await)).await;
        scenario.finish().await;
    }
}

async fn continue_after_purged_gap(kind: &'static str) {
    let dump = Target::dump_name(kind, "purged");
    if let Some(version) = new_version() {
        let scenario = Purged::new(kind).await;
        scenario.fill().await;
        write(&version.join(&dump), scenario.place.dump().await, &scenario.words().await);
    }

    for version in versions_with(&dump) {
        let scenario = Purged::new(kind).await;
        scenario.place.load(&read(&version.join(&dump), &scenario.words().await)).await;
        scenario.finish().await;
    }
}

mod redis {
    #[tokio::test(flavor = "multi_thread")]
    async fn overridden_offsets_and_stops_of_earlier_versions_stay_in_force() {
        super::continue_with_remembered_facts("redis").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("redis").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_sink_that_an_earlier_version_has_moved_continues_in_the_copy() {
        super::continue_in_copy("redis").await;
    }
}

mod postgres {
    #[tokio::test(flavor = "multi_thread")]
    async fn the_members_of_a_pattern_of_earlier_versions_stay_in_force() {
        super::continue_with_members("postgres").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn keys_new_fields_and_overridden_offsets_of_earlier_versions_stay_in_force() {
        super::continue_with_remembered_facts("postgres").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("postgres").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_sink_that_an_earlier_version_has_moved_continues_in_the_copy() {
        super::continue_in_copy("postgres").await;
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
    async fn the_members_of_a_pattern_of_earlier_versions_stay_in_force() {
        super::continue_with_members("mysql").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn keys_new_fields_and_overridden_offsets_of_earlier_versions_stay_in_force() {
        super::continue_with_remembered_facts("mysql").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("mysql").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_sink_that_an_earlier_version_has_moved_continues_in_the_copy() {
        super::continue_in_copy("mysql").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stop_after_a_stray_commit_stays_in_force() {
        super::continue_after_stray_commit().await;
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
    async fn the_members_of_a_pattern_of_earlier_versions_stay_in_force() {
        super::continue_with_members("sqlite").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stop_for_a_purged_tombstone_stays_in_force() {
        super::continue_after_purged_gap("sqlite").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn keys_new_fields_and_overridden_offsets_of_earlier_versions_stay_in_force() {
        super::continue_with_remembered_facts("sqlite").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn pauses_events_and_dead_letters_of_earlier_versions_stay_in_force() {
        super::continue_operations("sqlite").await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_sink_that_an_earlier_version_has_moved_continues_in_the_copy() {
        super::continue_in_copy("sqlite").await;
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
