//! Writes transaction markers by hand, as a faulty coordinator does when it splits a transaction
//! (KAFKA-21349).

use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    ApiKey, DescribeProducersRequest, DescribeProducersResponse, ProducerId, TopicName,
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::broker::Broker;
use super::request::request;

/// More partitions than any topic of the tests has, `__consumer_offsets` included.
const MAX_PARTITIONS: i32 = 50;

/// The marker that ends a transaction in one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marker {
    /// Makes the records readable.
    Commit,
    /// Hides the records.
    Abort,
}

/// A producer with an open transaction in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenTransaction {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The producer id.
    pub producer: i64,
    /// The producer epoch.
    pub epoch: i16,
    /// The epoch of the coordinator that wrote the producer's last marker.
    pub coordinator_epoch: i32,
}

impl Broker {
    /// Returns the transactions that are open in a topic, by partition.
    pub fn open_transactions(&self, topic: &str) -> Vec<OpenTransaction> {
        let wanted = TopicRequest::default()
            .with_name(name(topic))
            .with_partition_indexes((0..MAX_PARTITIONS).collect());
        let response: DescribeProducersResponse = request(
            &self.address(),
            ApiKey::DescribeProducers,
            &DescribeProducersRequest::default().with_topics(vec![wanted]),
            0,
        );

        let mut open = Vec::new();
        for partition in response.topics.iter().flat_map(|topic| &topic.partitions) {
            let producers =
                partition.active_producers.iter().filter(|producer| producer.current_txn_start_offset >= 0);
            open.extend(producers.map(|producer| OpenTransaction {
                topic: topic.to_owned(),
                partition: partition.partition_index,
                producer: producer.producer_id.0,
                epoch: producer.producer_epoch.try_into().expect("a producer epoch"),
                coordinator_epoch: producer.coordinator_epoch.max(0),
            }));
        }
        open
    }

    /// Ends a transaction in one partition without informing its coordinator.
    pub fn write_marker(&self, open: &OpenTransaction, marker: Marker) {
        let topic = WritableTxnMarkerTopic::default()
            .with_name(name(&open.topic))
            .with_partition_indexes(vec![open.partition]);
        let marker = WritableTxnMarker::default()
            .with_producer_id(ProducerId(open.producer))
            .with_producer_epoch(open.epoch)
            .with_coordinator_epoch(open.coordinator_epoch)
            .with_transaction_result(marker == Marker::Commit)
            .with_topics(vec![topic]);

        let response: WriteTxnMarkersResponse = request(
            &self.address(),
            ApiKey::WriteTxnMarkers,
            &WriteTxnMarkersRequest::default().with_markers(vec![marker]),
            1,
        );
        assert_eq!(response.markers[0].topics[0].partitions[0].error_code, 0, "{open:?}");
    }
}

fn name(topic: &str) -> TopicName {
    TopicName(StrBytes::from_string(topic.to_owned()))
}
