//! Passes an OAuth token to a client from another thread.
//!
//! The safe binding requests tokens from within a poll, which does not work for us. The consumer's poll must
//! not wait for an issuer, and other clients are not polled while they wait for a broker. The binding also
//! drops SASL extensions.

use std::ffi::{CStr, CString, c_char};
use std::ops::Deref;
use std::sync::{Arc, Mutex};

use rdkafka::ClientContext;
use rdkafka::admin::AdminClient;
use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::producer::{BaseProducer, Producer, ProducerContext, ThreadedProducer};
use rdkafka::types::{RDKafka, RDKafkaRespErr};

use crate::clients::kafka::monitor::locked;

/// A pointer to a native client. Only this file can create one.
pub(in crate::clients::kafka) struct ClientPointer(*mut RDKafka);

// SAFETY: librdkafka accepts a token from any thread.
unsafe impl Send for ClientPointer {}

/// A Rust client that keeps one native client alive for as long as it lives.
pub(in crate::clients::kafka) trait NativeClient {
    fn pointer(&self) -> ClientPointer;
}

impl<C: ConsumerContext> NativeClient for BaseConsumer<C> {
    fn pointer(&self) -> ClientPointer {
        ClientPointer(self.client().native_ptr())
    }
}

impl<C: ProducerContext> NativeClient for BaseProducer<C> {
    fn pointer(&self) -> ClientPointer {
        ClientPointer(self.client().native_ptr())
    }
}

impl<C: ProducerContext> NativeClient for ThreadedProducer<C> {
    fn pointer(&self) -> ClientPointer {
        ClientPointer(self.client().native_ptr())
    }
}

impl<C: ClientContext> NativeClient for AdminClient<C> {
    fn pointer(&self) -> ClientPointer {
        ClientPointer(self.inner().native_ptr())
    }
}

/// A client with a token handle. The handle is invalidated before the client is dropped.
pub(in crate::clients::kafka) struct WithTokenHandle<T> {
    client: T,
    handle: TokenHandle,
}

impl<T: NativeClient> WithTokenHandle<T> {
    pub(in crate::clients::kafka) fn new(client: T) -> (Self, TokenHandle) {
        let handle = TokenHandle(Arc::new(Mutex::new(Some(client.pointer()))));
        (Self { client, handle: handle.clone() }, handle)
    }
}

impl<T> Deref for WithTokenHandle<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.client
    }
}

impl<T> Drop for WithTokenHandle<T> {
    fn drop(&mut self) {
        *locked(&self.handle.0) = None;
    }
}

/// A handle for passing tokens to a client. It does not keep the client alive.
#[derive(Clone)]
pub(in crate::clients::kafka) struct TokenHandle(Arc<Mutex<Option<ClientPointer>>>);

impl TokenHandle {
    pub(in crate::clients::kafka) fn is_open(&self) -> bool {
        locked(&self.0).is_some()
    }

    /// Sets the token for all future logins. `extensions` alternates between names and values.
    pub(in crate::clients::kafka) fn give(
        &self,
        token: &CStr,
        expires_ms: i64,
        extensions: &[CString],
    ) -> bool {
        let client = locked(&self.0);
        let Some(client) = &*client else { return true };

        let mut extensions: Vec<*const c_char> = extensions.iter().map(|text| text.as_ptr()).collect();
        // The error message may quote the token, so it is discarded.
        let mut words = [0 as c_char; 256];
        // SAFETY: the client is not dropped while the lock is held. The strings are null-terminated and are
        // copied, and both lengths are passed.
        let code = unsafe {
            native::rd_kafka_oauthbearer_set_token(
                client.0,
                token.as_ptr(),
                expires_ms,
                // Only librdkafka's log uses this principal. The broker takes the real one from the token.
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
