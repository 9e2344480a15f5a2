//! Entry points for fuzzing the code that interprets output of librdkafka and brokers, without a connection.
//! This is not part of the public interface.

use rdkafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;

use super::context::CallbackContext;
use super::{ConsumerSettings, ffi};
use crate::clients::diagnose::brokers::{ConnectionErrorCause, LastConnectionError, place, plain, refusal};
use crate::clients::diagnose::listener_probe;

/// Feeds log lines about connections to the diagnosis. Returns the line that is kept, and the explanation if
/// it shows that a broker certainly rejects us.
pub fn connection(lines: &[&str]) -> Option<(String, Option<String>)> {
    let (context, last) = (CallbackContext::new(RDKafkaLogLevel::Debug), LastConnectionError::default());
    for line in lines {
        context.log(RDKafkaLogLevel::Warning, "FAIL", line);
        last.note(line);
    }
    let kept = last.get()?;
    let words = plain(&kept);
    // The other hints would need a connection to the broker.
    let certain = matches!(
        ConnectionErrorCause::from_error(words),
        Some(ConnectionErrorCause::Password | ConnectionErrorCause::Mechanism | ConnectionErrorCause::NoSasl)
    );
    let description =
        if certain && place(words).is_some() { refusal(Some(&kept), &ClientConfig::new()) } else { None };
    Some((kept, description))
}

/// Returns the SASL mechanisms that a broker's response lists.
pub fn mechanisms(answer: &[u8]) -> Option<String> {
    listener_probe::body(answer).and_then(listener_probe::listed)
}

/// A header: its name, and its value if it has one.
pub type Header = (Vec<u8>, Option<Vec<u8>>);

/// Copies headers into a librdkafka list and reads them back.
pub fn headers(given: &[Header]) -> Vec<Header> {
    ffi::through_native(given)
}

/// Checks whether librdkafka accepts the configuration that these settings produce.
///
/// # Errors
///
/// Returns librdkafka's error message.
pub fn client(settings: &ConsumerSettings) -> Result<(), String> {
    super::login::for_librdkafka(&settings.client_config())
        .create_native_config()
        .map(drop)
        .map_err(|error| error.to_string())
}
