//! Describes a sink's guarantee: in full for `check`, and briefly for the start of `run`.

use std::collections::BTreeSet;
use std::fmt;

use crate::model::settings::OnBadRecord;
use crate::model::tables::target_tables;
use crate::util::names;

const RECREATED: &str = "a topic that is deleted and created again, since these brokers send no topic ids";

/// Whether the brokers report topic ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TopicIdSupport {
    /// The brokers report the id of every existing topic.
    Told,
    /// Some topic has no id, because the brokers or their protocol version are older than Kafka 2.8. The sink
    /// cannot detect that such a topic was deleted and created again.
    Untold,
}

/// The guarantee of a sink, as `check` prints it.
#[derive(Clone, Copy, Debug)]
pub struct DeliveryGuarantee<'p> {
    /// The sink's name.
    pub sink: &'p str,
    /// The sink's consumer group.
    pub group: &'p str,
    /// The name of the offsets table.
    pub offsets: &'p str,
    /// The targets that the topics are written to.
    pub targets: &'p [&'p str],
    /// What happens to a bad record.
    pub policy: OnBadRecord,
    /// Whether the sink can detect that a topic was deleted and created again.
    pub ids: TopicIdSupport,
}

impl DeliveryGuarantee<'_> {
    /// Returns the short line that `run` logs. It mentions only what differs from the defaults.
    pub(crate) fn summary(&self) -> String {
        let mut line = format!("{}: exactly once into {}", self.sink, tables(self.targets));
        if self.policy != OnBadRecord::Stop {
            line += &format!("; {}", self.bad_records());
        }
        if self.ids == TopicIdSupport::Untold {
            line += &format!(". Not covered: {RECREATED}");
        }
        line
    }

    fn is_to_kafka(&self) -> bool {
        self.offsets == crate::clients::kafka::GROUP_OFFSETS
    }

    fn bad_records(&self) -> String {
        match self.policy {
            OnBadRecord::Stop => "a bad record stops its partition".to_owned(),
            OnBadRecord::DeadLetter if self.is_to_kafka() => {
                format!("a bad record is kept in {}", crate::clients::kafka::dead_letter_topic(self.sink))
            }
            OnBadRecord::DeadLetter => "a bad record is saved as a dead letter".to_owned(),
            OnBadRecord::Skip => "a bad record is SKIPPED, and only counted and logged".to_owned(),
        }
    }
}

impl fmt::Display for DeliveryGuarantee<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { sink, group, offsets, .. } = self;
        let bad = self.bad_records();
        let recreated = match self.ids {
            TopicIdSupport::Told => String::new(),
            TopicIdSupport::Untold => format!("; {RECREATED}"),
        };
        if self.is_to_kafka() {
            return write!(
                f,
                "{sink}: exactly once into {}. Records and offsets commit in one Kafka transaction \
                 (consumer group {group}); {bad}. Not covered: consumers without isolation.level = \
                 read_committed{recreated}",
                tables(self.targets)
            );
        }
        write!(
            f,
            "{sink}: exactly once into {}. Rows and offsets commit in one transaction ({offsets}, \
             consumer group {group}); {bad}. Not covered: side effects outside the database, such as \
             those of a trigger{recreated}",
            tables(self.targets)
        )
    }
}

fn tables(targets: &[&str]) -> String {
    names::list(BTreeSet::from_iter(targets.iter().flat_map(|target| target_tables(target))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_without_topic_ids_take_something_out_of_the_promise() {
        let of = |ids| {
            let (offsets, targets) = ("public.kafka_offsets", &["public.orders"][..]);
            DeliveryGuarantee { sink: "s", group: "g", offsets, targets, policy: OnBadRecord::Stop, ids }
                .to_string()
        };
        let (told, untold) = (of(TopicIdSupport::Told), of(TopicIdSupport::Untold));
        assert!(!told.contains("created again"), "{told}");
        assert_eq!(
            untold,
            format!(
                "{told}; a topic that is deleted and created again, since these brokers send no topic ids"
            )
        );
    }
}
