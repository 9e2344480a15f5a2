//! What comes from outside and must never end us: records, the configuration, and what librdkafka and brokers say.
//!
//! A target is a function of bytes that panics where a promise does not hold; `scripts/fuzz` looks for such bytes, and the tests here run every target over what is kept in
//! `corpus/`. A new one is a file beside these, a line in [`TARGETS`] and a folder of first inputs.

mod configuration;
mod decoders;
mod librdkafka;
mod registered;

use oncesink::schemas::Language;

/// Runs over an input; panics where a promise does not hold.
pub type Target = fn(&[u8]);

/// Every target by its name, which is that of its folder in `corpus/` too.
pub const TARGETS: [(&str, Target); 6] = [
    ("avro", |input| registered::run(Language::Avro, input)),
    ("configuration", configuration::run),
    ("decoders", decoders::run),
    ("json-schema", |input| registered::run(Language::Json, input)),
    ("librdkafka", librdkafka::run),
    ("protobuf", |input| registered::run(Language::Protobuf, input)),
];

/// If an input contains this text as a secret, no message may contain it.
const SECRET: &str = "hunter2-is-secret";

#[cfg(test)]
mod tests {
    use std::path::Path;

    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    /// Runs a target on its named inputs, and on those that `scripts/fuzz` has packed into one file.
    fn replay(name: &str) {
        let (_, target) = TARGETS.into_iter().find(|(known, _)| *known == name).unwrap();
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus").join(name);
        let mut inputs = 0;
        for entry in std::fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            // The last one is that which failed.
            println!("{}", path.display());
            target(&std::fs::read(path).unwrap());
            inputs += 1;
        }
        let packed = folder.with_extension("base64");
        let lines = if packed.exists() { std::fs::read_to_string(&packed).unwrap() } else { String::new() };
        for (number, line) in (1..).zip(lines.lines()) {
            println!("{}:{number}", packed.display());
            target(&STANDARD.decode(line).unwrap());
            inputs += 1;
        }
        assert!(inputs > 10, "{inputs} inputs");
    }

    #[test]
    fn avro_holds_for_the_corpus() {
        replay("avro");
    }

    #[test]
    fn configuration_holds_for_the_corpus() {
        replay("configuration");
    }

    #[test]
    fn decoders_hold_for_the_corpus() {
        replay("decoders");
    }

    #[test]
    fn librdkafka_holds_for_the_corpus() {
        replay("librdkafka");
    }

    #[test]
    fn json_schema_holds_for_the_corpus() {
        replay("json-schema");
    }

    #[test]
    fn protobuf_holds_for_the_corpus() {
        replay("protobuf");
    }
}
