//! Writes transaction markers by hand, as a faulty coordinator does when it splits a transaction
//! (KAFKA-21349).

use std::io::{Read, Write};
use std::net::TcpStream;

use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    ApiKey, DescribeProducersRequest, DescribeProducersResponse, ProducerId, RequestHeader, ResponseHeader,
    TopicName, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use kafka_protocol::protocol::{Decodable, Encodable, StrBytes};

use super::broker::Broker;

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
        let response: DescribeProducersResponse = self.request(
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

        let response: WriteTxnMarkersResponse = self.request(
            ApiKey::WriteTxnMarkers,
            &WriteTxnMarkersRequest::default().with_markers(vec![marker]),
            1,
        );
        assert_eq!(response.markers[0].topics[0].partitions[0].error_code, 0, "{open:?}");
    }

    fn request<R: Decodable>(&self, api: ApiKey, request: &impl Encodable, version: i16) -> R {
        let mut frame = Vec::new();
        let header =
            RequestHeader::default().with_request_api_key(api as i16).with_request_api_version(version);
        header.encode(&mut frame, api.request_header_version(version)).expect("encoding a header");
        request.encode(&mut frame, version).expect("encoding a request");

        let mut stream = TcpStream::connect(self.address()).expect("connecting to the broker");
        let mut length = u32::try_from(frame.len()).expect("a small request").to_be_bytes();
        stream.write_all(&[&length[..], &frame].concat()).expect("sending a request");

        stream.read_exact(&mut length).expect("reading the length of a response");
        let mut response = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut response).expect("reading a response");

        let mut rest = response.as_slice();
        ResponseHeader::decode(&mut rest, api.response_header_version(version)).expect("a response header");
        R::decode(&mut rest, version).expect("a response")
    }
}

fn name(topic: &str) -> TopicName {
    TopicName(StrBytes::from_string(topic.to_owned()))
}
