//! The checks for a sink or a relay that writes to Kafka in transactions. A setup that cannot work is marked
//! FIX. One that is unsafe or cannot be inspected is marked WARN.
//!
//! The checks must not fence a running producer, or report `ok` for something that they could not inspect.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CStr;
use std::sync::Arc;

use oncesink::config::{KafkaSection, OnBadRecord, SinkSection};
use oncesink::internal::kafka::producer::TRANSACTION_TIMEOUT;
use oncesink::internal::kafka::{
    Monitor, MonitorError, ProducerPermission, TopicWritability, TransactionContents,
    TransactionalIdResponse, dead_letter_topic, target_topics, transactional_prefix,
};

use super::report::CheckFinding;

const SUBJECT: &str = "transactions";
const TRANSACTION_LOG: &str = "__transaction_state";
const SEE_BROKERS: &str = "grant DescribeConfigs on the cluster, if the brokers implement that request";

enum CheckOutcome {
    Pass(String),
    Warn(String),
    Fix(String),
}
use CheckOutcome::{Fix, Pass, Warn};

type CheckAttempt = Result<CheckOutcome, MonitorError>;

/// Runs the transaction checks. `id` is the `transactional.id`, or a prefix of such ids followed by `*`.
/// `topics` are the output topics.
pub(crate) async fn checklist(
    kafka: &KafkaSection,
    kind: TransactionContents,
    id: &str,
    group: &str,
    topics: &[String],
) -> Vec<CheckFinding> {
    let cluster = match TransactionChecker::connect(kafka, kind).await {
        Ok(cluster) => cluster,
        Err(why) => return vec![CheckFinding::new(SUBJECT, kafka.brokers(), Err(why))],
    };

    let tried = cluster.monitor.try_id_beside(id.trim_end_matches('*')).await;
    let mut lines = vec![
        ("transaction log".to_owned(), cluster.log().await),
        ("timeout".to_owned(), cluster.timeout(&tried).await),
        (format!("id {id}"), cluster.id(id, &tried).await),
        (format!("group {group}"), cluster.group(group).await),
    ];
    for topic in topics {
        lines.push((format!("topic {topic}"), cluster.topic(topic).await));
        lines.extend(
            cluster.unreadable(group, topic).await.map(|warning| (format!("reading {topic}"), warning)),
        );
    }
    lines.push(("readers".to_owned(), Ok(readers())));

    let finding = |(place, attempt): (String, CheckAttempt)| match attempt
        .unwrap_or_else(|error| Fix(error.to_string()))
    {
        Pass(says) => CheckFinding::new(SUBJECT, place, Ok(says)),
        Warn(says) => CheckFinding::warning(SUBJECT, place, says),
        Fix(says) => CheckFinding::new(SUBJECT, place, Err(says)),
    };
    lines.into_iter().map(finding).collect()
}

/// Runs the transaction checks for a sink. `targets` has the target of each of its input topics.
pub(crate) async fn checklist_for_sink(
    kafka: &KafkaSection,
    sink: &SinkSection,
    targets: &[(Arc<str>, String)],
) -> Vec<CheckFinding> {
    let mut topics: BTreeSet<String> =
        targets.iter().flat_map(|(_, target)| target_topics(target)).map(str::to_owned).collect();
    topics.extend((sink.on_bad_record == OnBadRecord::DeadLetter).then(|| dead_letter_topic(&sink.name)));
    let ids = format!("{}*", transactional_prefix(&sink.group));
    checklist(kafka, TransactionContents::RecordsAndOffsets, &ids, &sink.group, &Vec::from_iter(topics)).await
}

/// A connection to the Kafka cluster whose support for transactions is checked.
struct TransactionChecker {
    monitor: Monitor,
    properties: BTreeMap<String, String>,
    brokers: usize,
}

impl TransactionChecker {
    /// Fails if the brokers do not answer or have no transactions, since no other check makes sense then.
    async fn connect(kafka: &KafkaSection, kind: TransactionContents) -> Result<Self, String> {
        let properties = kafka.current()?;
        let monitor = Monitor::new(&properties).map_err(|error| error.to_string())?;
        let brokers =
            monitor.cluster().await.map_err(|error| monitor.explain(&error, kafka.brokers()))?.brokers;
        match monitor.unsupported_transactions(kind).await.map_err(|error| error.to_string())? {
            Some(refusal) => Err(refusal),
            None => Ok(Self { monitor, properties, brokers }),
        }
    }

