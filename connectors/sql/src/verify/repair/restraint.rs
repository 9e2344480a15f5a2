//! The reasons for which a repair leaves a difference.

use std::collections::BTreeSet;

use oncesink_engine::command_hints::command;
use oncesink_engine::internal::manual::TABLES_WITHOUT_A_KEY;

use super::correction::CORRECTIONS_MAX;
use super::options::RepairOptions;
use crate::verify::doubts::list;
use crate::verify::model::TableModel;
use crate::verify::report::VerificationGap;
use crate::verify::sources::SourcePartition;
use oncesink_mapping::internal::replica::TableObject;

/// Why a repair leaves a single row as it is. [`Self::describe`] has the meaning of each reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Restraint {
    NoRecord,
    NoValue,
    IncompleteRow,
    HigherVersion,
    LaterRecord,
    Ambiguous,
    NotSelected,
    Limit,
}

impl Restraint {
    pub(super) fn describe(self, rows: u64) -> VerificationGap {
        let limit = format!("one repair changes at most {CORRECTIONS_MAX} rows");
        let ambiguous = format!(
            "these rows cannot be told from imported, older or edited rows, so a repair could lose or duplicate \
             one. See {TABLES_WITHOUT_A_KEY}"
        );
        let (code, message) = match self {
            Self::NoRecord => (
                "no_record",
                "no record deletes these rows, so they may come from an import or another program",
            ),
            Self::NoValue => (
                "no_value",
                "no record sets the values that differ, as with a total or a default, so a repair cannot \
                 restore them",
            ),
            Self::IncompleteRow => {
                ("incomplete_row", "the records in Kafka do not provide all values of these rows")
            }
            Self::HigherVersion => ("higher_version", "these rows have a higher version than their records"),
            Self::LaterRecord => (
                "later_record",
                "these rows have a later record that is bad or unread, and somebody may have applied it",
            ),
            Self::Ambiguous => ("ambiguous", ambiguous.as_str()),
            Self::NotSelected => ("not_selected", "--table or --offsets excludes these rows"),
            Self::Limit => ("limit", limit.as_str()),
        };
        VerificationGap { code, message: message.to_owned(), rows }
    }
}

/// Returns why no row of a table may be changed.
pub(super) fn refusal(
    model: &TableModel,
    partitions: &[&SourcePartition],
    options: &RepairOptions,
) -> Option<VerificationGap> {
    let stuck = partitions.iter().filter(|partition| partition.is_stuck());
    if let Some(places) = list(&Vec::from_iter(stuck.map(|partition| partition.place.to_string()))) {
        let message = format!(
            "the sink cannot continue in {places}, so the table may be newer than its offsets. Run: {}",
            command("status")
        );
        return Some(VerificationGap::new("sink_refused", message));
    }
    let message = trigger_warning(&model.objects).filter(|_| !options.allows_triggers)?;
    Some(VerificationGap::new("triggers", message))
}

/// Returns a message if a table has triggers, or may have some.
pub(super) fn trigger_warning(objects: &[TableObject]) -> Option<String> {
    let mut names = BTreeSet::new();
    let mut hidden = None;
    for object in objects {
        match object {
            TableObject::Trigger { name, .. } | TableObject::PersistentTrigger { name, .. } => {
                names.insert(name.clone());
            }
            TableObject::HiddenTriggers { fix } => hidden = Some(fix),
            _ => {}
        }
    }
    match list(&Vec::from_iter(names)) {
        Some(names) => Some(format!(
            "these triggers may have caused the differences, and a repair may repeat their effects: {names}. \
             If they do neither, add --allow-triggers"
        )),
        None => hidden.map(|fix| {
            format!(
                "the account cannot see whether the table has triggers. To let it, run: {fix}. If the table \
                 has none (a repair could repeat their effects), add --allow-triggers"
            )
        }),
    }
}
