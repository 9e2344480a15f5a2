//! Lists the objects and options that are known to spoil the rows of a topic. The engine refuses the topic if
//! the condition of one is met. [`target`](super::target) defines the terms.

use oncesink_engine::internal::tables::{
    CopiedTable, Hazard, HazardCondition, HazardousObject, TopicHazards,
};
use oncesink_engine::internal::{Decision, Explanation};

use super::target::PUBLISH_VIA_ROOT;
use super::trigger_writes::written_tables;
use crate::batch::encode::SinkMappings;
use crate::config::quoting::{extended_list, toml_string};
use crate::map::mapping::Mapping;
use crate::table::object::TableObject;

impl SinkMappings {
    /// Implements [`Sink::hazards`](oncesink_engine::Sink::hazards).
    pub(crate) fn hazards(&self, topic: &str) -> TopicHazards {
        let mut found = TopicHazards::default();

        for mapping in self.all_of(topic).unwrap_or_default() {
            mapping.add_hazards(&mut found);
        }
        found
    }
}

impl Mapping {
    pub(crate) fn add_hazards(&self, found: &mut TopicHazards) {
        let table = self.table.display();
        let triggers = self.table.behaviour().fired_triggers(&self.section);
        let ordinary = triggers.filter(|trigger| trigger.is_off_in_replica_mode);
        found.ordinary_triggers.extend(ordinary.map(|trigger| format!("{} on {table}", trigger.name)));

        let shifted_times = self.time_zone_refusal().map(|why| Decision::ShiftedTime.explain(why));
        found.needs_time_zone |= shifted_times.is_some() || !self.zone_checks.is_empty();
        let always = |problem| Hazard { condition: HazardCondition::Always, problem, object: None };
        found.hazards.extend(shifted_times.map(always));

        if self.section.is_copy() {
            found.hazards.extend(self.table.objects().iter().filter_map(|object| {
                if self.accepts(object) {
                    self.describe_unkept(object).map(|problem| always(problem.into()))
                } else {
                    self.hazard_of(object)
                }
            }));
            found.copies.push(CopiedTable { name: table, gets_deletes: self.section.deletes() });
        }
    }

    /// Returns whether `accept_in_copy` lists an object. An entry may omit the schema, or also the table.
    pub(crate) fn accepts(&self, object: &TableObject) -> bool {
        let full_name = match object {
            TableObject::ForeignKey { name, .. }
            | TableObject::DeleteAction { name, .. }
            | TableObject::Trigger { name, .. }
            | TableObject::DisabledTrigger { name, .. }
            | TableObject::PersistentTrigger { name, .. } => format!("{}.{name}", self.table.display()),
            TableObject::Ancestor { is_partitioned: false, .. } => self.table.display(),
            _ => return false,
        };
        self.section.accepts_in_copy(&full_name)
    }

    /// Returns a message if an object that is meant for the copy has no effect. It may exist to mask data.
    fn describe_unkept(&self, object: &TableObject) -> Option<String> {
        let TableObject::DisabledTrigger { name, fix } = object else { return None };
        let keep = fix.as_ref().map(|fix| format!(". To keep both, run: {fix}")).unwrap_or_default();
        Some(format!(
            "table {}: accept_in_copy lists trigger {name}, but replica mode turns it off. Remove replica = \
             true, or remove that entry if the copy can do without the trigger{keep}",
            self.table.display()
        ))
    }

    fn hazard_of(&self, object: &TableObject) -> Option<Hazard> {
        let table = self.table.display();
        let (name, fix, (condition, problem)) = match object {
            TableObject::DeleteAction { name, parents, fix } => {
                let problem = format!(
                    "foreign key {name} has an ON DELETE action, so a delete from {} that arrives late can change \
                     or delete newer rows",
                    parents.first()?
                );
                (name, fix.clone(), (HazardCondition::GetsDeletes(parents.clone()), problem))
            }
            TableObject::Trigger { name, fix } => (name, fix.clone(), self.harm_of_trigger(name)?),
            TableObject::PersistentTrigger { name, fix, is_deliberate: false } => {
                (name, Some(fix.clone()), self.harm_of_trigger(name)?)
            }
            TableObject::Ancestor { name, is_partitioned } => {
                let problem =
                    self.describe_overlap(name, *is_partitioned).context(format_args!("table {table}"));
                return Some(Hazard {
                    condition: HazardCondition::StartsBeside(name.clone()),
                    problem,
                    object: None,
                });
            }
            _ => return None,
        };

        let is_persistent = matches!(object, TableObject::PersistentTrigger { .. });
        let entry = format!("{table}.{name}");
        let object = HazardousObject {
            entries: self
                .section
                .accepted_in_copy
                .iter()
                .chain([&entry])
                .map(|one| toml_string(one))
                .collect(),
            drop_sql: fix,
            is_off_in_replica_mode: !is_persistent,
        };
        let persists = if is_persistent { ", even in replica mode" } else { "" };
        Some(Hazard {
            condition,
            problem: format!("table {table}: {problem}{persists}").into(),
            object: Some(object),
        })
    }

    /// Returns when a trigger changes the copy and how, or `None` if it is not known to.
    fn harm_of_trigger(&self, name: &str) -> Option<(HazardCondition, String)> {
        if self.search_column_of(name).is_some() {
            return None;
        }

        let fired = self.table.behaviour().fired_triggers(&self.section);
        let triggers =
            Vec::from_iter(fired.filter(|trigger| trigger.name == name && trigger.is_for_each_row));
        if triggers.iter().any(|trigger| trigger.is_before) {
            let problem =
                format!("trigger {name} runs before each row is written, so it can change the copy");
            return Some((HazardCondition::Always, problem));
        }

        let dialect = self.table.dialect()?;
        let written =
            Vec::from_iter(triggers.iter().flat_map(|trigger| written_tables(dialect, &trigger.code)));
        let problem = format!("trigger {name} writes a copied table, so it can change the copy");
        (!written.is_empty()).then_some((HazardCondition::IsCopied(written), problem))
    }

    /// Says what happens if the sink also copies a table that contains the rows of this one.
    pub(super) fn describe_overlap(&self, parent: &str, is_partitioned: bool) -> Explanation {
        if is_partitioned {
            return format!(
                "it is a partition of {parent}, which the sink also writes, so an old snapshot can undo updates \
                 and bring back deleted rows. {PUBLISH_VIA_ROOT}"
            ).into();
        }
        Decision::InheritedTable.explain(format_args!(
            "it inherits from {parent}, which the sink also writes, so its rows can be copied twice. Snapshot that \
             table with SELECT * FROM ONLY in snapshot.select.statement.overrides, and then set {} in the \
             table mapping. If {parent} has no rows of its own, you can remove its topic from the sink \
             instead, which ends its copy",
            extended_list("accept_in_copy", &self.section.accepted_in_copy, &[self.table.display()])
        ))
    }
}
