//! Reads topics as a `read_committed` consumer sees them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::message::{BorrowedMessage, Headers};
use rdkafka::{Message, Offset, TopicPartitionList};

use super::client::{CALL, DEADLINE, Kafka, Quiet, plain_consumer, poll_until};

/// A record that was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Read {
    /// Its partition.
    pub partition: i32,
    /// Its offset.
    pub offset: i64,
    /// Milliseconds since 1970.
    pub timestamp: Option<i64>,
    /// Its key.
    pub key: Option<Vec<u8>>,
    /// Its value.
    pub value: Option<Vec<u8>>,
    /// Its headers, in their order.
    pub headers: Vec<(String, Option<Vec<u8>>)>,
}

impl Read {
    fn from_message(message: &BorrowedMessage<'_>) -> Self {
        let headers = message.headers().into_iter().flat_map(Headers::iter);
        Self {
            partition: message.partition(),
            offset: message.offset(),
            timestamp: message.timestamp().to_millis(),
            key: message.key().map(Vec::from),
            value: message.payload().map(Vec::from),
            headers: headers.map(|header| (header.key.to_owned(), header.value.map(Vec::from))).collect(),
        }
    }

    /// Returns the key, which must be text.
    pub fn key_text(&self) -> &str {
        str::from_utf8(self.key.as_deref().expect("a key")).expect("a key that is text")
    }

    /// Returns the value, which must be text.
    pub fn value_text(&self) -> &str {
        str::from_utf8(self.value.as_deref().expect("a value")).expect("a value that is text")
    }

    /// Returns the first header of this name, which must be text.
    pub fn header(&self, name: &str) -> Option<&str> {
        let value = self.headers.iter().find(|(key, _)| key == name)?.1.as_deref()?;
        Some(str::from_utf8(value).expect("a header that is text"))
    }
}

/// Follows all partitions of a topic from their start. Its calls block.
pub struct Reader {
    consumer: BaseConsumer<Quiet>,
    topic: String,
    partitions: i32,
}

impl Reader {
    /// Returns the next record, if one arrives within this time.
    pub fn next(&self, wait: Duration) -> Option<Read> {
        self.consumer.poll(wait)?.ok().map(|message| Read::from_message(&message))
    }

    /// Reads each partition up to its end or its first open transaction. The reader must not have been used
    /// yet.
    pub fn to_end(self, mut each: impl FnMut(Read)) {
        let mut ended = vec![false; self.partitions as usize];
        let mut last_record_at = Instant::now();
        while ended.contains(&false) {
            match self.consumer.poll(CALL) {
                Some(Ok(message)) => {
                    last_record_at = Instant::now();
                    each(Read::from_message(&message));
                }
                Some(Err(KafkaError::PartitionEOF(partition))) => ended[partition as usize] = true,
                other => assert!(last_record_at.elapsed() < DEADLINE, "reading {}: {other:?}", self.topic),
            }
        }
    }
}

impl Kafka {
    /// Returns a blocking reader of the topic's committed records.
    pub fn reader(&self, topic: &str) -> Reader {
        let settings = [
            ("group.id", "unused"),
            ("enable.auto.commit", "false"),
            ("enable.partition.eof", "true"),
            ("auto.offset.reset", "earliest"),
            ("isolation.level", "read_committed"),
            ("fetch.wait.max.ms", "100"),
            ("fetch.queue.backoff.ms", "10"),
        ];
        let consumer = plain_consumer(self.bootstrap(), &settings);
        let partitions = partitions(&consumer, topic);

        let mut list = TopicPartitionList::new();
        for partition in 0..partitions {
            list.add_partition_offset(topic, partition, Offset::Beginning).expect("an offset");
        }
        consumer.assign(&list).expect("assigning partitions");
        Reader { consumer, topic: topic.to_owned(), partitions }
    }

    /// Returns the committed records, ordered by partition and offset. A commit becomes visible a few
    /// milliseconds after it is acknowledged, and an open transaction hides later records; see
    /// [`wait_decided`](Self::wait_decided).
    pub async fn read_committed(&self, topic: &str) -> Vec<Read> {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let mut all = BTreeMap::new();
            kafka.reader(&topic).to_end(|read| drop(all.insert((read.partition, read.offset), read)));
            all.into_values().collect()
        })
        .await
    }

    /// Waits until every transaction that has records in the topic by now is committed or aborted there.
    pub async fn wait_decided(&self, topic: &str) {
        let topic = topic.to_owned();
        self.blocking(move |kafka| {
            let [all, stable] = ["read_uncommitted", "read_committed"]
                .map(|isolation| plain_consumer(kafka.bootstrap(), &[("isolation.level", isolation)]));

            for partition in 0..partitions(&all, &topic) {
                let what = format!("the end of all transactions in {topic}/{partition}");
                let end = |consumer: &BaseConsumer<Quiet>| {
                    Some(consumer.fetch_watermarks(&topic, partition, CALL).ok()?.1)
                };
                let high = poll_until(&what, || end(&all));
                poll_until(&what, || end(&stable).filter(|stable| *stable >= high));
            }
        })
        .await;
    }
}

fn partitions(consumer: &BaseConsumer<Quiet>, topic: &str) -> i32 {
    poll_until(&format!("the partitions of {topic}"), || {
        let metadata = consumer.fetch_metadata(Some(topic), CALL).ok()?;
        Some(metadata.topics().first()?.partitions().len() as i32).filter(|count| *count > 0)
    })
}
