//! Reads the connection to a second Kafka cluster from another configuration file.

use std::path::Path;

use super::error::{ConfigProblems, Location};
use super::files::ConfigFiles;
use super::layers::ConfigLayers;
use super::{ConfigError, Environment, KafkaSection, LibrdkafkaValidator, SectionReader, kafka};

/// Reads only the section `[kafka]` of a file or a directory. Variables such as `ONCESINK_KAFKA__BROKERS` do
/// not override it, because they describe the cluster of the main configuration.
///
/// # Errors
/// Fails if the file cannot be read, or if that section is missing or invalid.
pub fn read_kafka_section(path: &Path, environment: Environment) -> Result<KafkaSection, ConfigError> {
    let files = ConfigFiles::read(path)?;
    let environment = environment.without_overrides();
    let mut problems = ConfigProblems::default();
    let layers = ConfigLayers::read(&files, &environment, &mut problems)?;

    let section = match layers.tree(&environment, &mut problems).remove("kafka") {
        Some(node) => kafka::read(SectionReader::new(node, &mut problems), &LibrdkafkaValidator),
        None => {
            let message = "there is no section [kafka]; add one with the brokers of the old cluster";
            problems.add(&Location::file(files.name.as_str()), message.to_owned());
            None
        }
    };
    problems.or(section)
}
