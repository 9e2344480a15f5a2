//! The texts of a configuration: one file, or all TOML files of a directory.
//!
//! Invariant: the order of the files does not matter. No file overrides another, and a sink is in one file.

use std::path::{Path, PathBuf};

use figment::value::{Dict, Value};

use super::error::{ConfigError, ConfigProblems, Location};
use super::layers::{self, OptionLocations};
use super::text;

/// The sections whose entries are sinks.
const SINK_SECTIONS: [&str; 2] = ["sinks", "relays"];

/// The files of a configuration, which have been read but not parsed.
#[derive(Clone)]
pub struct ConfigFiles {
    /// The file or the directory, for messages.
    pub(super) name: String,
    /// The directory to which the paths of schema files are relative.
    pub(super) directory: PathBuf,
    /// The name and the text of each file.
    files: Vec<(String, String)>,
}

impl ConfigFiles {
    /// Wraps the text of one file.
    pub fn of_text(text: &str, name: &str) -> Self {
        let directory = Path::new(name).parent().map(Path::to_owned).unwrap_or_default();
        Self { name: name.to_owned(), directory, files: vec![(name.to_owned(), text.to_owned())] }
    }

    /// Reads a file, or the files of a directory whose names end in `.toml`. It follows links and ignores
    /// hidden entries, because a volume of Kubernetes has both.
    ///
    /// # Errors
    /// Fails if a file cannot be read as text, or if a directory has no such file.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let name = path.display().to_string();
        if !path.is_dir() {
            return Ok(Self::of_text(&text::read(path)?, &name));
        }

        let error = |message: String| ConfigError::one(&Location::file(&name), message);
        let paths = toml_files(path).map_err(|cause| error(format!("cannot be read: {cause}")))?;
        if paths.is_empty() {
            return Err(error("this directory has no file whose name ends in .toml; add one".to_owned()));
        }

        let files = paths.iter().map(|path| Ok((path.display().to_string(), text::read(path)?)));
        let files = files.collect::<Result<_, ConfigError>>()?;
        Ok(Self { name, directory: path.to_owned(), files })
    }

    /// Checks that a new file does not conflict with the files that are already in its directory.
    ///
    /// # Errors
    /// Fails for each conflict, and if one of the other files cannot be read or parsed.
    pub fn check_addition(directory: &Path, path: &Path, text: &str) -> Result<(), ConfigError> {
        if toml_files(directory).is_ok_and(|paths| paths.is_empty()) {
            return Ok(());
        }

        let mut all = Self::read(directory)?;
        all.files.push((path.display().to_string(), text.to_owned()));

        let mut problems = ConfigProblems::default();
        all.merge(&mut problems)?;
        problems.or(Some(()))
    }

    /// Replaces the text of each file.
    #[must_use]
    pub fn map_texts(mut self, change: impl Fn(&str) -> String) -> Self {
        self.files.iter_mut().for_each(|(_, text)| *text = change(text));
        self
    }

    /// Returns the file that has a sink's section, or else the first file.
    pub fn file_of_sink(&self, sink: &str) -> Option<&Path> {
        let has_sink = |(name, text): &&(String, String)| {
            let parsed = layers::parse(text, name, &mut ConfigProblems::default());
            parsed.is_ok_and(|(_, locations)| locations.contains_key(&["sinks", sink].map(str::to_owned)[..]))
        };
        self.files.iter().find(has_sink).or(self.files.first()).map(|(name, _)| Path::new(name))
    }

    /// Parses the files, and merges their options. Conflicts are added to `problems`.
    pub(super) fn merge(
        &self,
        problems: &mut ConfigProblems,
    ) -> Result<(Dict, OptionLocations), ConfigError> {
        let mut all = Dict::new();
        let mut all_locations = OptionLocations::new();
        for (name, text) in &self.files {
            let (options, locations) = layers::parse(text, name, problems)?;

            let mut conflicts = Vec::new();
            add_options(&mut all, options, &[], &mut conflicts);
            for path in conflicts {
                if let (Some(first), Some(second)) = (all_locations.get(&path), locations.get(&path)) {
                    problems.add(second, describe_conflict(&path, first));
                }
            }

            for (path, location) in locations {
                all_locations.entry(path).or_insert(location);
            }
        }
        Ok((all, all_locations))
    }
}

fn toml_files(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let name = entry?.file_name();
        if name.as_encoded_bytes().ends_with(b".toml") && !name.as_encoded_bytes().starts_with(b".") {
            paths.push(directory.join(name));
        }
    }
    paths.sort();
    Ok(paths)
}

/// Adds the options of one file to the table at `parents`, and collects the paths that conflict.
fn add_options(all: &mut Dict, options: Dict, parents: &[String], conflicts: &mut Vec<Vec<String>>) {
    for (key, value) in options {
        let path = [parents, std::slice::from_ref(&key)].concat();
        match (all.get_mut(&key), value) {
            (None, value) => drop(all.insert(key, value)),
            (Some(_), _) if is_sink(&path) => conflicts.push(path),
            (Some(Value::Dict(_, earlier)), Value::Dict(_, inner)) => {
                add_options(earlier, inner, &path, conflicts)
            }
            (Some(earlier), value) if *earlier == value => {}
            (Some(_), _) => conflicts.push(path),
        }
    }
}

fn is_sink(path: &[String]) -> bool {
    matches!(path, [section, _] if SINK_SECTIONS.contains(&section.as_str()))
}

/// The message quotes no value, because that may be a password.
pub(super) fn describe_conflict(path: &[String], other: &Location) -> String {
    let name = path.join(".");
    if is_sink(path) {
        format!(
            "[{name}] is also in {other}; put all its options into one file, or give one of the two another name"
        )
    } else {
        format!(
            "{name} has another value in {other}; all files share this option, so make the values equal, or run \
             the files in separate processes"
        )
    }
}
