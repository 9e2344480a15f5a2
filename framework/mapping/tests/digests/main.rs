//! Replays many records without a server, and compares the outcome with the digests in `recorded/`.
//!
//! The outcome of a case is a transcript of everything that a connector receives: the encoded rows and
//! deletes, the counts, and the code and column of each bad record. It has no messages, so that a rewording
//! cannot hide a changed row. A refactoring of the record path must not change any digest.
//!
//! Every run writes its transcripts to `target/tmp/digests/`. To inspect a mismatch, copy that directory, run
//! the test on the last good commit, and compare the two directories with `diff -r`. If the change is
//! intended, run the test with `ONCESINK_WRITE_DIGESTS=1` and give the reason in the commit message.
//!
//! `ONCESINK_DIGEST_ROUNDS=20` generates 20 times as many random records. Such a run has no recorded digests,
//! so it only writes transcripts to compare with those of another commit.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "this is test code")]

mod copies;
mod corpus;
mod ddl;
mod generated;
mod mutate;
mod payloads;
mod printed;
mod transcript;
mod types;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The transcripts of some cases, by the name of the case.
type Transcripts = BTreeMap<String, String>;

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Returns the factor for the number of random records.
fn rounds() -> usize {
    std::env::var("ONCESINK_DIGEST_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap())
}

/// Computes the 64-bit FNV-1a hash, which is the same in every Rust release.
fn digest(text: &str) -> u64 {
    text.bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

/// Compares transcripts with the digests of their group. A case without a digest is not compared, so that a
/// new payload file does not need one.
fn compare(group: &str, transcripts: &Transcripts) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("digests").join(group);
    std::fs::create_dir_all(&folder).unwrap();
    for (name, transcript) in transcripts {
        std::fs::write(folder.join(name), transcript).unwrap();
    }
    if rounds() != 1 {
        return;
    }
    let line = |(name, transcript): (&String, &String)| format!("{:016x} {name}", digest(transcript));
    let found: Vec<String> = transcripts.iter().map(line).collect();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/digests/recorded/{group}.txt"));
    if std::env::var_os("ONCESINK_WRITE_DIGESTS").is_some() {
        std::fs::write(&path, found.join("\n") + "\n").unwrap();
    }
    let recorded = std::fs::read_to_string(&path).unwrap();
    let changed = recorded.lines().filter(|line| !found.iter().any(|other| other == line));
    let changed: Vec<&str> = changed.filter_map(|line| line.split(' ').nth(1)).collect();
    assert!(
        changed.is_empty(),
        "these cases have another outcome than {} records: {changed:?}. Their transcripts are in {}, and the \
         top of framework/mapping/tests/digests/main.rs explains how to compare them",
        path.display(),
        folder.display()
    );
}

#[test]
fn the_payload_cases_and_their_mutations_give_the_recorded_rows_and_errors() {
    compare("payloads", &payloads::transcripts());
}

#[test]
fn the_debezium_types_give_the_recorded_rows_and_errors() {
    compare("debezium", &types::debezium());
}

#[test]
fn the_avro_types_give_the_recorded_rows_and_errors() {
    compare("avro", &types::avro());
}

#[test]
fn the_fuzz_corpus_gives_the_recorded_rows_and_errors() {
    compare("corpus", &corpus::transcripts());
}

#[test]
fn random_records_give_the_recorded_rows_and_errors() {
    compare("generated", &generated::transcripts());
}

#[test]
fn filtered_copies_and_patterns_give_the_recorded_rows_and_errors() {
    compare("copies", &copies::transcripts());
}
