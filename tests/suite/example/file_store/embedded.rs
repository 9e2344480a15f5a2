//! The same store and sink inside somebody's own program, without the command and without a server.

use std::sync::Arc;
use std::time::Duration;

use oncesink::kafka::MockCluster;
use oncesink::{SinkSettings, SinkTask};

use super::disk::Disk;
use super::lines::offsets;
use super::sink::{Config, LineSink};
use super::store::FileStore;
use crate::harness::PATIENCE;

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_is_cut_is_gone_on_with_in_this_process() {
    const EACH: i64 = 2_000;
    let kafka = MockCluster::start().unwrap();
    kafka.create_topic("t", 2).unwrap();
    for n in 0..2 * EACH {
        kafka.produce("t", (n % 2) as i32, None, Some(format!("{{\"n\":{n}}}").as_bytes())).unwrap();
    }
    kafka.flush().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let directory = folder.path().join("archive");
    let store = Arc::new(FileStore::new(&directory, "g", "test", Disk::default()));
    store.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
    for (until_end, cut) in [(false, Duration::from_millis(300)), (true, PATIENCE)] {
        let mut settings = SinkSettings::of("archive", kafka.brokers(), &["t"]);
        (settings.group, settings.until_end) = ("g".into(), until_end);
        settings.batch.rows = 50;
        let config = Arc::new(|| Ok(Config { largest_line: 1_000 }));
        let task = SinkTask::new::<FileStore, LineSink>(settings, Arc::clone(&store), config);
        let ended = oncesink::run(vec![task], tokio::time::sleep(cut)).await;
        println!("{ended:?}");
    }
    let found = offsets(&directory);
    assert_eq!(found.len(), 2);
    assert!(found.values().all(|offsets| offsets.iter().copied().eq(0..EACH)), "{found:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dedupe_is_refused_over_a_store_that_keeps_no_ids() {
    let (kafka, folder) = (MockCluster::start().unwrap(), tempfile::tempdir().unwrap());
    let store = Arc::new(FileStore::new(folder.path(), "g", "test", Disk::default()));
    let settings = SinkSettings::of("archive", kafka.brokers(), &["t"]);
    let task =
        SinkTask::new::<FileStore, LineSink>(settings, store, Arc::new(|| Ok(Config { largest_line: 1 })));
    let task = task.dedupe(oncesink::inbox::Dedupe::by("key").unwrap());
    let ended = oncesink::run(vec![task], tokio::time::sleep(PATIENCE)).await;
    let [(_, oncesink::Ended::Refused(why))] = &ended[..] else { panic!("{ended:?}") };
    assert!(why.message.contains("cannot store event ids"), "{why}");
}
