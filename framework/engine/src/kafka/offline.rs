//! What is made of the words of librdkafka and of brokers, without either of them: for trying it with any words. No part of the interface.

use rdkafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;

use super::context::Context;
use super::{ConsumerSettings, ffi};
use crate::diagnose::brokers::{Hint, LastWords, place, plain, refusal};
use crate::diagnose::greeting;

/// Lines about connections, one after the other: the one that is kept, and what it says of a broker that certainly refuses.
pub fn connection(lines: &[&str]) -> Option<(String, Option<String>)> {
    let (context, last) = (Context::default(), LastWords::default());
    for line in lines {
        context.log(RDKafkaLogLevel::Warning, "FAIL", line);
        last.note(line);
    }
    let kept = last.get()?;
    let words = plain(&kept);
    // The others are looked into by meeting the broker.
    let certain = matches!(Hint::in_words(words), Some(Hint::Password | Hint::Mechanism | Hint::NoSasl));
    let told =
        if certain && place(words).is_some() { refusal(Some(&kept), &ClientConfig::new()) } else { None };
    Some((kept, told))
}

/// The mechanisms that a broker's answer lists.
pub fn mechanisms(answer: &[u8]) -> Option<String> {
    greeting::body(answer).and_then(greeting::listed)
}

/// A header: its name, and its value if it has one.
pub type Header = (Vec<u8>, Option<Vec<u8>>);

/// Headers by way of librdkafka's own list of them.
pub fn headers(given: &[Header]) -> Vec<Header> {
    ffi::through_native(given)
}

/// Whether librdkafka takes what is made of the settings.
///
/// # Errors
/// Its words.
pub fn client(settings: &ConsumerSettings) -> Result<(), String> {
    super::login::for_librdkafka(&settings.client_config())
        .create_native_config()
        .map(drop)
        .map_err(|error| error.to_string())
}
