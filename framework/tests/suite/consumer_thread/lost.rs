//! Tests lost group membership and fatal client errors.

use std::time::Duration;

use oncesink::internal::kafka::{ConsumerEvent, FatalErrorKind};
use oncesink::kafka::GroupProtocol;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, unique};
use rdkafka::mocking::MockCluster;
use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr};

use crate::member::{Member, offsets};

#[tokio::test]
async fn lost_assignment_is_reported_and_stale_start_is_refused() {
    // Only librdkafka's mock cluster can reject a member's heartbeat on demand.
    let cluster = MockCluster::new(1).expect("a mock cluster");
    let topic = unique("lost");
    cluster.create_topic(&topic, 1, 1).expect("a topic");
    let mut member =
        Member::join_with(&cluster.bootstrap_servers(), &topic, &unique("group"), 1, |settings| {
            settings.session_timeout = Duration::from_secs(3);
        });
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    let stale = member.fetch_start(0, 0);

    let unknown = [RDKafkaRespErr::RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID];
    cluster.request_errors(RDKafkaApiKey::Heartbeat, &unknown);
    assert_eq!(member.next_event().await, ConsumerEvent::Lost(member.topic_partitions([0])));
    member.wait_for_assignment(1).await;

    let claim = stale.claim;
    member.handle.send(oncesink::internal::kafka::ConsumerCommand::Assign(vec![stale]));
    match member.next_event().await {
        ConsumerEvent::Refused { claim: refused, .. } => assert_eq!(refused, claim),
        other => panic!("{other:?}"),
    }
    member.start_fetching_at(0, 0).await;

    assert!(member.stop().await);
}

/// Starts two members with the same `group.instance.id`. The protocol decides which of them gets a fatal
/// error.
async fn members_with_same_instance_id(protocol: GroupProtocol) -> (Member, Member) {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("twins", 1).await;
    kafka.produce(&topic, (0..10).map(|_| Record::to(0).value("v"))).await;
    let group = unique("group");
    let join = || {
        Member::join_with(kafka.bootstrap(), &topic, &group, 1, |settings| {
            settings.protocol = protocol;
            settings.instance_id = Some("twin".into());
        })
    };
    let mut first = join();
    first.wait_for_assignment(1).await;
    first.start_fetching_at(0, 0).await;
    (first, join())
}

#[tokio::test]
async fn duplicate_instance_id_fences_older_member_with_classic_protocol() {
    let (mut first, mut second) = members_with_same_instance_id(GroupProtocol::Cooperative).await;
    second.wait_for_assignment(1).await;
    match first.next_event().await {
        ConsumerEvent::Fatal { kind, .. } => assert_eq!(kind, FatalErrorKind::FencedInstanceId),
        other => panic!("{other:?}"),
    }

    second.start_fetching_at(0, 0).await;
    let items = second.read_until(|item| item.is_end(0, 10)).await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(0..10));

    assert!(first.stop().await && second.stop().await);
}

#[tokio::test]
async fn duplicate_instance_id_rejects_newer_member_with_kip_848() {
    let (mut first, mut second) = members_with_same_instance_id(GroupProtocol::Consumer).await;
    match second.next_event().await {
        ConsumerEvent::Fatal { kind, .. } => assert_eq!(kind, FatalErrorKind::UnreleasedInstanceId),
        other => panic!("{other:?}"),
    }

    let items = first.read_until(|item| item.is_end(0, 10)).await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(0..10));

    assert!(first.stop().await && second.stop().await);
}
