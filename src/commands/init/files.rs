//! Writes the files of `init`. Either all of them are created or none, and no file is overwritten.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use oncesink::command_hints::command;
use oncesink::internal::read_text;

use crate::exit::CliError;

/// Fails if one of the files exists. [`NewFilesGuard::write`] would also fail, but only after the topics were
/// sampled.
pub(super) fn must_be_new(paths: &[&Path]) -> Result<(), CliError> {
    match paths.iter().find(|path| path.symlink_metadata().is_ok()) {
        Some(path) => Err(CliError::refused(format!(
            "{} already exists. Move it, or specify another file with --config. {}",
            path.display(),
            how_to_add_a_topic()
        ))),
        None => Ok(()),
    }
}

fn how_to_add_a_topic() -> String {
    format!("To add a topic, list it in topics, and {} prints its CREATE TABLE statement", command("check"))
}

/// The files that an earlier run wrote for the user to review.
pub(super) struct ExistingInitFiles {
    config: String,
    pub(super) sql: String,
}

impl ExistingInitFiles {
    pub(super) fn has_time_zone(&self) -> bool {
        self.config.contains("session_time_zone")
    }

    /// Returns the consumer group of a sink in the file.
    pub(super) fn group(&self, sink: &str) -> Option<String> {
        let file: toml::Table = self.config.parse().ok()?;
        Some(file.get("sinks")?.get(sink)?.get("group")?.as_str()?.to_owned())
    }

    /// Returns `None` unless both files exist.
    pub(super) fn read(config: &Path, sql: &Path) -> Result<Option<Self>, CliError> {
        if !config.exists() || !sql.exists() {
            return Ok(None);
        }

        let read = |path: &Path| {
            read_text(path).map_err(|error| {
                CliError::configuration(format!("{}: cannot be read: {error}", path.display()))
            })
        };
        Ok(Some(Self { config: read(config)?, sql: read(sql)? }))
    }

    /// Refuses a configuration that this run would not write, because its tables may belong in another
    /// database. Comments and the lists of guessed columns are ignored, since they change with the sample.
    pub(super) fn must_match(&self, path: &Path, config: &str) -> Result<(), CliError> {
        let options = |text: &str| {
            let is_ignored = |line: &str| line.starts_with('#') || line.starts_with("guessed_");
            let lines = text.lines().filter(|line| !line.is_empty() && !is_ignored(line));
            Vec::from_iter(lines.map(str::to_owned))
        };
        if options(&self.config) == options(config) {
            return Ok(());
        }
        Err(CliError::refused(format!(
            "{} already exists, and differs from what this command would write. To keep it, run {} in the \
             database and then {}. To start again, remove both files. {}",
            path.display(),
            super::tables_beside(path).display(),
            command("migrate"),
            how_to_add_a_topic()
        )))
    }
}

/// Newly created files, which are removed on drop unless [`NewFilesGuard::keep`] is called.
#[derive(Default)]
pub(super) struct NewFilesGuard(Vec<PathBuf>);

impl NewFilesGuard {
    pub(super) fn write(&mut self, path: &Path, text: &str) -> Result<(), CliError> {
        let failed = |error| {
            CliError::preflight(format!(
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

impl Drop for NewFilesGuard {
    fn drop(&mut self) {
        for path in &self.0 {
            // Ignore this error, because the error that caused the cleanup is the one to report.
            let _ = std::fs::remove_file(path);
        }
    }
}
