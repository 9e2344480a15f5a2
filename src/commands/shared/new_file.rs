//! Chooses the configuration file that `init` or `import` writes, and the SQL file beside it.

use std::path::{Path, PathBuf};

use oncesink::internal::config::ConfigFiles;

use crate::exit::CliError;

/// Returns the path of the new file. If `--config` names a directory, that is a file in it.
pub(crate) fn choose_path(config: &Path, name: &str) -> Result<PathBuf, CliError> {
    if config.is_dir() {
        let words =
            name.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').filter(|word| !word.is_empty());
        let stem = Vec::from_iter(words).join("_");
        return Ok(config.join(format!("{}.toml", if stem.is_empty() { "oncesink" } else { &stem })));
    }

    if config.as_os_str().as_encoded_bytes().ends_with(b"/") {
        let message = format!("--config: there is no directory {}. Create it first", config.display());
        return Err(CliError::configuration(message));
    }
    Ok(config.to_owned())
}

/// Refuses a new file with which the directory in `--config` could no longer be loaded.
pub(crate) fn check_conflicts(config: &Path, path: &Path, text: &str) -> Result<(), CliError> {
    // The caller reports a file that already exists.
    if !config.is_dir() || path.exists() {
        return Ok(());
    }

    ConfigFiles::check_addition(config, path, text).map_err(|error| {
        CliError::configuration(format!("the directory would be invalid, so nothing was written:\n{error}"))
    })
}

/// Returns the path of the SQL file with the table definitions that belongs to a configuration file.
pub(crate) fn tables_beside(config: &Path) -> PathBuf {
    config.with_extension("sql")
}
