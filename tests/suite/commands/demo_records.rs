//! Tests `demo --records`, which loads the user's own records.

use crate::harness::Folder;

const DEMO: &str = "oncesink demo --records mine.jsonl --orders 3000 --kills 5";

#[tokio::test]
#[ignore = "slow"]
async fn users_records_are_written_once_despite_kills() {
    let folder = Folder::new();
    folder.write("mine.jsonl", "\u{feff}{\"demo_id\":1,\"rowid\":1,\"boat\":{\"name\":\"Alma\"}}\r\n\r\nnull\r\n[{\"boat\":null},\n{}]");
    folder.assert_output(DEMO, 0, "3 of its 4 records, repeated to make 3,000").await;

    let query = "oncesink demo query 'SELECT count(*), count(DISTINCT demo_id), count(boat_name), sum(demo_id_2) FROM records' --json";
    folder.assert_output(query, 0, "[[3000,3000,1000,1000]]").await;
}

#[tokio::test]
async fn unusable_records_file_is_reported_before_the_demo_starts() {
    let folder = Folder::new();
    folder.assert_output(DEMO, 2, "mine.jsonl: cannot be read").await;

    for (content, expected) in [
        ("\n", "mine.jsonl is empty"),
        ("{\0}\0", "mine.jsonl:1: invalid JSON"),
        ("{\"a\":1}\n\n{\"a\":}", "mine.jsonl:3: invalid JSON"),
        ("{\"a\":1}\n7", "mine.jsonl:2: bad record: not a JSON object"),
        ("{}", "no record has a row with fields"),
        (&format!("{{\"a\":\"{}\"}}", "x".repeat(50_000)), "smaller than 40 kB"),
    ] {
        folder.write("mine.jsonl", content).assert_output(DEMO, 2, expected).await;
        assert_eq!(folder.file_count(), 1);
    }
}