    async fn min_broker_setting(&self, key: &'static CStr) -> Result<Option<usize>, MonitorError> {
        Ok(self.monitor.broker_numbers(key).await?.and_then(|all| all.into_iter().min()))
    }

    /// Checks the replication of the transaction log. The topic's own values take precedence, because the
    /// broker settings apply only when the topic is created.
    async fn log(&self) -> CheckAttempt {
        let wanted = self.min_broker_setting(c"transaction.state.log.replication.factor").await?;
        let min_isr = self.monitor.topic_number(TRANSACTION_LOG, c"min.insync.replicas").await?;
        let min_isr = min_isr.or(self.min_broker_setting(c"transaction.state.log.min.isr").await?);
        let remedy = "Set transaction.state.log.replication.factor = 3 and transaction.state.log.min.isr = 2 on \
             a cluster of at least three brokers. If the transaction log already exists, change it \
             with kafka-reassign-partitions.sh and kafka-configs.sh";

        let counts = match (self.monitor.output(TRANSACTION_LOG).await?, wanted) {
            (TopicWritability::Writable { replicas, in_sync, .. }, _) => {
                ReplicaCounts { replicas, in_sync, min_isr }
            }
            (TopicWritability::Missing, Some(wanted)) if wanted > self.brokers => {
                return Ok(Fix(format!(
                    "it cannot be created, so no transaction can begin: \
                     transaction.state.log.replication.factor is {wanted}, but the number of live \
                     brokers is {}. Start more brokers, or lower that setting and \
                     transaction.state.log.min.isr",
                    self.brokers
                )));
            }
            (_, Some(replicas)) => ReplicaCounts { replicas, in_sync: replicas.min(self.brokers), min_isr },
            (_, None) => {
                return Ok(Warn(format!(
                    "its replication factor cannot be read ({SEE_BROKERS}). With too few replicas, the \
                     loss of a broker can leave a transaction partly committed. {remedy}"
                )));
            }
        };
        Ok(counts.verdict("leave a transaction partly committed", remedy))
    }

    async fn timeout(&self, tried: &TransactionalIdResponse) -> CheckAttempt {
        let (key, ours) = ("transaction.max.timeout.ms", TRANSACTION_TIMEOUT.as_millis());
        let most = self.min_broker_setting(c"transaction.max.timeout.ms").await?;
        Ok(if *tried == TransactionalIdResponse::TooLong || most.is_some_and(|most| (most as u128) < ours) {
            Fix(format!(
                "{key} is below the {ours} ms that oncesink needs, so no transaction can begin. Raise \
                 it on every broker"
            ))
        } else if *tried == TransactionalIdResponse::Given || most.is_some() {
            Pass(format!("{key} allows the {ours} ms that oncesink needs"))
        } else {
            Warn(format!(
                "{key} cannot be read ({SEE_BROKERS}). If it is below {ours}, no transaction can begin"
            ))
        })
    }

    async fn id(&self, id: &str, tried: &TransactionalIdResponse) -> CheckAttempt {
        let (right, may) = match (tried, id.strip_suffix('*')) {
            (TransactionalIdResponse::Failed(why), _) => {
                return Ok(Fix(format!(
                    "could not get a producer id: {why}. The transaction log must exist, and each of \
                     its partitions must have a leader"
                )));
            }
            (_, Some(prefix)) => {
                (ProducerPermission::IdsFrom(prefix), Some(*tried != TransactionalIdResponse::Refused))
            }
            (_, None) => (ProducerPermission::Id(id), self.monitor.may_have_id(id).await?),
        };
        Ok(match may {
            Some(true) => Pass("may be used".to_owned()),
            Some(false) => Fix(right.missing(&self.properties)),
            None => Warn(format!(
                "permission to use this id was not tested, because the test could fence a running \
                 producer. A safe test needs a readable, finite transaction.max.timeout.ms \
                 ({SEE_BROKERS}). No transaction can begin without this permission: {}",
                right.grant(&self.properties)
            )),
        })
    }

