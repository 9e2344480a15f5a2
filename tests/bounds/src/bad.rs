//! One bad record in a hundred, set aside: the speed as a share of that without any. Both sides take turns, a round gives one ratio, their median counts.

use crate::Bound;
use crate::arena::Arena;
use crate::backlog::{COLUMNS, order};

const PARTITIONS: i32 = 6;
const ROWS: u64 = 1_200_000;
/// The median of five rounds tolerates two that other programs have disturbed.
const ROUNDS: usize = 5;
const LIMIT: f64 = 0.5;
/// Of those that only the server finds each is tried by itself, and the others around it again: 0.12 was measured on a quiet machine.
const LIMIT_REFUSED: f64 = 0.05;
/// One bad record in so many.
const BAD_EVERY: u64 = 100;

/// What is wrong with the bad ones.
#[derive(Clone, Copy, Debug)]
enum Fault {
    /// The number of the order is a fraction: seen when the record is read.
    Spoilt,
    /// The customer is below zero, which only the table refuses.
    Refused,
}

fn with(fault: Fault) -> impl Fn(u64) -> String {
    move |n| match (n % BAD_EVERY, fault) {
        (66, Fault::Spoilt) => order(n).replace("\"id\":", "\"id\":0."),
        (66, Fault::Refused) => order(n).replace("\"customer_id\":", "\"customer_id\":-1"),
        _ => order(n),
    }
}

pub(crate) async fn measure(arena: &Arena) -> Vec<Bound> {
    let topics = [("clean", None), ("spoilt", Some(Fault::Spoilt)), ("refused", Some(Fault::Refused))];
    let mut filled = Vec::new();
    for (stem, fault) in topics {
        let topic = arena.kafka.topic(stem, PARTITIONS).await;
        match fault {
            None => arena.kafka.fill(&topic, PARTITIONS, ROWS, order).await,
            Some(fault) => arena.kafka.fill(&topic, PARTITIONS, ROWS, with(fault)).await,
        }
        filled.push((topic, if fault.is_some() { ROWS / BAD_EVERY } else { 0 }));
    }
    // Warms the servers up.
    run(arena, &filled[0]).await;
    let mut ratios = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (bad, ratios) in filled[1..].iter().zip(&mut ratios) {
            let clean = run(arena, &filled[0]).await;
            ratios.push(run(arena, bad).await / clean);
        }
    }
    let [spoilt, refused] = ratios.map(|mut ratios| {
        ratios.sort_by(f64::total_cmp);
        ratios[ROUNDS / 2]
    });
    let line = |found: &str| format!("bad: speed with one bad record in {BAD_EVERY} that {found}");
    vec![
        Bound::at_least(LIMIT, "of the speed without", spoilt, line("we find")),
        Bound::at_least(LIMIT_REFUSED, "of the speed without", refused, line("only the server refuses")),
    ]
}

/// Rows a second between the first commit and the last, by the server's books, of a run through the whole topic, which has so many bad records.
async fn run(arena: &Arena, (topic, bad): &(String, u64)) -> f64 {
    let columns = format!("{COLUMNS}, CHECK (customer_id >= 0)");
    let sink = arena.sink(topic, &columns, "on_bad_record = \"dead-letter\"", "").await;
    sink.finish(&sink.start(&["run", "--until-end"])).await;
    let found = (sink.schema.count("orders").await, sink.schema.count("oncesink_dead_letters").await);
    assert_eq!(found, ((ROWS - bad) as i64, *bad as i64), "rows and dead letters");
    let speed = sink.schema.value(SPEED).await;
    eprintln!("bad: {bad} bad records among {ROWS}: {speed:.0} rows/s");
    sink.schema.execute("DROP TABLE orders; DROP TABLE oncesink_dead_letters").await;
    speed
}

/// Neither the start of the process nor the join of the group counts.
const SPEED: &str = "SELECT (sum(rows) FILTER (WHERE at > first) / extract(epoch FROM max(at) - min(first)))::float8
    FROM (SELECT rows, at, min(at) OVER () AS first
          FROM (SELECT count(*) AS rows, pg_xact_commit_timestamp(xmin) AS at FROM orders GROUP BY xmin) AS t) AS u";
