//! Files that are new, all or none.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use crate::exit::Failed;

/// Says before any work what [`NewFiles::write`] would say after it.
pub(super) fn must_be_new(paths: &[&Path]) -> Result<(), Failed> {
    match paths.iter().find(|path| path.symlink_metadata().is_ok()) {
        Some(path) => Err(Failed::refused(format!(
            "{} already exists. Move it, or specify another file with --config",
            path.display()
        ))),
        None => Ok(()),
    }
}

/// Removes what it made, unless that is kept.
#[derive(Default)]
pub(super) struct NewFiles(Vec<PathBuf>);

impl NewFiles {
    pub(super) fn write(&mut self, path: &Path, text: &str) -> Result<(), Failed> {
        let failed = |error| {
            Failed::preflight(format!(
                "{}: cannot be written: {error}; specify another file with --config",
                path.display()
            ))
        };
        let mut file = File::create_new(path).map_err(failed)?;
        self.0.push(path.to_owned());
        file.write_all(text.as_bytes()).map_err(failed)
    }

    pub(super) fn keep(mut self) {
        self.0.clear();
    }
}

impl Drop for NewFiles {
    fn drop(&mut self) {
        for path in &self.0 {
            // The failure that led here is the one to tell.
            let _ = std::fs::remove_file(path);
        }
    }
}
