//! Performs the steps of a case with `oncesink test`, which needs no server.
//!
//! The sink, the topic and the table are called `t`. `table`, `file`, `mapping`, `sink` and `says` work as in
//! `cases.txt`, and these steps take the place of the others:
//!
//! | Step | Effect |
//! |---|---|
//! | `line JSON` | Adds a record, in the format of `--whole`. `$DEEP` stands for 70 nested arrays. |
//! | `forget` | Removes the records, as if the producer had been corrected before it sent them. |
//! | `provoke CODE` | Maps the records, expects this exit code, and keeps the output as the message. |
//! | `prints LINES` | Maps the records, and compares their results, which are separated by semicolons. |

use serde_json::Value;

use super::super::script::{CONFIG, set_options, split_word, with_advice};
use super::Performer;
use crate::harness::Folder;

const TEST: &str = "oncesink test --records records --whole --topic t --print";

pub(super) struct OfflineSession {
    folder: Folder,
    records: String,
    message: String,
}

impl Performer for OfflineSession {
    async fn start() -> Self {
        let folder = Folder::new();
        let target = "target = { kind = 'postgres', url = 'postgres://app@localhost/shop' }";
        folder
            .write(CONFIG, format!("kafka.brokers = 'localhost:9092'\n[sinks.t]\ntopics = ['t']\n{target}"));
        Self { folder, records: String::new(), message: String::new() }
    }

    async fn step(&mut self, step: &str) {
        let deep = format!("{}{}", "[".repeat(70), "]".repeat(70));
        let step = with_advice(&step.replace("$DEEP", &deep), &self.message);
        let (keyword, argument) = split_word(&step);
        println!("{step}");

        match keyword {
            "table" => {
                self.folder.write("oncesink.sql", format!("CREATE TABLE t ({argument});"));
            }
            "file" => {
                let (file, content) = split_word(argument);
                self.folder.write(file, content);
            }
            "sink" => set_options(&self.folder, "[sinks.t]", argument),
            "mapping" => set_options(&self.folder, "[sinks.t.table]", argument),
            "line" => self.records.extend([argument, "\n"]),
            "forget" => self.records.clear(),
            "says" => {}

            "provoke" => self.message = self.run(TEST, argument.parse().expect(argument)).await,
            "prints" => {
                let parse = |line: &str| serde_json::from_str::<Value>(line).expect(line);
                let printed = self.run(&format!("{TEST} 2> log || ! cat log"), 0).await;
                assert_eq!(
                    Vec::from_iter(printed.lines().map(parse)),
                    Vec::from_iter(argument.split("; ").map(parse)),
                    "{}",
                    self.folder.read("log")
                );
            }
            _ => panic!("unknown step: {step}"),
        }
    }

    fn message(&self) -> &str {
        &self.message
    }
}

impl OfflineSession {
    async fn run(&self, command: &str, code: i32) -> String {
        self.folder.write("records", &self.records).assert_output(command, code, "").await
    }
}
