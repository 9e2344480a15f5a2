//! Decides whether a mapping's records must reach the triggers of its table singly, and explains that to
//! users.

use std::collections::BTreeSet;

use oncesink_engine::internal::names;
use oncesink_engine::{Diagnostic, Severity};

use super::mapping::Mapping;
use crate::config::TableMappingSection;
use crate::dialect::mode::Mode;
use crate::table::behaviour::TableBehaviour;
use crate::table::insert_triggers::InsertTriggers;
use crate::table::trigger::Trigger;

impl TableBehaviour {
    /// Returns the triggers that the statements of a mapping can fire.
    pub(crate) fn fired_triggers(&self, section: &TableMappingSection) -> impl Iterator<Item = &Trigger> {
        let mode = section.mode();
        let inserts = mode != Mode::Update;
        let deletes = section.deletes();
        // A delete can update other rows through a foreign key.
        let updates = mode.folds() || deletes || (mode == Mode::InsertIgnore && self.conflicts_fire_triggers);

        self.triggers.iter().filter(move |trigger| {
            (inserts && trigger.on_insert) || (updates && trigger.on_update) || (deletes && trigger.on_delete)
        })
    }

    /// Returns the triggers with unknown code that a mapping can fire, unless it declares them harmless.
    fn unknown_triggers(&self, section: &TableMappingSection) -> impl Iterator<Item = &Trigger> {
        let is_harmless = section.has_harmless_triggers();
        self.fired_triggers(section).filter(move |trigger| !trigger.is_timestamp && !is_harmless)
    }

    /// Returns whether a mapping may fire a trigger that leaves state behind in its session.
    pub fn may_run_unknown_trigger(&self, section: &TableMappingSection) -> bool {
        self.unknown_triggers(section).next().is_some()
            || (self.has_hidden_triggers && !section.has_harmless_triggers())
    }
}

impl Mapping {
    /// Returns whether a row trigger with unknown code must see each record. That includes a trigger which
    /// the account could not see.
    pub(crate) fn needs_each_record(&self) -> bool {
        let may_be_unlisted = self.table.behaviour().may_have_unlisted_triggers;
        self.unknown_row_triggers().next().is_some()
            || (may_be_unlisted && !self.section.has_harmless_triggers())
    }

    /// A timestamp trigger with `UPDATE OF` counts too, because its column records that another one was updated.
    /// For an INSERT and for the session, it remains a timestamp trigger.
    fn unknown_row_triggers(&self) -> impl Iterator<Item = &Trigger> {
        let is_harmless = self.section.has_harmless_triggers();
        self.table.behaviour().fired_triggers(&self.section).filter(move |trigger| {
            let watches_columns = self.mode.folds() && !trigger.update_columns.is_empty();
            trigger.is_for_each_row && (!trigger.is_timestamp || watches_columns) && !is_harmless
        })
    }

    /// Returns the triggers with unknown code that fire again if a change is written twice.
    pub(crate) fn repeated_triggers(&self) -> impl Iterator<Item = &Trigger> {
        // An ignored insert never reaches an AFTER INSERT trigger.
        let triggers = self.table.behaviour().unknown_triggers(&self.section);
        triggers.filter(|trigger| self.mode != Mode::InsertIgnore || trigger.is_before || trigger.on_update)
    }

