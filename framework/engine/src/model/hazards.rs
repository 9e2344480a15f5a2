//! Decides which topics must not be read, because their rows are known to come out wrong.
//!
//! A *hazard* is something in a table or a mapping that spoils rows. Some hazards need a second table of the
//! sink. For example, a cascade from `orders` to `lines` does harm only if both are copied. A sink is often
//! opened for only some of its topics, so it describes each topic by itself, and this module combines them.
//!
//! Invariant: a hazard between two topics refuses the one that came later, so that the other can continue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::model::decision::{Decision, Explanation};
use crate::model::error::{Class, Failure};
use crate::model::sink::SinkFacts;
use crate::util::names;
use crate::util::ordered::ordered_map;

/// What a sink knows about the tables of one topic.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct TopicHazards {
    pub hazards: Vec<Hazard>,
    /// The tables that the topic keeps as copies of source tables.
    pub copies: Vec<CopiedTable>,
    /// The triggers that replica mode would turn off, each as `NAME on TABLE`.
    pub ordinary_triggers: BTreeSet<String>,
    /// Whether a table or some of its rows are refused until the session has a time zone.
    pub needs_time_zone: bool,
}

impl TopicHazards {
    /// Returns why a running sink must not write a topic that has these hazards, whatever its other topics
    /// are.
    pub fn refusal(&self) -> Option<Explanation> {
        if self.hazards.is_empty() {
            return None;
        }

        let hazards = SinkHazards(BTreeMap::from([("".into(), self.clone())]));
        let conflicts = hazards.conflicts(|_| Seniority::Running);
        (!conflicts.is_empty()).then(|| hazards.describe(&conflicts))
    }
}

/// A table that follows a source table through its change events.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct CopiedTable {
    pub name: String,
    pub gets_deletes: bool,
}

/// Something that spoils rows under a condition.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct Hazard {
    pub condition: HazardCondition,
    /// Names the table and the effect. Without `object`, it also has the fix.
    pub problem: Explanation,
    pub object: Option<HazardousObject>,
}

/// A trigger or a foreign key of a copy.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct HazardousObject {
    /// The entries that `accept_in_copy` has, and the one that accepts it, as TOML strings.
    pub entries: Vec<String>,
    /// The statement that drops it, if the database has one.
    pub drop_sql: Option<String>,
    pub is_off_in_replica_mode: bool,
}

/// When a hazard does harm. A table without a schema stands for the tables of that name in every schema.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum HazardCondition {
    Always,
    /// One of these tables is a copy.
    IsCopied(Vec<String>),
    /// One of these tables is a copy that gets deletes.
    GetsDeletes(Vec<String>),
    /// This table is a copy, and its topic or that of the hazard has no stored offsets.
    StartsBeside(String),
}

impl HazardCondition {
    fn is_met_by(&self, copy: &CopiedTable) -> bool {
        let is_copy = |table: &String| {
            let copy = copy.name.to_lowercase();
            copy.strip_suffix(&table.to_lowercase())
                .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        };
        match self {
            Self::Always => false,
            Self::IsCopied(tables) => tables.iter().any(is_copy),
            Self::GetsDeletes(tables) => copy.gets_deletes && tables.iter().any(is_copy),
            Self::StartsBeside(table) => *table == copy.name,
        }
    }
}

/// How far a topic has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Seniority {
    New,
    HasOffsets,
    /// This process reads it.
    Running,
}

/// A hazard whose condition is met.
pub(crate) struct Conflict<'h> {
    /// The topic that must not be read.
    pub(crate) refused: &'h Arc<str>,
    /// The other topic that it takes, or the same one.
    pub(crate) other: &'h Arc<str>,
    hazard: &'h Hazard,
}

/// The hazards of the topics of one sink.
#[derive(Clone, Debug, Default)]
pub(crate) struct SinkHazards(BTreeMap<Arc<str>, TopicHazards>);

