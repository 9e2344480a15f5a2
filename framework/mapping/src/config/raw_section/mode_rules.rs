//! Checks the options of a table mapping against the rules of its write mode.

use oncesink_engine::internal::Decision;

use crate::config::{TableMappingSection, TombstoneAction};
use crate::dialect::capability::{self, OptionRule};
use crate::dialect::mode::Mode;

/// Checks that the options of a table mapping are allowed with its mode. If other options have `implied` the
/// mode, `delete` may be omitted, and a tombstone is then a bad record.
pub(super) fn check(section: &TableMappingSection, implied: bool) -> Result<(), String> {
    let (mode, rules) = (section.mode.name(), capability::rules(section.mode));
    if rules.delete == OptionRule::Must && section.delete.is_none() && !implied {
        return Err(Decision::Tombstone.label(format_args!(
            "mode = {mode:?} needs the option delete, for tombstones (records without a value); set delete \
             = \"tombstone\" to delete the row with their key, or delete = \"none\" to skip them"
        )));
    }

    if rules.key == OptionRule::Not && !section.key.is_empty() {
        return Err(format!(
            "mode = {mode:?} takes no key, because every record becomes a row; remove key, or set mode = \
             \"upsert\" if a record should overwrite the row with its key"
        ));
    }
    if section.key.is_empty() && section.key_from.is_some() && !rules.folds {
        return Err("key_from without key: set key to the key columns".to_owned());
    }

    if rules.tombstone == OptionRule::Not && section.delete == Some(TombstoneAction::Tombstone) {
        return Err(format!(
            "delete = \"tombstone\" requires {}; with mode = {mode:?}, remove it, or set it to \"none\" if \
             tombstones should be skipped and their rows kept",
            modes_with(|rules| rules.tombstone)
        ));
    }
    if rules.accept_unique_indexes == OptionRule::Not && !section.accept_unique_indexes.is_empty() {
        return Err(format!(
            "accept_unique_indexes requires {}; with mode = {mode:?}, remove it",
            modes_with(|rules| rules.accept_unique_indexes)
        ));
    }
    Ok(())
}

/// Returns the modes that allow an option, as in `mode = "upsert" or "update"`.
fn modes_with(key: impl Fn(capability::WriteModeRules) -> OptionRule) -> String {
    let modes = Mode::ALL.iter().filter(|mode| key(capability::rules(**mode)) != OptionRule::Not);
    let names: Vec<String> = modes.map(|mode| format!("{:?}", mode.name())).collect();
    format!("mode = {}", names.join(" or "))
}
