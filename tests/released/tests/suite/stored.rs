//! Databases that earlier versions filled, each a folder in `stored/`: opened whole, and gone on with.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;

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

async fn open_and_go_on(kind: &'static str) {
    let versions: Vec<PathBuf> = fs::read_dir(folder("stored"))
        .expect("the folder")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    assert!(!versions.is_empty());
    for version in versions {
        let mut session = Session::new(kind).await;
        session.produce(BEFORE, AFTER).await;
        let words = session.words().await;
        let read = |name: &str| {
            let text = fs::read_to_string(version.join(name)).expect("a text");
            words.iter().fold(text, |text, (word, here)| text.replace(word, here))
        };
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

mod postgres {
    #[tokio::test(flavor = "multi_thread")]
    async fn a_database_of_earlier_versions_opens_whole_and_goes_on() {
        super::open_and_go_on("postgres").await;
    }
}

mod mysql {
    #[tokio::test(flavor = "multi_thread")]
    async fn a_database_of_earlier_versions_opens_whole_and_goes_on() {
        super::open_and_go_on("mysql").await;
    }
}

mod sqlite {
    #[tokio::test(flavor = "multi_thread")]
    async fn a_database_of_earlier_versions_opens_whole_and_goes_on() {
        super::open_and_go_on("sqlite").await;
    }
}

/// Fills databases by the version of this tree, for later ones.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes stored/: scripts/released --record NAME"]
async fn record() {
    let name = std::env::var("ONCESINK_RELEASED").expect("the version's name in ONCESINK_RELEASED");
    let version = folder("stored").join(name);
    fs::create_dir_all(&version).expect("making the folder");
    for kind in KINDS {
        let mut session = Session::new(kind).await;
        session.whole().await;
        let status = serde_json::to_string_pretty(&session.status().await).expect("JSON");
        let words = session.words().await;
        for (file, text) in [("sql", session.place.dump()), ("status.json", status)] {
            let text = words.iter().fold(text, |text, (word, here)| text.replace(here, word));
            fs::write(version.join(format!("{kind}.{file}")), text).expect("writing");
        }
    }
}
