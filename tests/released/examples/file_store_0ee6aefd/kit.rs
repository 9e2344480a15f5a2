//! Runs the conformance kit on the directory. It needs no server.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use oncesink::testing::{EntryFixture, Kit};
use oncesink::{Failure, async_trait};

use super::directory::Directory;

/// Returns the committed lines of a directory, in order.
pub(crate) fn read_lines(path: &Path) -> io::Result<Vec<String>> {
    let mut lines = Vec::new();
    for number in 1_u64.. {
        match fs::read_to_string(path.join(format!("{number:020}.jsonl"))) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => break,
            text => lines.extend(text?.lines().skip(1).map(str::to_owned)),
        }
    }
    Ok(lines)
}

/// Creates each target in a subdirectory of this one.
struct Fixture(PathBuf);

#[async_trait]
impl EntryFixture for Fixture {
    type Target = Directory;

    async fn open(&self, name: &str) -> Result<Directory, Failure> {
        fs::create_dir(self.0.join(name)).map_err(|error| Failure::fatal(error.to_string()))?;
        Ok(Directory::at(self.0.join(name)))
    }

    async fn rows(&self, target: &Directory) -> Result<Vec<String>, Failure> {
        let lines = read_lines(&target.path).map_err(|error| Failure::fatal(error.to_string()))?;
        Ok(lines.iter().filter_map(|line| Some(line.split_once("\"value\":")?.1.to_owned())).collect())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn it_passes_the_conformance_kit() -> io::Result<()> {
    let root = tempfile::tempdir()?;
    Kit::entries(Fixture(root.path().into())).run::<_, super::sink::LineSink>().await.assert_all_passed();
    Ok(())
}
