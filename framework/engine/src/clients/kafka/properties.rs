//! Validates librdkafka properties by passing them to librdkafka.

use rdkafka::ClientConfig;
use rdkafka::error::KafkaError;
use rdkafka::types::RDKafkaConfRes;

use super::ffi;

/// Why librdkafka rejects a property. The value is left out, because it may be a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PropertyError {
    /// There is no property with that name.
    #[error("{0}")]
    Unknown(String),
    /// The value is invalid.
    #[error("{0}")]
    Invalid(String),
}

/// Checks whether librdkafka accepts this property with this value. It opens no connection or file.
///
/// # Errors
///
/// Returns an error with librdkafka's message.
pub fn check_property(key: &str, value: &str) -> Result<(), PropertyError> {
    super::keep_openssl_at_exit();
    let Err(error) = ClientConfig::new().set(key, value).create_native_config() else {
        return Ok(());
    };
    match error {
        KafkaError::ClientConfig(RDKafkaConfRes::RD_KAFKA_CONF_UNKNOWN, words, _, _) => {
            Err(PropertyError::Unknown(words))
        }
        // Some messages end in a newline.
        KafkaError::ClientConfig(_, words, _, _) => Err(PropertyError::Invalid(words.trim_end().to_owned())),
        KafkaError::Nul(_) => Err(PropertyError::Invalid("a null character in a name or value".into())),
        other => Err(PropertyError::Invalid(other.to_string())),
    }
}

/// Returns the sorted names of all properties in this build of librdkafka.
pub(crate) fn known_properties() -> Vec<String> {
    let mut names = ffi::property_names();
    names.sort_unstable();
    names.dedup();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn librdkafka_validates_property_names_and_values() {
        assert_eq!(check_property("sasl.username", "me"), Ok(()));
        assert_eq!(check_property("auto.offset.reset", "error"), Ok(()), "a topic's property");
        assert!(matches!(check_property("sasl.usrname", "me"), Err(PropertyError::Unknown(_))));
        let refused = check_property("socket.timeout.ms", "often").expect_err("no number");
        assert!(
            matches!(&refused, PropertyError::Invalid(words) if words.contains("socket.timeout.ms")),
            "{refused}"
        );
        let outside = check_property("session.timeout.ms", "0").expect_err("below the minimum");
        assert!(!outside.to_string().contains('\n'), "{outside:?}");
        assert!(matches!(check_property("client.id", "a\0b"), Err(PropertyError::Invalid(_))));
    }

    #[test]
    fn every_known_property_is_known_to_the_check() {
        let names = known_properties();
        for expected in
            ["bootstrap.servers", "sasl.password", "fetch.max.bytes", "auto.offset.reset", "sasl.mechanism"]
        {
            assert!(names.iter().any(|name| name == expected), "{expected} is missing");
        }
        assert!(names.len() > 150, "{}", names.len());
        for name in names {
            assert!(!matches!(check_property(&name, "1"), Err(PropertyError::Unknown(_))), "{name}");
        }
    }
}
