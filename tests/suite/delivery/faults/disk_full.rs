//! The sink waits while the server's disk is full, and then writes each row once.

use oncesink_test_support::disk::Disk;
use oncesink_test_support::postgres::PostgresServer;

use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_written_once_after_disk_space_is_freed() {
    let disk = Disk::new("/data/base/");
    let server = PostgresServer::start_on(&disk, &[]).await;
    let mut pipeline = TestPipeline::on_postgres(&server, "full", 2).await;
    let process = pipeline.run();
    pipeline.produce(500).await;
    pipeline.wait_for_all_rows().await;

    disk.fill();
    // These rows exceed the free space in the table's pages, including the pages that Postgres allocates in
    // advance when two writers wait to extend the table.
    pipeline.produce(20_000).await;
    process.wait_for_line(|line| line.text.contains("No space left on device"), TIMEOUT).await;
    assert!(
        pipeline.schema.count(&pipeline.topic).await < pipeline.expected_rows(),
        "the rows must not all fit on the disk"
    );

    disk.free();
    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
