//! Formats the figures as a table and as JSON.

use serde::Serialize;

/// All names, in the order in which they are measured.
pub(crate) const NAMES: &[&str] = &[
    "encode",
    "copy_100_rows_guard",
    "guarantee_cost_10000",
    "guarantee_cost_1000",
    "insert_one_writer",
    "insert_two_writers",
    "flat_one_writer",
    "flat_two_writers",
    "peers",
    "peers_debezium",
    "peers_copy",
    "p50_at_1000",
    "p99_at_1000",
    "p50_at_20000",
    "p99_at_20000",
    "live_load",
    "live_load_snapshot",
    "upsert_new",
    "upsert_existing",
    "upsert_generated_id",
    "delete",
    "large_plain",
    "large_partitioned",
    "large_partial",
    "large_updated_at",
    "large_plain_updated_at",
    "large_plain_deletes",
    "large_mysql",
    "stamped_omitted",
    "stamped_omitted_id",
    "stamped_mysql",
    "stamped_orders",
    "natural_key_composite",
    "natural_key_integer",
    "natural_key_email",
    "natural_key_audited",
    "mysql_insert",
    "mysql_upsert_new",
    "mysql_two_writers",
    "sqlite_insert",
    "sqlite_upsert_new",
    "postgres_sums",
    "mysql_sums",
    "sqlite_sums",
    "events_with_schema",
    "network_postgres",
    "network_mysql",
    "redis_increments",
    "handler_batch",
    "handler_locks_postgres",
    "handler_locks_mysql",
    "cpu_nested_field",
    "cpu_when",
    "cpu_newer",
    "cpu_debezium",
    "cpu_debezium_schema",
    "wide_events_avro",
    "wide_events_protobuf",
    "wide_events_json",
    "wide_events_schema",
    "wide_omitted_nulls",
    "wide_flatten",
    "wide_csv",
    "tables_postgres",
    "tables_mysql",
    "tables_listed",
    "copy_backlog",
    "copy_steady",
    "pattern_backlog",
    "pattern_steady",
    "copy_backlog_mysql",
    "copy_steady_mysql",
    "pattern_backlog_mysql",
    "pattern_steady_mysql",
    "avro_encode",
    "avro_insert",
    "protobuf_encode",
    "protobuf_insert",
    "kafka_copy",
    "kafka_p99",
    "relay_backlog",
    "relay_cpu",
    "relay_p50",
    "relay_p99",
    "inbox",
];

/// The target of a figure that is only reported.
pub(crate) const NO_TARGET: &str = "none";

/// The result of one benchmark, and its target.
pub(crate) struct Figure {
    pub(crate) name: &'static str,
    /// A description of the baseline.
    pub(crate) against: &'static str,
    /// One ratio for each round.
    pub(crate) ratios: Vec<f64>,
    /// `>= x`, `<= x` or [`NO_TARGET`].
    pub(crate) target: &'static str,
    /// Whether this figure is for the earlier build. It is then omitted from the JSON, where names are
    /// unique.
    pub(crate) base: bool,
    /// The absolute measurements, which appear only in the table.
    pub(crate) note: String,
}

#[derive(Serialize)]
struct Line<'f> {
    name: &'f str,
    against: &'f str,
    ratio: f64,
    target: &'f str,
    profile: &'f str,
    command: String,
}

impl Figure {
    fn met(&self) -> bool {
        let (comparison, bound) = self.target.split_once(' ').expect("a comparison and a bound");
        let bound: f64 = bound.parse().expect("a number");
        if comparison == ">=" { median(&self.ratios) >= bound } else { median(&self.ratios) <= bound }
    }
}

pub(crate) struct Report {
    pub(crate) figures: Vec<Figure>,
    /// The Cargo profile that the measured command was built with.
    pub(crate) profile: String,
}

impl Report {
    pub(crate) fn table(&self) -> String {
        let mut table = format!(
            "cargo profile: {}\n{:<22} {:>7} {:>15}  {:<8} {:<4} {}\n",
            self.profile, "name", "ratio", "min..max", "target", "met", "against"
        );
        for figure in &self.figures {
            let span = format!("{:.3}..{:.3}", least(&figure.ratios), most(&figure.ratios));
            let met = match figure.target {
                NO_TARGET => "-",
                _ if figure.met() => "yes",
                _ => "no",
            };
            table += &format!(
                "{:<22} {:>7.3} {:>15}  {:<8} {:<4} {}\n",
                figure.name,
                median(&figure.ratios),
                span,
                figure.target,
                met,
                figure.against
            );
            for line in figure.note.lines() {
                table += &format!("    {line}\n");
            }
        }
        table
    }

    pub(crate) fn json(&self) -> String {
        let lines: Vec<_> = self
            .figures
            .iter()
            .filter(|figure| !figure.base)
            .map(|figure| Line {
                name: figure.name,
                against: figure.against,
                ratio: (median(&figure.ratios) * 1000.0).round() / 1000.0,
                target: figure.target,
                profile: &self.profile,
                command: format!("scripts/bench {}", figure.name),
            })
            .collect();
        serde_json::to_string_pretty(&lines).expect("figures are JSON") + "\n"
    }
}

/// Returns the median. For an even number of values, this is the mean of the middle two.
pub(crate) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let middle = sorted.len() / 2;
    match sorted.len() % 2 {
        1 => sorted[middle],
        _ => (sorted[middle - 1] + sorted[middle]) / 2.0,
    }
}

pub(crate) fn least(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::INFINITY, f64::min)
}

pub(crate) fn most(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::NEG_INFINITY, f64::max)
}

/// Formats the values as `median (min..max)`, without decimals.
pub(crate) fn span(values: &[f64]) -> String {
    format!("{:.0} ({:.0}..{:.0})", median(values), least(values), most(values))
}
