//! Memory under a backlog: what is resident at most while the command works through millions of records that were there before it came.

use crate::Bound;
use crate::arena::Arena;
use crate::scale::NOISE;

const PARTITIONS: i32 = 6;
/// The default of `memory`, and the program itself.
const LIMIT_MB: f64 = 80.0;
pub(crate) const COLUMNS: &str =
    "id bigint, customer_id bigint, amount numeric(12,2), status text, note text";

/// The n-th order, about 150 bytes, of which a good half can be compressed away.
pub(crate) fn order(n: u64) -> String {
    let noise = n.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let status = ["created", "confirmed", "shipped", "delivered"][(noise >> 60) as usize % 4];
    format!(
        "{{\"id\":{n},\"customer_id\":{},\"amount\":{}.{:02},\"status\":\"{status}\",\"note\":\"{noise:016x}{:016x} left at the door\"}}",
        noise % 500_000,
        noise % 9973,
        noise % 100,
        noise.rotate_left(23).wrapping_mul(noise | 1),
    )
}

pub(crate) async fn measure(arena: &Arena, rows: u64) -> Vec<Bound> {
    let (tenth, (seconds, peak)) = (work_off(arena, rows / 10).await.0, work_off(arena, rows).await);
    let time =
        format!("backlog: time of {rows} records ({seconds:.1} s) against a tenth of them ({tenth:.1} s)");
    vec![
        Bound::at_most(LIMIT_MB, "MB", peak, format!("backlog: memory at its peak with {rows} records")),
        Bound::at_most(10.0 * NOISE, "times", seconds / tenth, time),
    ]
}

/// Seconds and MB.
async fn work_off(arena: &Arena, rows: u64) -> (f64, f64) {
    let topic = arena.kafka.topic("backlog", PARTITIONS).await;
    arena.kafka.fill(&topic, PARTITIONS, rows, order).await;
    let sink = arena.sink(&topic, COLUMNS, "", "").await;
    let cost = sink.finish(&sink.start(&["run", "--until-end"])).await;
    let found: (i64, i64) =
        (sink.schema.count("orders").await, sink.schema.value("SELECT sum(id)::bigint FROM orders").await);
    assert_eq!(found, (rows as i64, (rows * (rows - 1) / 2) as i64), "rows and the sum of their numbers");
    cost
}
