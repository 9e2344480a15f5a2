//! Says why a topic or a partition does not start, and how to go on.

use std::sync::Arc;

use super::{Decision, StartGuard, StartOption, TopicStart, TopicStarts};
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::sink::ReloadNeed;
use crate::model::store::halts::HARMLESS_START;
use crate::runtime::supervisor::handover::listed;
use crate::runtime::supervisor::state::PartitionHalt;
use crate::util::command_hints::{command, position_advice};
use crate::util::manual::RECOVERING_OFFSETS;
use crate::util::names;

impl StartGuard {
    /// Returns the refusal of a start because of the `held` topics. It names those that share the first one's
    /// cause. The command that writes all their records is named after a loss only if it `is_harmless`.
    pub(crate) fn refusal(&self, held: &TopicStarts, is_harmless: bool) -> String {
        let decision = held.values().next().map(|start| start.decision);
        let mut held = held.clone();
        held.retain(|_, start| Some(start.decision) == decision);

        let reason = format!("sinks.{}: {}", self.sink, self.explain(&held));
        match decision {
            Some(Decision::RefuseForeign | Decision::RefuseIncomplete) => reason,
            _ if is_harmless => format!(
                "{reason}. If the offsets were lost, see {RECOVERING_OFFSETS}. {HARMLESS_START}, run: {}",
                self.reset_to_earliest(&held, "")
            ),
            Some(Decision::RefuseLost) => {
                format!(
                    "{reason}. {}. If the database was recreated, {}",
                    position_advice(),
                    self.reload_advice(&held)
                )
            }
            _ => format!("{reason}. {}", position_advice()),
        }
    }

    /// Says how to begin again in a database that may have rows, but none that need to be kept.
    fn reload_advice(&self, held: &TopicStarts) -> String {
        let starts_over = matches!(self.start, StartOption::Policy(policy) if policy != StartPolicy::Latest);
        match held.values().map(|start| start.reload_need).max() {
            Some(ReloadNeed::Nothing) => format!(
                "write all records again, which can bring back erased rows and older values. Run: {}",
                self.reset_to_earliest(held, " --write-again")
            ),
            Some(ReloadNeed::EmptyTables) if starts_over => {
                "empty the sink's tables first, and start it again. They get back only what Kafka still has"
                    .to_owned()
            }
            _ => format!(
                "empty the sink's tables first. Then set sinks.{}.mirror_offsets = false for one start, which \
                 lets any loss of offsets pass for a first start",
                self.sink
            ),
        }
    }

    /// Says why one partition of a topic is held back. It shows only that partition's mirrored offset.
    pub(crate) fn explain_partition(&self, place: &TopicPartition, start: &TopicStart) -> String {
        let mut start = start.clone();
        start.mirrored.retain(|other, _| other == place);
        self.explain(&TopicStarts::from([(place.topic.clone(), start)]))
    }

    /// Says why these topics are held back. They have the same decision.
    fn explain(&self, held: &TopicStarts) -> String {
        let topics = names::list(held.keys());
        let reason = format!("group {:?} has no stored offsets for {topics}", self.group);
        let at = |(place, offset): (&TopicPartition, &i64)| format!("{place} at {offset}");

        match held.values().next().map(|start| start.decision) {
            Some(Decision::RefuseForeign) => format!(
                "{reason}, but another program has committed offsets in that group: {}. If the target has \
                 those records, set group to a new name and set start = \"group:{}\", which skips them. If \
                 it has none, set only group to a new name. Or, to write them all, which repeats any that \
                 it has, run: {}",
                listed(held.values().flat_map(|start| &start.foreign).map(at)).unwrap_or_default(),
                self.group,
                self.reset_to_earliest(held, " --write-again")
            ),
            Some(Decision::RefuseIncomplete) => {
                let cause = if self.start == StartOption::Policy(StartPolicy::Earliest) {
                    "Kafka has deleted the oldest records"
                } else {
                    "start is not \"earliest\""
                };
                format!(
                    "{reason}, although the sink has run before, so the target was emptied. Its totals and \
                     streams cannot be rebuilt, because {cause}. Restore the target from a backup. To \
                     accept other totals after every such loss, set on_expired. To accept them once, run: {}",
                    self.reset_to_earliest(held, "")
                )
            }
            _ => {
                let mirrored = Vec::from_iter(held.values().flat_map(|start| &start.mirrored).map(at));
                let option = if self.start == StartOption::None { ", and start is \"none\"" } else { "" };
                format!("{reason}{option}{}", self.describe_mirrored(&mirrored))
            }
        }
    }

    fn describe_mirrored(&self, mirrored: &[String]) -> String {
        if mirrored.is_empty() {
            return String::new();
        }

        let beginning = match &self.start_group {
            Some(group) => format!("at the offsets of group {group:?}"),
            None => "where the sink first began".to_owned(),
        };
        format!(
            ". The sink has run before, because Kafka has its mirrored offsets: {}. After a loss, they can \
             be too low. After a restore, they are too high. If the restored tables do not reflect the \
             topic yet, the position is {beginning}. Otherwise, the stored offsets are lost or hidden",
            names::list(mirrored)
        )
    }

    /// Returns a message for each topic that a running sink would stop in whole or in part.
    pub(crate) fn stops(&self, starts: &TopicStarts) -> Vec<String> {
        let stop = |(topic, start): (&Arc<str>, &TopicStart)| match start.decision {
            Decision::StopOvertaken => {
                let (place, theirs) = start.foreign.first_key_value()?;
                let halt = PartitionHalt::overtaken(*start.stored.get(place)?, *theirs);
                let ahead = self.describe_ahead(std::iter::once(start))?;
                let advice = halt.reset_advice(&self.sink, place);
                Some(format!(
                    "{ahead}. Those partitions stop. Check whether the target has their records. {advice}"
                ))
            }
            Decision::RefuseForeign => {
                Some(self.explain(&TopicStarts::from([(topic.clone(), start.clone())])))
            }
            _ => None,
        };
        starts.iter().filter_map(stop).collect()
    }

    /// Lists the partitions in which another program is ahead of the stored offset, if there are any.
    pub(crate) fn describe_ahead<'s>(&self, starts: impl Iterator<Item = &'s TopicStart>) -> Option<String> {
        let ahead = starts.flat_map(|start| {
            start.foreign.iter().filter_map(|(place, theirs)| {
                Some(format!("{place} at {theirs} (stored: {})", start.stored.get(place)?))
            })
        });
        Some(format!("group {:?} was advanced by another program: {}", self.group, listed(ahead)?))
    }

    fn reset_to_earliest(&self, held: &TopicStarts, options: &str) -> String {
        let topics = Vec::from_iter(held.keys().map(|topic| &**topic)).join(" ");
        command(format_args!("reset {} {topics} --to earliest{options} --reason \"...\"", self.sink))
    }
}
