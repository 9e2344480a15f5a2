//! Tests the delivery of records from the broker to a writer's queue.

use std::time::{Duration, Instant};

use oncesink::internal::kafka::QueueItem;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, unique};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};

use crate::member::{DEADLINE, Member, PolledItem, offsets};

#[tokio::test]
async fn record_arrives_with_key_value_timestamp_and_headers() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("fields", 1).await;
    let full = Record::to(0).key("k").value("v").timestamp(1_700_000_000_123).header("a", Some(b"1"));
    let full = full.header("a", None).header("b", Some(b""));
    kafka.produce(&topic, [full, Record::to(0)]).await;

    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;

    let started_at = Instant::now();
    let queue = &mut member.queues[0];
    let mut records = 0;
    while records < 2 {
        assert!(started_at.elapsed() < DEADLINE, "no records");
        let Some(item) = queue.poll() else {
            queue.wait(Duration::from_millis(50));
            queue.clear_wake();
            continue;
        };
        let QueueItem::Record(record) = item else { continue };
        assert_eq!((record.topic(), record.partition()), (&*topic, 0));
        assert!(record.leader_epoch().is_some());
        match record.offset() {
            0 => {
                assert_eq!((record.key(), record.value()), (Some(&b"k"[..]), Some(&b"v"[..])));
                assert_eq!(record.timestamp(), Some(1_700_000_000_123));
                let headers: Vec<_> = record.headers().unwrap().collect();
                let expected: [(&[u8], Option<&[u8]>); 3] =
                    [(b"a", Some(b"1")), (b"a", None), (b"b", Some(b""))];
                assert_eq!(headers, expected);
            }
            _ => {
                assert_eq!((record.key(), record.value()), (None, None));
                assert_eq!(record.headers().unwrap().count(), 0);
            }
        }
        records += 1;
    }

    assert!(member.stop().await);
}

/// A fast path reads the header count from the byte after the value. The values and the empty headers consist
/// of zeros, so reading a neighbouring byte would report that there are no headers.
#[tokio::test]
async fn headers_are_found_after_any_value_with_every_codec() {
    const RECORDS_PER_CODEC: usize = 2000;
    const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("headers", 1).await;
    let value = |n: usize| (n % 11).checked_sub(1).map(|length| vec![0; length]);
    let header_count = |n: usize| n % 3;

    for codec in CODECS {
        let producer: BaseProducer = kafka
            .client_config()
            .set("enable.idempotence", "true")
            .set("compression.type", codec)
            .create()
            .unwrap();
        for n in 0..RECORDS_PER_CODEC {
            let value = value(n);
            let header = Header { key: "", value: Some("") };
            let headers =
                (0..header_count(n)).fold(OwnedHeaders::new(), |headers, _| headers.insert(header.clone()));
            let record = BaseRecord { payload: value.as_deref(), ..BaseRecord::<(), [u8]>::to(&topic) };
            producer.send(record.headers(headers)).unwrap();
        }
        producer.flush(DEADLINE).unwrap();
    }

    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;

    let started_at = Instant::now();
    let queue = &mut member.queues[0];
    let mut read = 0;
    while read < RECORDS_PER_CODEC * CODECS.len() {
        assert!(started_at.elapsed() < DEADLINE, "{read} records");
        match queue.poll() {
            Some(QueueItem::Record(record)) => {
                let found = (record.value(), record.headers().unwrap().count());
                assert_eq!(
                    found,
                    (value(read % RECORDS_PER_CODEC).as_deref(), header_count(read % RECORDS_PER_CODEC)),
                    "record {read}"
                );
                read += 1;
            }
            Some(_) => {}
            None => {
                queue.wait(Duration::from_millis(50));
                queue.clear_wake();
            }
        }
    }

    assert!(member.stop().await);
}

#[tokio::test]
async fn records_and_partition_end_reach_only_the_assigned_writer() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("writers", 2).await;
    kafka.produce(&topic, (0..20).map(|n| Record::to(n % 2).value("v"))).await;
    let mut member = Member::join_with(kafka.bootstrap(), &topic, &unique("group"), 2, |_| {});
    member.wait_for_assignment(2).await;
    let first = member.fetch_start(0, 0);
    let mut second = member.fetch_start(1, 4);
    second.writer = 1;
    member.start_fetching(vec![first, second]).await;

    let mut items = [Vec::new(), Vec::new()];
    let started_at = Instant::now();
    while !(items[0].iter().any(|item: &PolledItem| item.is_end(0, 10))
        && items[1].iter().any(|item| item.is_end(1, 10)))
    {
        assert!(started_at.elapsed() < DEADLINE, "no end: {items:?}");
        for (writer, of_writer) in items.iter_mut().enumerate() {
            of_writer.extend(member.drain_writer(writer));
        }
        tokio::time::sleep(Duration::from_millis(2)).await;
    }

    assert_eq!(offsets(&items[0], 0), Vec::from_iter(0..10));
    assert_eq!(offsets(&items[1], 1), Vec::from_iter(4..10));
    assert!(offsets(&items[0], 1).is_empty() && offsets(&items[1], 0).is_empty());
    assert_eq!(member.errors(), []);

    assert!(member.stop().await);
}

#[tokio::test]
async fn out_of_range_start_fails_only_its_own_partition() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("outside", 2).await;
    kafka.produce(&topic, (0..20).map(|n| Record::to(n % 2).value("v"))).await;

    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(2).await;

    member.start_fetching_at(1, 0).await;
    member.start_fetching_out_of_range(0, 5000).await;
    let mut items = member.read_until(PolledItem::is_broken).await;
    if !items.iter().any(|item| item.is_end(1, 10)) {
        items.extend(member.read_until(|item| item.is_end(1, 10)).await);
    }

    let broken: Vec<&PolledItem> = items.iter().filter(|item| item.is_broken()).collect();
    assert!(
        matches!(broken[..], [PolledItem::Broken { partition: 0, out_of_range: true, truncated: false, .. }]),
        "{broken:?}"
    );
    assert!(offsets(&items, 0).is_empty());
    assert_eq!(offsets(&items, 1), Vec::from_iter(0..10));

    assert!(member.stop().await);
}

#[tokio::test]
async fn each_record_wakes_the_writer() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("wake", 1).await;

    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    member.read_until(|item| item.is_end(0, 0)).await;

    let mut queue = member.queues.pop().expect("a queue");
    let (sender, mut received) = tokio::sync::mpsc::unbounded_channel();

    // The writer polls only after it has waited for the file descriptor. A missed wake-up therefore makes the
    // wait last for the full deadline.
    let writer = std::thread::spawn(move || {
        let mut read = 0;
        let mut missed = 0;
        while read < 50 && missed == 0 {
            let started_at = Instant::now();
            queue.wait(DEADLINE);
            missed += u32::from(started_at.elapsed() >= DEADLINE);
            queue.clear_wake();
            while let Some(item) = queue.poll() {
                if let QueueItem::Record(record) = item {
                    read += 1;
                    let _ = sender.send(record.offset());
                }
            }
        }
        missed
    });

    for n in 0..50 {
        kafka.produce(&topic, [Record::to(0).value("v")]).await;
        assert_eq!(tokio::time::timeout(DEADLINE, received.recv()).await.expect("a record"), Some(n));
    }
    assert_eq!(writer.join().expect("the writer"), 0);

    assert!(member.stop().await);
}
