//! Embeds the file store and its sink in an application, without the command or a server.

use std::sync::Arc;
use std::time::Duration;

use oncesink::entries::EntryStore;
use oncesink::kafka::MockCluster;
use oncesink::{SinkSettings, SinkTask};

use super::directory::Directory;
use super::lines::offsets;
use super::sink::{Config, LineSink};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn interrupted_embedded_run_resumes_in_the_same_process() {
    const EACH: i64 = 2_000;
    let kafka = MockCluster::start().unwrap();
    kafka.create_topic("t", 2).unwrap();
    for n in 0..2 * EACH {
        kafka.produce("t", (n % 2) as i32, None, Some(format!("{{\"n\":{n}}}").as_bytes())).unwrap();
    }
    kafka.flush().unwrap();

    let folder = tempfile::tempdir().unwrap();
    let directory = folder.path().to_owned();
    let store = Arc::new(EntryStore::new(Directory::at(directory.clone()), "g", "test"));
    for (until_end, run_for) in [(false, Duration::from_millis(300)), (true, TIMEOUT)] {
        let mut settings = SinkSettings::of("archive", kafka.brokers(), &["t"]);
        (settings.group, settings.until_end) = ("g".into(), until_end);
        settings.batch.rows = 50;
        let config = Arc::new(|| Ok(Config { largest_line: None }));
        let task = SinkTask::new::<_, LineSink>(settings, Arc::clone(&store), config);
        let ended = oncesink::run(vec![task], tokio::time::sleep(run_for)).await;
        println!("{ended:?}");
    }

    let found = offsets(&directory);
    assert_eq!(found.len(), 2);
    assert!(found.values().all(|offsets| offsets.iter().copied().eq(0..EACH)), "{found:?}");
}