    /// Returns the line that says how a table with triggers is written.
    pub(crate) fn describe_triggers(&self, may_merge_rows: bool) -> Option<Diagnostic> {
        let behaviour = self.table.behaviour();
        let fired = names(behaviour.fired_triggers(&self.section));
        let unknown = names(self.unknown_row_triggers());
        let is_harmless = self.section.has_harmless_triggers();
        let is_merged = may_merge_rows && self.is_folded();

        let is_unlisted = behaviour.may_have_unlisted_triggers && self.is_folded();
        let cause = if is_unlisted {
            "without the TRIGGER privilege, the account cannot see whether there are triggers".to_owned()
        } else if fired.is_empty() {
            return None;
        } else if is_harmless {
            format!("triggers declared harmless ({fired})")
        } else if !unknown.is_empty() {
            format!("row triggers with unknown code ({unknown})")
        } else if behaviour.unknown_triggers(&self.section).next().is_some() {
            format!("only statement or timestamp triggers ({fired})")
        } else {
            format!("only timestamp triggers ({fired})")
        };

        let effect = if is_merged {
            "records with the same key are merged"
        } else if !self.merge.sums.is_empty() {
            "each record is written, in order for each key"
        } else {
            "each record is written, in order"
        };
        let mut message = format!("{cause}; {effect}");
        if is_unlisted && !is_harmless {
            message += ". That is slower if keys repeat. To have their records merged, grant the TRIGGER privilege, \
                or set harmless_triggers = true in the table mapping, with which any triggers miss the earlier \
                changes of a key in a batch";
        }

        let sees_proposed_rows =
            self.unknown_row_triggers().any(|trigger| trigger.is_before && trigger.on_insert);
        if sees_proposed_rows && matches!(self.mode, Mode::Upsert | Mode::InsertIgnore) {
            message += "; BEFORE INSERT triggers also run for complete records whose rows exist";
        }

        let statement_triggers =
            behaviour.fired_triggers(&self.section).filter(|trigger| !trigger.is_for_each_row);
        let statement_triggers = names(statement_triggers);
        Some(if unknown.is_empty() || !self.is_folded() || statement_triggers.is_empty() {
            self.table_warning("triggers", message).with_severity(Severity::Note)
        } else {
            message +=
                &format!(". Statement triggers ({statement_triggers}) can therefore fire for every row");
            self.table_warning("statement_triggers", message).with_advice(
                "If the triggers need only the latest values, set harmless_triggers = true in the table mapping, \
                 with which they miss the earlier changes of a key in a batch",
            )
        })
    }

    /// Returns the warnings about each trigger whose code an UPDATE does not run.
    pub(super) fn insert_only_warnings(&self) -> Vec<String> {
        let Some(triggers) = &self.table.behaviour().insert_triggers else { return Vec::new() };
        // A copy has its own warning for every trigger.
        if self.mode != Mode::Upsert || self.section.is_copy() {
            return Vec::new();
        }

        let checked = &self.table.behaviour().checked_columns;
        let bypassing = self.describe_records(&triggers.needed_columns, checked);
        let misjudged = self.describe_misjudged_records(triggers);

        let mut warnings = Vec::new();
        for trigger in &triggers.insert_only {
            warnings.extend(bypassing.iter().map(|records| {
                format!(
                    "the BEFORE INSERT trigger {trigger} does not run if the row exists and the record {records}. \
                     If the trigger validates or changes values, make it run before UPDATE too"
                )
            }));
            warnings.extend(misjudged.iter().map(|records| {
                format!(
                    "the BEFORE INSERT trigger {trigger} has code that not every UPDATE runs. If a record {records}, \
                     insert triggers see the default or the added amount instead of the row's value, and can wrongly \
                     change or reject the record. To avoid that, run identical code before every INSERT and UPDATE"
                )
            }));
        }
        warnings
    }

    /// Describes the records that count as complete only because an update would bypass a trigger.
    fn describe_misjudged_records(&self, triggers: &InsertTriggers) -> Option<String> {
        let mut omitted = triggers.misleading_omissions.clone();
        omitted.retain(|column| !triggers.needed_columns.contains(column));

        let mut added = triggers.read_columns.clone();
        added.retain(|column| !self.table.behaviour().checked_columns.contains(column));
        self.describe_records(&omitted, &added)
    }

    /// Returns a phrase such as "omits a or b, or adds to c", unless no record can do either.
    fn describe_records(&self, omitted: &[usize], added: &[usize]) -> Option<String> {
        let name = |column: &usize| self.table.columns()[*column].name.as_str();
        let omitted =
            omitted.iter().filter(|column| !self.key.contains(column) && !self.merge.sums.contains(column));
        let added = self.merge.accumulated_columns().filter(|column| added.contains(column));

        let cases =
            [("omits", Vec::from_iter(omitted.map(name))), ("adds to", Vec::from_iter(added.map(name)))];
        let cases = cases.iter().filter(|(_, columns)| !columns.is_empty());
        let cases =
            Vec::from_iter(cases.map(|(action, columns)| format!("{action} {}", columns.join(" or "))));
        (!cases.is_empty()).then(|| cases.join(", or "))
    }
}

fn names<'t>(triggers: impl Iterator<Item = &'t Trigger>) -> String {
    names::list(BTreeSet::from_iter(triggers.map(|trigger| &trigger.name)))
}
