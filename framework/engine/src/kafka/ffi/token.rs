//! Hands a token to a client from another thread.
//!
//! The binding asks for tokens from within a poll. But the consumer's poll must not wait for an issuer, other clients are not polled while they wait for a
//! broker, and it passes no extensions on.

use std::ffi::{CStr, CString, c_char};
use std::ops::Deref;
use std::sync::{Arc, Mutex};

use rdkafka::ClientContext;
use rdkafka::admin::AdminClient;
use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::producer::{BaseProducer, Producer, ProducerContext, ThreadedProducer};
use rdkafka::types::{RDKafka, RDKafkaRespErr};

use crate::kafka::monitor::locked;

/// A native client. Only this file makes one.
pub(in crate::kafka) struct Pointer(*mut RDKafka);

// SAFETY: librdkafka takes a token from any thread.
unsafe impl Send for Pointer {}

/// Keeps one native client alive for as long as it lives.
pub(in crate::kafka) trait Owner {
    fn pointer(&self) -> Pointer;
}

impl<C: ConsumerContext> Owner for BaseConsumer<C> {
    fn pointer(&self) -> Pointer {
        Pointer(self.client().native_ptr())
    }
}

impl<C: ProducerContext> Owner for BaseProducer<C> {
    fn pointer(&self) -> Pointer {
        Pointer(self.client().native_ptr())
    }
}

impl<C: ProducerContext> Owner for ThreadedProducer<C> {
    fn pointer(&self) -> Pointer {
        Pointer(self.client().native_ptr())
    }
}

impl<C: ClientContext> Owner for AdminClient<C> {
    fn pointer(&self) -> Pointer {
        Pointer(self.inner().native_ptr())
    }
}

/// A client whose inlet is closed before it is dropped.
pub(in crate::kafka) struct WithInlet<T> {
    client: T,
    inlet: Inlet,
}

impl<T: Owner> WithInlet<T> {
    pub(in crate::kafka) fn new(client: T) -> (Self, Inlet) {
        let inlet = Inlet(Arc::new(Mutex::new(Some(client.pointer()))));
        (Self { client, inlet: inlet.clone() }, inlet)
    }
}

impl<T> Deref for WithInlet<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.client
    }
}

impl<T> Drop for WithInlet<T> {
    fn drop(&mut self) {
        *locked(&self.inlet.0) = None;
    }
}

/// Where a client takes tokens. It does not keep the client alive.
#[derive(Clone)]
pub(in crate::kafka) struct Inlet(Arc<Mutex<Option<Pointer>>>);

impl Inlet {
    pub(in crate::kafka) fn is_open(&self) -> bool {
        locked(&self.0).is_some()
    }

    /// For all logins from now on. `extensions` are names and values in turn.
    pub(in crate::kafka) fn give(&self, token: &CStr, expires_ms: i64, extensions: &[CString]) -> bool {
        let client = locked(&self.0);
        let Some(client) = &*client else { return true };
        let mut extensions: Vec<*const c_char> = extensions.iter().map(|text| text.as_ptr()).collect();
        // They may quote the token, and are not passed on.
        let mut words = [0 as c_char; 256];
        // SAFETY: the client is not dropped while the lock is held; the texts end with a zero and are copied; both lengths are given.
        let code = unsafe {
            native::rd_kafka_oauthbearer_set_token(
                client.0,
                token.as_ptr(),
                expires_ms,
                // For librdkafka's log alone: the broker takes the principal from the token.
                c"oncesink".as_ptr(),
                extensions.as_mut_ptr(),
                extensions.len(),
                words.as_mut_ptr(),
                words.len(),
            )
        };
        code == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR
    }
}
