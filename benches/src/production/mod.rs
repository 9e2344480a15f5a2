//! Measures what upserts of random keys cost a server whose table is much larger than its buffers. The
//! baseline is hand-written SQL with the same batch size.
//!
//! Invariant: only the server is measured, and the command gets all records of a run at once. The speed of
//! this program therefore does not affect the figures.

mod changes;
mod mysql;
mod postgres;
mod server;
pub(crate) mod stamped;
mod trial;

use oncesink_test_support::kafka::Kafka;

use self::changes::Fields;
use self::server::Cost;
use self::trial::{Rounds, Trial};
use crate::report::{Figure, median};

/// The table that a workload writes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Table {
    Plain,
    Partitioned,
    /// The plain table, with a trigger that sets `updated_at`.
    PlainWithTrigger,
    /// The partitioned table, with such a trigger.
    PartitionedWithTrigger,
    Mysql,
}

impl Table {
    fn name(self) -> &'static str {
        match self {
            Self::Plain | Self::PlainWithTrigger | Self::Mysql => "plain",
            Self::Partitioned | Self::PartitionedWithTrigger => "partitioned",
        }
    }

    fn key(self) -> &'static [&'static str] {
        match self {
            Self::Plain | Self::PlainWithTrigger | Self::Mysql => &["id"],
            Self::Partitioned | Self::PartitionedWithTrigger => &["id", "created_at"],
        }
    }

    fn target(self, has_deletes: bool) -> &'static str {
        match self {
            Self::PlainWithTrigger if has_deletes => "<= 1.3",
            Self::Plain | Self::PlainWithTrigger | Self::Mysql => "<= 1.1",
            Self::PartitionedWithTrigger => "<= 1.4",
            Self::Partitioned => "<= 1.5",
        }
    }
}

pub(crate) struct Workload {
    pub(crate) name: &'static str,
    table: Table,
    fields: Fields,
    /// The share of the records that delete their rows. Only the plain table on Postgres supports deletes.
    deleted_percent: u64,
}

impl Workload {
    const fn new(name: &'static str, table: Table, fields: Fields) -> Self {
        Self { name, table, fields, deleted_percent: 0 }
    }
}

/// The benchmarks, in the order in which they run. Triggers are never removed and deleted rows are never
/// restored, so those workloads come last on Postgres.
pub(crate) const ALL: [Workload; 7] = [
    Workload::new("large_plain", Table::Plain, Fields::All),
    Workload::new("large_partitioned", Table::Partitioned, Fields::All),
    Workload::new("large_partial", Table::Partitioned, Fields::KeyAndTwo),
    Workload::new("large_updated_at", Table::PartitionedWithTrigger, Fields::AllButUpdatedAt),
    Workload::new("large_plain_updated_at", Table::PlainWithTrigger, Fields::AllButUpdatedAt),
    Workload {
        name: "large_plain_deletes",
        table: Table::PlainWithTrigger,
        fields: Fields::AllButUpdatedAt,
        deleted_percent: 5,
    },
    Workload::new("large_mysql", Table::Mysql, Fields::All),
];

/// Runs the workloads on dedicated servers, one server at a time.
pub(crate) async fn measure(workloads: &[&Workload], kafka: &Kafka, rounds: usize) -> Vec<Figure> {
    let (on_mysql, on_postgres): (Vec<_>, Vec<_>) =
        workloads.iter().copied().partition(|workload| workload.table == Table::Mysql);

    let mut figures = Vec::new();
    if !on_postgres.is_empty() {
        let mut server = postgres::Postgres::load().await;
        for workload in on_postgres {
            server.add_trigger(workload.table).await;
            let trial = Trial::new(workload, kafka, &mut server).await;
            figures.push(figure(workload, &trial.run(rounds).await));
        }
    }

    for workload in on_mysql {
        let mut server = mysql::Mysql::load().await;
        let trial = Trial::new(workload, kafka, &mut server).await;
        figures.push(figure(workload, &trial.run(rounds).await));
    }
    figures
}

fn figure(workload: &Workload, rounds: &Rounds) -> Figure {
    let Rounds { ours, by_hand } = rounds;
    let ratios = |of: fn(&Cost) -> f64| {
        Vec::from_iter(ours.iter().zip(by_hand).map(|(one, other)| of(one) / of(other)))
    };
    let line = |unit: &str, of: fn(&Cost) -> f64| {
        let [ours, by_hand] = [ours, by_hand].map(|costs| median(&Vec::from_iter(costs.iter().map(of))));
        format!("{unit} per record: {ours:.1}; by hand {by_hand:.1}; ratio {:.2}", median(&ratios(of)))
    };

    let lines = [
        line("server µs", |cost| cost.cpu_micros),
        line("rows read", |cost| cost.rows_read),
        line("log bytes", |cost| cost.log_bytes),
    ];
    Figure {
        name: workload.name,
        against: "hand-written SQL in key order, in full batches (CPU time of the server)",
        ratios: ratios(|cost| cost.cpu_micros),
        target: workload.table.target(workload.deleted_percent > 0),
        base: false,
        note: lines.join("\n"),
    }
}
