//! A pattern gives the same rows and dead letters as the list of mappings that it stands for.

use oncesink_test_support::SeededRandom;

use super::*;
use crate::harness::on_all;

on_all!(
    #[slow_on(postgres, mysql)]
    pattern_and_list_agree,
    #[ignore = "slow"]
    pattern_and_list_agree_for_many_seeds,
);

const KINDS: [&str; 4] = ["a", "b", "c", "d"];

/// The field that names the table, and the other options.
const MAPPINGS: [(&str, &str); 7] = [
    ("value.type", "mode = 'insert-ignore'"),
    ("header.kind", "mode = 'upsert', delete = 'tombstone', exclude = ['type', 'gone']"),
    ("value.type", "key_from = 'value', delete = 'none', delete_when.'value.gone' = true"),
    ("value.type", "exclude = ['gone']"),
    ("header.kind", "mode = 'upsert', columns.n.add = true, delete = 'tombstone', unknown_fields = 'ignore'"),
    ("header.kind", "mode = 'update', delete = 'tombstone', unknown_fields = 'ignore'"),
    ("value.type", "key_from = 'value', delete = 'none', newer = 'n', unknown_fields = 'ignore'"),
];

async fn pattern_and_list_agree<H: TestDatabase>() {
    for seed in 0..3 {
        compare::<H>(seed).await;
    }
}

async fn pattern_and_list_agree_for_many_seeds<H: TestDatabase>() {
    for seed in 3..21 {
        compare::<H>(seed).await;
    }
}

fn random_record(random: &mut SeededRandom, has_tombstones: bool) -> Record {
    let (kind, id) = (random.choose(&KINDS), random.within(0..8));
    let mut record = Record::to(0).key(id.to_string());
    let mut value =
        json!({ "id": id, "n": random.within(0..100), "note": random.choose(&["x", "y", "skip"]) });

    if random.chance(95) {
        record = record.header("kind", Some(kind.as_bytes()));
        value["type"] = json!(kind);
    }
    for (percent, field, odd) in [(15, "gone", json!(true)), (4, "n", json!("text")), (4, "new", json!(1))] {
        if random.chance(percent) {
            value[field] = odd;
        }
    }

    match random.within(0..100) {
        0..15 if has_tombstones => record,
        15..18 => record.value("{"),
        _ => record.value(value.to_string()),
    }
}

async fn compare<H: TestDatabase>(seed: u64) {
    let mut random = SeededRandom::new(seed);
    let (field, options) = MAPPINGS[seed as usize % MAPPINGS.len()];
    let records = Vec::from_iter((0..120).map(|_| random_record(&mut random, field == "header.kind")));

    // The table of `d` has options of its own, which take precedence over those of the pattern.
    let before = if random.chance(50) { "{ mode = 'skip', when.'value.note' = 'skip' }," } else { "" };
    let own = format!(
        "{{ table = 'ev_d', when.'{field}' = 'd', mode = 'upsert', delete = 'none', unknown_fields = 'ignore' }}"
    );
    let pattern = format!("{{ table = 'ev_${{{field}}}', {options} }}");
    let list = ["a", "b", "c"]
        .map(|kind| format!("{{ table = 'ev_{kind}', when.'{field}' = '{kind}', {options} }}"));
    let rows_max = random.choose(&[7, 40, 1000]);

    let mut results = Vec::new();
    for mappings in [pattern, list.join(", ")] {
        let lines = format!(
            "on_bad_record = 'dead-letter'\nbad_records_max = 'none'\nbatch.rows = {rows_max}\ninto_rows = 'accept'
             table = [{before} {mappings}, {own}]"
        );
        let pipeline = with_tables::<H>(1, &lines, &[]).await;
        for kind in KINDS {
            let create = format!(
                "CREATE TABLE ev_{kind} (id integer PRIMARY KEY, n integer, note text);
                 INSERT INTO ev_{kind} VALUES (1, 50, 'old'), (2, 50, 'old')"
            );
            pipeline.schema.execute(&create).await;
        }
        send(&pipeline, records.clone()).await;

        let output = pipeline.cli("run --until-end").await;
        assert_eq!(pipeline.stored_offset(0).await, 120, "seed {seed}: {}", output.err);

        let mut result = vec![letters(&pipeline).await];
        for kind in KINDS {
            result.push(rows(&pipeline, &format!("ev_{kind}"), "id, n, note").await);
        }
        results.push(result);
    }
    assert_eq!(results[0], results[1], "seed {seed}");
}