impl SinkHazards {
    /// Adds or replaces the hazards of these topics.
    pub(crate) fn read<'t>(&mut self, sink: &dyn SinkFacts, topics: impl Iterator<Item = &'t str>) {
        self.0.extend(topics.map(|topic| (topic.into(), sink.hazards(topic))));
    }

    pub(crate) fn topics(&self) -> Vec<Arc<str>> {
        self.0.keys().cloned().collect()
    }

    pub(crate) fn conflicts(&self, seniority: impl Fn(&str) -> Seniority) -> Vec<Conflict<'_>> {
        let mut conflicts = Vec::new();
        for (owner, hazard) in
            self.0.iter().flat_map(|(topic, all)| all.hazards.iter().map(move |one| (topic, one)))
        {
            if matches!(hazard.condition, HazardCondition::Always) {
                conflicts.push(Conflict { refused: owner, other: owner, hazard });
            }

            let is_met = |all: &TopicHazards| all.copies.iter().any(|copy| hazard.condition.is_met_by(copy));
            for (partner, _) in self.0.iter().filter(|(_, all)| is_met(all)) {
                let have_offsets = seniority(owner).min(seniority(partner)) > Seniority::New;
                if have_offsets && matches!(hazard.condition, HazardCondition::StartsBeside(_)) {
                    continue;
                }

                let is_partner_later = seniority(partner) < seniority(owner);
                let (refused, other) = if is_partner_later { (partner, owner) } else { (owner, partner) };
                conflicts.push(Conflict { refused, other, hazard });
            }
        }
        conflicts
    }

    /// Returns the message for some conflicts. It ends with the statements that drop their objects.
    pub(crate) fn describe<'c>(&self, conflicts: impl IntoIterator<Item = &'c Conflict<'c>>) -> Explanation {
        let by_problem =
            conflicts.into_iter().map(|conflict| (&*conflict.hazard.problem.text, conflict.hazard));
        let by_problem = ordered_map(by_problem);

        let mut message = Vec::from_iter(by_problem.keys().copied().take(names::SHOWN)).join("; ");
        if by_problem.len() > names::SHOWN {
            message += &format!("; and {} more", by_problem.len() - names::SHOWN);
        }

        let objects = Vec::from_iter(by_problem.values().filter_map(|hazard| hazard.object.as_ref()));
        if objects.is_empty() {
            let decision = by_problem.values().take(names::SHOWN).find_map(|hazard| hazard.problem.decision);
            return Explanation { text: message, decision };
        }
        if objects.iter().any(|object| object.is_off_in_replica_mode) {
            message += &self.offer_replica_mode();
        }

        let entries =
            BTreeSet::from_iter(objects.iter().flat_map(|object| &object.entries).map(String::as_str));
        message += &format!(
            ". To keep what is meant for the copy, list it in the table mapping, as in accept_in_copy = [{}]",
            Vec::from_iter(entries).join(", ")
        );

        // The partitions of a table share its objects.
        let statements = BTreeSet::from_iter(objects.iter().filter_map(|object| object.drop_sql.as_deref()));
        message += ". The copy can also do without these objects";
        if objects.iter().any(|object| object.drop_sql.is_none()) {
            message += ", but to drop a foreign key, you must create its table again";
        }
        if !statements.is_empty() {
            message += &format!(". Run: {}", Vec::from_iter(statements).join(" "));
        }
        Decision::ObjectInCopy.explain(message)
    }

    /// Replica mode applies to all tables of the sink, so their triggers are all named.
    fn offer_replica_mode(&self) -> String {
        let offer = ". You can set replica = true in the sink's target, which turns off its foreign keys";
        let triggers = BTreeSet::from_iter(self.0.values().flat_map(|topic| &topic.ordinary_triggers));
        if triggers.is_empty() {
            return offer.to_owned();
        }

        let triggers = names::list(triggers);
        format!("{offer} and these triggers, even if one of them masks data: {triggers}")
    }
}

/// Refuses the hazards that a topic has by itself. A sink that is opened again finds those that a migration
/// has added since its start.
///
/// # Errors
/// Returns `SickObject` if there are any.
pub(crate) fn refuse_own_hazards(sink: &dyn SinkFacts, topics: &BTreeSet<String>) -> Result<(), Failure> {
    let refusal = topics.iter().find_map(|topic| sink.hazards(topic).refusal());
    refusal.map_or(Ok(()), |why| Err(why.into_failure(Class::SickObject)))
}

#[cfg(test)]
mod tests {
    use super::Seniority::{HasOffsets, New, Running};
    use super::*;

    #[test]
    fn the_later_topic_of_a_conflict_is_refused() {
        let cascade = || HazardCondition::GetsDeletes(vec!["shop.Parent".to_owned()]);
        let partition = || HazardCondition::StartsBeside("shop.parent".to_owned());
        let writes = |table: &str| HazardCondition::IsCopied(vec![table.to_owned()]);

        for (condition, gets_deletes, child, parent, expected) in [
            (cascade(), true, New, New, Some("child")),
            (cascade(), true, New, Running, Some("child")),
            (cascade(), true, HasOffsets, New, Some("parent")),
            (cascade(), true, Running, HasOffsets, Some("parent")),
            (cascade(), true, HasOffsets, HasOffsets, Some("child")),
            (cascade(), false, New, New, None),
            (partition(), true, HasOffsets, Running, None),
            (partition(), true, HasOffsets, New, Some("parent")),
            (partition(), true, New, HasOffsets, Some("child")),
            (writes("parent"), false, New, New, Some("child")),
            (writes("audit.parent"), true, New, New, None),
            (writes("rent"), true, New, New, None),
            (HazardCondition::Always, true, Running, New, Some("child")),
        ] {
            let case = format!("{condition:?} {child:?} {parent:?}");
            let hazards = vec![Hazard { condition, problem: String::new().into(), object: None }];
            let copies = vec![CopiedTable { name: "shop.parent".to_owned(), gets_deletes }];
            let sink = SinkHazards(BTreeMap::from([
                ("child".into(), TopicHazards { hazards, ..TopicHazards::default() }),
                ("parent".into(), TopicHazards { copies, ..TopicHazards::default() }),
            ]));

            let conflicts = sink.conflicts(|topic| if topic == "child" { child } else { parent });
            let refused = Vec::from_iter(conflicts.iter().map(|conflict| &**conflict.refused));
            assert_eq!(refused, Vec::from_iter(expected), "{case}");
        }
    }
}
