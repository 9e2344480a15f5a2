//! The values of the option `format`. It lists only the formats that cannot be detected from a record's
//! bytes.

use serde::de::{Deserialize, Deserializer, Error};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum ValueFormat {
    Debezium,
    Text,
    Csv,
}

impl<'de> Deserialize<'de> for ValueFormat {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match String::deserialize(deserializer)?.as_str() {
            "debezium" => Ok(Self::Debezium),
            "text" => Ok(Self::Text),
            "csv" => Ok(Self::Csv),
            word @ ("avro" | "protobuf" | "json" | "json-schema" | "connect-json") => {
                Err(Error::custom(format_args!(
                    "{word:?} is detected automatically; remove format. Records with a schema id need \
                     [schema_registry]"
                )))
            }
            word => Err(Error::unknown_variant(word, &["debezium", "text", "csv"])),
        }
    }
}
