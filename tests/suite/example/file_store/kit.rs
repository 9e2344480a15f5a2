//! The conformance kit on the directory: what a third party shows of a store and a sink of its own.

use std::path::PathBuf;

use oncesink::store::Store;
use oncesink::testing::{Kit, Target};
use oncesink::{Failure, TopicPartition, async_trait};

use super::directory::Directory;
use super::disk::Disk;
use super::lines::{lines, manifests};
use super::sink::LineSink;
use super::store::FileStore;

/// A folder of its own for every fresh directory.
struct Folder {
    root: tempfile::TempDir,
    made: usize,
}

impl Folder {
    fn new() -> Self {
        Self { root: tempfile::tempdir().expect("a folder"), made: 0 }
    }

    fn path(&self) -> PathBuf {
        self.root.path().join(self.made.to_string())
    }
}

#[async_trait]
impl Target for Folder {
    type Store = FileStore;

    async fn fresh(&mut self) -> Result<(), Failure> {
        self.made += 1;
        self.store("made").await?.on_disk(|directory, _| directory.initialize()).await?.map(drop)
    }

    async fn store(&self, group: &str) -> Result<FileStore, Failure> {
        Ok(FileStore::new(self.path(), group, "kit", Disk::default()))
    }

    /// What was in the records: a line's coordinates are not what a record becomes, and the kit puts the same records at other offsets.
    async fn rows(&self) -> Result<Vec<String>, Failure> {
        let value = |line: &String| line.split_once("\"value\":").map(|(_, value)| value.to_owned());
        Ok(lines(&self.path()).iter().filter_map(value).collect())
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        let of = |letter: &serde_json::Value| {
            let partition = i32::try_from(letter["partition"].as_i64()?).ok()?;
            let place = TopicPartition::new(letter["topic"].as_str()?, partition);
            (letter["group"] == group).then_some((place, letter["offset"].as_i64()?))
        };
        let manifests = manifests(&self.path());
        let letters = manifests.iter().filter_map(|manifest| manifest["added"]["dead_letters"].as_array());
        // One that comes again counts by its coordinates.
        let kept: std::collections::BTreeSet<_> = letters.flatten().filter_map(of).collect();
        Ok(kept.into_iter().collect())
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let step = Directory::new(self.path(), Disk::default()).update_manifest(|next| {
            match (offset, next.row_mut(group, place)) {
                (Some(offset), Some(row)) => row.offset = offset,
                (None, Some(_)) => {
                    next.topic_mut(group, &place.topic).rows.remove(&place.partition);
                }
                (_, None) => return Err(Failure::fatal(format!("{place} has no row"))),
            }
            Ok(())
        });
        step.map_err(Failure::from)?
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_directory_keeps_the_promise() {
    let report = Kit::of(Folder::new()).large(20_000).run::<_, LineSink>().await;
    println!("{report}");
    report.assert_all_passed();
    // As a process of its own would find it.
    assert!(Folder::new().store("g").await.expect("a store").verify().await.is_err(), "made by nobody yet");
}