    async fn group(&self, group: &str) -> CheckAttempt {
        let may = self.monitor.may_use_group(group).await?;
        Ok(if may {
            Pass("may be used".to_owned())
        } else {
            Fix(ProducerPermission::Group(group).missing(&self.properties))
        })
    }

    /// Warns if the records of a transaction cannot be read back from a topic that can be written.
    async fn unreadable(&self, group: &str, topic: &str) -> Option<CheckAttempt> {
        if !matches!(self.monitor.output(topic).await, Ok(TopicWritability::Writable { .. })) {
            return None;
        }
        let why = match self.monitor.may_read(group, topic).await {
            Ok(true) => return None,
            Ok(false) => "the topic may not be read. Grant READ on it".to_owned(),
            Err(error) => error.to_string(),
        };
        Some(Ok(Warn(format!(
            "a transaction that the brokers commit only in part cannot be detected: {why}"
        ))))
    }

    async fn topic(&self, topic: &str) -> CheckAttempt {
        Ok(match self.monitor.output(topic).await? {
            TopicWritability::Missing => {
                Fix("it does not exist, and oncesink does not create output topics. Create it".to_owned())
            }
            TopicWritability::Refused => Fix(ProducerPermission::Topic(topic).missing(&self.properties)),
            TopicWritability::Writable { replicas, in_sync, .. } => {
                let min_isr = self.monitor.topic_number(topic, c"min.insync.replicas").await?;
                let remedy = "Give it 3 replicas (kafka-reassign-partitions.sh) and min.insync.replicas = 2 (kafka-configs.sh)";
                ReplicaCounts { replicas, in_sync, min_isr }.verdict("lose committed records", remedy)
            }
        })
    }
}

fn readers() -> CheckOutcome {
    Warn(
        "the isolation level of other consumers cannot be checked. oncesink reads only committed \
         records, but Java consumers also read aborted records by default and therefore see \
         duplicates. Set isolation.level = read_committed in every consumer"
            .to_owned(),
    )
}

/// The replica counts of a topic, taken from its least replicated partition.
struct ReplicaCounts {
    replicas: usize,
    in_sync: usize,
    /// The topic's `min.insync.replicas`, if it can be read.
    min_isr: Option<usize>,
}

impl ReplicaCounts {
    fn verdict(&self, harm: &str, remedy: &str) -> CheckOutcome {
        let Self { replicas, in_sync, min_isr } = *self;
        let Some(min_isr) = min_isr else {
            return Warn(format!(
                "replication {replicas}; min ISR cannot be read (grant DescribeConfigs on the topic, if \
                 the brokers implement that request). If it is below 2, the loss of a broker can {harm}. {remedy}"
            ));
        };
        let facts = format!("replication {replicas}, min ISR {min_isr}");
        // Newer brokers limit min ISR to the number of replicas.
        if in_sync < min_isr.min(replicas) {
            Fix(format!("{facts}, in sync {in_sync}: nothing can be written. Bring the missing brokers back"))
        } else if replicas < min_isr {
            Warn(format!(
                "{facts}: brokers either refuse every write or keep fewer replicas than min ISR. {remedy}"
            ))
        } else if min_isr < 2 {
            Warn(format!("{facts}: the loss of one broker can {harm}. {remedy}"))
        } else if replicas == min_isr {
            Warn(format!("{facts}: nothing can be written while one broker is down. {remedy}"))
        } else {
            Pass(facts)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replication_passes_only_if_it_survives_the_loss_of_a_broker() {
        let of = |replicas, in_sync, min_isr| ReplicaCounts { replicas, in_sync, min_isr }.verdict("", "");
        assert!(matches!(of(3, 3, Some(2)), Pass(_)));
        assert!(matches!(of(3, 1, Some(2)), Fix(_)));
        for (replicas, min_isr) in [(1, Some(1)), (3, Some(1)), (2, Some(2)), (1, Some(2)), (3, None)] {
            assert!(matches!(of(replicas, replicas, min_isr), Warn(_)), "{replicas}, {min_isr:?}");
        }
    }
}
