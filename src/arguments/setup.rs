//! The arguments of the commands that prepare a sink: `import`, `migrate` and `preview`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The connector's configuration, as a properties file, as JSON from the Kafka Connect REST API, as a
    /// KafkaConnector of Strimzi, or as a Connector of Confluent for Kubernetes
    #[arg(value_name = "FILE")]
    pub(crate) connector: PathBuf,

    /// The Connect worker's properties file, its Strimzi KafkaConnect, or the output of `env` in its
    /// container. It supplies the brokers, converters and consumer credentials
    #[arg(long, value_name = "FILE")]
    pub(crate) worker: Option<PathBuf>,

    /// The Kafka bootstrap servers. This overrides the value in the files
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) brokers: Option<String>,

    /// If a setting is not supported, write a file ending in .draft that lists what is left to decide. The
    /// exit code is still 2
    #[arg(long)]
    pub(crate) draft: bool,
}

#[derive(Debug, Args)]
pub(crate) struct MigrateArgs {
    /// Print the SQL instead of running it, for example to pass it to a database administrator
    #[arg(long)]
    pub(crate) print: bool,

    /// Take over the `kafka_offsets` table of another consumer. The table must have only topic, partition and
    /// offset columns. The value says how that consumer counted its offsets
    #[arg(long, value_enum, requires = "group")]
    pub(crate) adopt: Option<LastOffsetMeaning>,

    /// The consumer group that the adopted offsets belong to
    #[arg(long, requires = "adopt", value_name = "GROUP")]
    pub(crate) group: Option<String>,
}

/// The meaning of the offsets in an existing table that `migrate --adopt` converts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LastOffsetMeaning {
    /// The next offset to read
    Next,
    /// The last offset processed
    Processed,
}

#[derive(Debug, Args)]
pub(crate) struct PreviewArgs {
    /// The sink to preview. The default is all sinks
    #[arg(value_name = "SINK")]
    pub(crate) sink: Option<String>,

    /// The record to show, as TOPIC/PARTITION@OFFSET. You can omit the SINK argument before it
    #[arg(value_name = "RECORD", conflicts_with = "ddl")]
    pub(crate) record: Option<String>,

    /// The number of records to show for each topic. The default is 5, or 1 if you name a record
    #[arg(long, value_name = "RECORDS", value_parser = clap::value_parser!(u16).range(1..=10_000))]
    pub(crate) limit: Option<u16>,

    /// Print a CREATE TABLE statement for each table instead, inferred from the oldest and newest records.
    /// This needs no database
    #[arg(long, conflicts_with = "limit")]
    pub(crate) ddl: bool,
}
