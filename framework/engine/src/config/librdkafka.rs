//! Validates Kafka properties by asking librdkafka.

use super::kafka::{KafkaPropertyValidator, RefusedProperty};
use crate::clients::kafka::{PropertyError, check_property, known_properties};

/// The librdkafka that this program is linked with.
#[derive(Clone, Copy, Debug, Default)]
pub struct LibrdkafkaValidator;

impl KafkaPropertyValidator for LibrdkafkaValidator {
    fn known(&self) -> Vec<String> {
        known_properties()
    }

    fn check(&self, property: &str, value: &str) -> Result<(), RefusedProperty> {
        check_property(property, value).map_err(|error| match error {
            PropertyError::Unknown(_) => RefusedProperty::Unknown,
            PropertyError::Invalid(words) => RefusedProperty::Invalid(words),
        })
    }
}
