//! The settings of the SQLite store: the file, the offsets table and the lock timeout.

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::config::Durability;
use serde::Deserialize;
use sqlx::sqlite::SqliteConnectOptions;

/// The connection options in `[sinks.<name>.target]`.
#[derive(Clone, Debug, Deserialize)]
pub struct SqliteConfig {
    /// The URL of the file, in the form `sqlite:///absolute/path.db` or `sqlite:relative.db`.
    pub url: String,
    /// The name of the offsets table. The default is `kafka_offsets`. The `oncesink_...` tables are in the
    /// same file.
    #[serde(default)]
    pub offsets: Option<String>,
    /// Whether a commit of rows waits for the disk. Claims always do.
    #[serde(skip)]
    pub durability: Durability,
    /// The maximum wait for the file's write lock.
    #[serde(skip, default = "default_lock_timeout")]
    pub lock: Duration,
}

/// Returns the default lock timeout. It is below every timeout of the framework, so that a locked file can be
/// distinguished from an unresponsive one.
fn default_lock_timeout() -> Duration {
    Duration::from_secs(1)
}

impl SqliteConfig {
    /// Creates a configuration with this URL and defaults for everything else.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            offsets: None,
            durability: Durability::default(),
            lock: default_lock_timeout(),
        }
    }

    /// Sets the name of the offsets table.
    #[must_use]
    pub fn with_offsets(mut self, offsets: impl Into<String>) -> Self {
        self.offsets = Some(offsets.into());
        self
    }

    /// Returns the path of the database file.
    pub(super) fn path(&self) -> Result<PathBuf, Failure> {
        path_of(&self.url).map_err(Failure::fatal)
    }
}

/// Validates a URL without opening the file, so that an error can be reported with the configuration.
///
/// # Errors
/// Returns a description of the problem.
pub fn check_url(url: &str) -> Result<(), String> {
    path_of(url).map(drop)
}

const FORM: &str = "write sqlite:///absolute/path.db or sqlite:relative.db";

/// Returns the path in a URL, as the driver would parse it.
fn path_of(url: &str) -> Result<PathBuf, String> {
    let Some(rest) = url.strip_prefix("sqlite:") else {
        return Err(format!("this is not a SQLite URL; {FORM}"));
    };
    let name = rest.strip_prefix("//").unwrap_or(rest);

    if let Some((name, parameters)) = name.split_once('?') {
        let parameter = parameters.split(['=', '&']).next().unwrap_or_default();
        return Err(if name == ":memory:" || parameters.contains("mode=memory") {
            IN_MEMORY.to_owned()
        } else {
            format!(
                "the url has a parameter {parameter:?}; a SQLite file takes none (a ? in its name is written %3F)"
            )
        });
    }
    if name == ":memory:" {
        return Err(IN_MEMORY.to_owned());
    }
    if name.starts_with("file:") {
        return Err(format!("SQLite would interpret a name that begins with file: as a URI; {FORM}"));
    }

    let options = SqliteConnectOptions::from_str(url).map_err(|_| format!("this names no file; {FORM}"))?;
    let path = options.get_filename();
    if path == Path::new("") || name.ends_with('/') {
        return Err(format!("this names no file; {FORM}"));
    }
    Ok(path.to_owned())
}

const IN_MEMORY: &str = "a database in memory is lost when the process ends, together with its offsets; name a file, as in \
     sqlite:relative.db";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_must_name_a_file() {
        for (url, path) in [
            ("sqlite:///srv/shop.db", "/srv/shop.db"),
            ("sqlite:shop.db", "shop.db"),
            ("sqlite://shop.db", "shop.db"),
            ("sqlite:../a/shop.db", "../a/shop.db"),
            ("sqlite:///srv/a%3Fb%20c.db", "/srv/a?b c.db"),
        ] {
            assert_eq!(path_of(url).unwrap(), Path::new(path), "{url}");
        }
        for (url, expected) in [
            ("sqlite::memory:", "in memory"),
            ("sqlite://:memory:", "in memory"),
            ("sqlite:x?mode=memory", "in memory"),
            ("sqlite:x.db?mode=ro", "parameter \"mode\""),
            ("sqlite:", "names no file"),
            ("sqlite:///", "names no file"),
            ("sqlite:file:x.db", "file:"),
            ("postgres://x", "not a SQLite URL"),
        ] {
            let refused = path_of(url).unwrap_err();
            assert!(refused.contains(expected), "{url}: {refused}");
        }
    }
}
