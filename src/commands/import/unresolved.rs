//! Writes the draft of a configuration whose import was refused.
//!
//! Invariant: a draft cannot run. Its name does not end in `.toml`, and it begins with an option that the
//! parser rejects. That option and the comments contain no secret.

use std::path::Path;

use super::draft::ConfigDraft;
use super::settings::ConnectorSettings;
use crate::exit::CliError;

const OPTION: &str = "resolve_before_running";

/// Writes the draft beside `path`, and returns the error with which the command ends.
pub(super) fn write(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, path: &Path) -> CliError {
    let file = path.with_added_extension("draft");
    if let Err(failed) = super::create(&file, &text(settings, draft)) {
        return failed;
    }

    CliError::configuration(format!(
        "some settings cannot be imported, so only the draft {} was written. Resolve them in that file, \
         remove its option {OPTION}, and rename it to {}:\n{}",
        file.display(),
        path.display(),
        settings.refusal_lines().join("\n")
    ))
}

pub(super) fn text(settings: &mut ConnectorSettings, draft: &mut ConfigDraft) -> String {
    if draft.kind.is_empty() {
        settings.refuse(
            "(target)",
            "the kind of database is not known, and the case of names, rounding and casts depend on it. \
             Import a copy with a supported connection.url to get these options right",
        );
    }
    if draft.tables.is_empty() {
        // The options of the rows are written only with a table.
        draft.tables.push((None, String::new()));
    }

    let mut text = format!(
        "# This draft lacks the settings below, so it may write other rows than the connector.\n\
         # Decide on each of them, and then remove this option.\n{OPTION} = [\n"
    );
    for line in settings.refusal_lines() {
        text += &format!("    {},\n", toml::Value::from(line));
    }
    text += &format!("]\n\n{}\n# What became of the other settings:\n", draft.text());

    let others = settings.outcomes().into_iter().filter(|one| !one.is_refused());
    let notes = others.map(|one| format!("{}: {}", one.setting, one.says));
    for note in notes.chain(settings.commands().iter().cloned()) {
        text += &format!("# {}\n", note.replace(char::is_control, " "));
    }
    text
}
