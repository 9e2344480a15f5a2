//! Measures upserts and deletes on Postgres with one writer. The baseline is a binary COPY into a staging
//! table, followed by a single statement.

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::{Postgres, Schema};
use oncesink_test_support::unique;

use crate::data::FLAT;
use crate::pairs::summarize;
use crate::psql;
use crate::report::{Figure, span};
use crate::timed::{self, Run};

const UPSERT: &str = "INSERT INTO orders SELECT * FROM staged ON CONFLICT (order_id) DO UPDATE SET customer_id = EXCLUDED.customer_id,
    amount = EXCLUDED.amount, status = EXCLUDED.status, note = EXCLUDED.note, created_at = EXCLUDED.created_at";
const DELETE: &str = "DELETE FROM orders USING staged WHERE orders.order_id = staged.order_id";

/// What the records do to the table.
pub(crate) struct Change {
    pub(crate) name: &'static str,
    finds_rows: bool,
    deletes: bool,
}

pub(crate) const ALL: [Change; 3] = [
    Change { name: "upsert_new", finds_rows: false, deletes: false },
    Change { name: "upsert_existing", finds_rows: true, deletes: false },
    Change { name: "delete", finds_rows: true, deletes: true },
];

impl Change {
    pub(crate) async fn measure(
        &self,
        kafka: &Kafka,
        postgres: &Postgres,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {} partitions ...", self.name, FLAT.partitions);
        let (topic, schema) =
            (kafka.topic("bench_keyed", FLAT.partitions).await, postgres.schema("bench").await);
        for chunk in Vec::from_iter(0..rows).chunks(50_000) {
            kafka.produce(&topic, chunk.iter().map(|n| self.record(*n))).await;
        }

        let folder = tempfile::tempdir().expect("a folder");
        let file = format!("'{}' (FORMAT binary)", folder.path().join("staged").display());
        let (columns, statement) = if self.deletes { ("order_id", DELETE) } else { ("*", UPSERT) };

        // This run warms up the servers, and produces the rows that psql will load.
        self.run(kafka, &topic, &schema, rows).await;
        if self.deletes {
            self.reset(&schema, rows).await;
        }
        psql::script(schema.url(), &[&format!("\\copy (SELECT {columns} FROM orders) TO {file}")]);
        let stage = format!("CREATE TEMPORARY TABLE staged AS SELECT {columns} FROM orders LIMIT 0");

        let (mut baseline, mut runs) = (Vec::new(), Vec::new());
        for _ in 0..rounds {
            self.reset(&schema, rows).await;
            let seconds =
                psql::script(schema.url(), &[&stage, &format!("\\copy staged FROM {file}"), statement]);
            self.assert_done(&schema, rows).await;
            baseline.push(rows as f64 / seconds);
            runs.push(self.run(kafka, &topic, &schema, rows).await);
        }

        Figure {
            name: self.name,
            against: "psql's COPY into a staging table and one statement from there (rows/s)",
            ratios: runs.iter().zip(&baseline).map(|(run, other)| run.rows_per_second / other).collect(),
            target: ">= 0.85",
            base: false,
            note: format!("{}; by hand {}", summarize(&runs), span(&baseline)),
        }
    }

    fn record(&self, n: u64) -> Record {
        let record = Record::to((n % FLAT.partitions as u64) as i32).key(format!("order-{n:010}"));
        if self.deletes { record } else { record.value((FLAT.record)(n)) }
    }

    async fn reset(&self, schema: &Schema, rows: u64) {
        let sql = format!(
            "DROP TABLE IF EXISTS orders;
             CREATE TABLE orders ({}, PRIMARY KEY (order_id)) WITH (autovacuum_enabled = off);
             INSERT INTO orders SELECT 'order-' || lpad(n::text, 10, '0'), 0, 0, 'old', repeat('n', 44), now() FROM generate_series(0, {} - 1) AS n;
             ANALYZE orders",
            FLAT.columns,
            if self.finds_rows { rows } else { 0 }
        );
        schema.execute(&sql).await;
        schema.execute("CHECKPOINT").await;
    }

    async fn assert_done(&self, schema: &Schema, rows: u64) {
        let old: i64 = schema.value("SELECT count(*) FROM orders WHERE status = 'old'").await;
        assert_eq!((schema.count("orders").await as u64, old), (if self.deletes { 0 } else { rows }, 0));
    }

    async fn run(&self, kafka: &Kafka, topic: &str, schema: &Schema, rows: u64) -> Run {
        self.reset(schema, rows).await;
        let group = unique("bench");
        let config = format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.orders]\ntopics = [{topic:?}]\ngroup = {group:?}\nwriters = 1\n\
             target = {{ kind = \"postgres\", url = {:?} }}\n\
             table = {{ table = \"orders\", mode = \"upsert\", key = [\"order_id\"], delete = \"tombstone\" }}\n",
            kafka.bootstrap(),
            schema.url()
        );

        let stored = format!(
            "SELECT COALESCE(sum(last_offset), 0)::bigint FROM kafka_offsets WHERE consumer_group = '{group}'"
        );
        let run = timed::run(&config, rows, async || schema.value(&stored).await).await;
        self.assert_done(schema, rows).await;
        run
    }
}
