//! Tests cut, delayed, silent and half-open broker connections, and which clients they affect.

use std::time::{Duration, Instant};

use oncesink_test_support::kafka::{ApiKey, Cut, KafkaCluster, KafkaOptions, Late, Network, Record};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};

const DEADLINE: Duration = Duration::from_secs(60);

/// Returns a consumer that reads partition 0 from its start, through the fault-injecting network.
fn reader(cluster: &KafkaCluster, topic: &str, id: &str) -> BaseConsumer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", cluster.network().bootstrap()).set("client.id", id);
    config.set("group.id", "unused").set("log_level", "0");
    config.set("socket.timeout.ms", "1000").set("reconnect.backoff.max.ms", "100");
    let consumer: BaseConsumer = config.create().unwrap();
    let mut list = TopicPartitionList::new();
    list.add_partition_offset(topic, 0, Offset::Beginning).unwrap();
    consumer.assign(&list).unwrap();
    consumer
}

/// Polls for this long, and returns the offsets that were received.
fn poll(consumer: &BaseConsumer, time: Duration) -> Vec<i64> {
    let begin = Instant::now();
    let mut offsets = Vec::new();
    while begin.elapsed() < time {
        let message = consumer.poll(Duration::from_millis(20));
        offsets.extend(message.and_then(Result::ok).map(|message| message.offset()));
    }
    offsets
}

fn read_up_to(consumer: &BaseConsumer, last: i64) {
    let begin = Instant::now();
    while !poll(consumer, Duration::from_millis(50)).contains(&last) {
        assert!(begin.elapsed() < DEADLINE, "offset {last} was not received");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn network_faults_affect_only_one_client_which_recovers() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let topic = cluster.topic("network", 1).await;
    let write = async |value: &str| cluster.produce(&topic, [Record::to(0).value(value)]).await[0];
    let affected = reader(&cluster, &topic, "hit");
    let other = reader(&cluster, &topic, "other");
    let network = cluster.network();

    let first = write("whole").await;
    read_up_to(&affected, first);
    read_up_to(&other, first);

    for inject_fault in [Network::cut, Network::half_open] {
        let before = network.seen("hit");
        inject_fault(network, "hit");
        let last = write("x").await;
        read_up_to(&affected, last);
        let now = network.seen("hit");
        assert!(now.broken > before.broken && now.opened > before.opened, "{before:?} {now:?}");
        read_up_to(&other, last);
    }

    network.silence("hit");
    let last = write("unheard").await;
    read_up_to(&other, last);
    assert_eq!(poll(&affected, Duration::from_secs(1)), Vec::<i64>::new());

    network.delay("hit", Duration::from_millis(50));
    read_up_to(&affected, last);
    read_up_to(&affected, write("late").await);
    assert!(network.seen("hit").late > 0);

    network.pass("hit");
    read_up_to(&affected, write("whole again").await);

    let untouched = network.seen("other");
    assert_eq!((untouched.broken, untouched.late), (0, 0));
}

/// An EndTxn that is cut or held commits only its own transaction. A delayed copy commits the first part of
/// the next transaction, but not the rest.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_a_delayed_end_txn_splits_the_next_transaction() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let network = cluster.network();
    let topic = cluster.topic("snares", 1).await;
    let mut config = cluster.client_config();
    config.set("bootstrap.servers", network.bootstrap()).set("client.id", "hit").set("transactional.id", "t");
    let producer: BaseProducer = config.create().unwrap();
    producer.init_transactions(DEADLINE).unwrap();
    let write = |values: &[&str]| {
        producer.begin_transaction().unwrap();
        for value in values {
            producer.send(BaseRecord::<(), _>::to(&topic).payload(*value)).unwrap();
            producer.flush(DEADLINE).unwrap();
        }
    };

    let cuts = [Cut::BeforeBroker, Cut::AfterBroker].map(|cut| network.cut_end("hit", cut));
    write(&["cut"]);
    producer.commit_transaction(DEADLINE).unwrap();
    assert_eq!((cuts[0].wait_until_complete().await, cuts[1].wait_until_complete().await), (None, Some(0)));

    let held = network.hold("hit", ApiKey::EndTxn);
    write(&["held"]);
    producer.commit_transaction(Duration::from_millis(200)).unwrap_err();
    held.wait_until_caught().await;
    assert_eq!(cluster.read_committed(&topic).await.len(), 1);
    held.release();
    producer.commit_transaction(DEADLINE).unwrap();

    let late = network.delay_end("hit", Late::InNextTransaction);
    write(&["late"]);
    producer.commit_transaction(DEADLINE).unwrap();
    assert!(late.is_caught() && !late.is_complete());
    write(&["torn off"]);
    assert_eq!(late.wait_until_complete().await, Some(0));

    // Until the marker is written, the partition would take more records into the transaction.
    cluster.wait_decided(&topic).await;
    producer.send(BaseRecord::<(), _>::to(&topic).payload("refused")).unwrap();
    producer.flush(DEADLINE).unwrap();

    let read = cluster.read_committed(&topic).await;
    let values: Vec<&str> = read.iter().map(|read| read.value_text()).collect();
    assert_eq!(values, ["cut", "held", "late", "torn off"]);
    assert!(network.requests("hit", ApiKey::EndTxn) >= 3);
}
