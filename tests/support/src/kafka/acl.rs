//! Creates Kafka ACLs. A resource without an ACL is open to everyone, and one with ACLs only to their
//! principals.
//!
//! This module destroys every native object that it creates, on every path.

use std::ffi::{CStr, CString};
use std::ptr;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka_sys::bindings as native;

use super::Kafka;
use super::client::{Quiet, plain_consumer};

const TIMEOUT_MS: i32 = 30_000;

struct Binding(*mut native::rd_kafka_AclBinding_t);
struct Queue(*mut native::rd_kafka_queue_t);
struct Event(*mut native::rd_kafka_event_t);

impl Drop for Binding {
    fn drop(&mut self) {
        // SAFETY: `allow` created the pointer, which is not null and is destroyed only once.
        unsafe { native::rd_kafka_AclBinding_destroy(self.0) }
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        // SAFETY: `allow` created the pointer, which is not null. It is destroyed only once, and
        // before the client that it belongs to.
        unsafe { native::rd_kafka_queue_destroy(self.0) }
    }
}

impl Drop for Event {
    fn drop(&mut self) {
        // SAFETY: `rd_kafka_queue_poll` returned the pointer, which is destroyed only once. It may be null.
        unsafe { native::rd_kafka_event_destroy(self.0) }
    }
}

impl Kafka {
    /// Adds an ACL as `kafka-acls.sh` does with these arguments. Only the operations Describe, Read and Write
    /// are supported, on a group, a topic or a transactional.id.
    ///
    /// # Panics
    /// For any other argument, and if the broker rejects the ACL.
    pub async fn acls(&self, arguments: &[&str]) {
        let mut bootstrap = None;
        let mut principal = None;
        let mut resource = None;
        let mut operation = native::rd_kafka_AclOperation_t::RD_KAFKA_ACL_OPERATION_READ;
        let mut pattern = native::rd_kafka_ResourcePatternType_t::RD_KAFKA_RESOURCE_PATTERN_LITERAL;

        let mut remaining = arguments.iter();
        while let Some(option) = remaining.next() {
            let mut value = || (*remaining.next().expect("a value after the last option")).to_owned();
            match *option {
                "--add" => {}
                "--bootstrap-server" => bootstrap = Some(value()),
                "--allow-principal" => principal = Some(value()),
                "--operation" => match &*value() {
                    "Write" => operation = native::rd_kafka_AclOperation_t::RD_KAFKA_ACL_OPERATION_WRITE,
                    "Describe" => {
                        operation = native::rd_kafka_AclOperation_t::RD_KAFKA_ACL_OPERATION_DESCRIBE
                    }
                    other => assert_eq!(other, "Read"),
                },
                "--resource-pattern-type" => {
                    assert_eq!(value(), "prefixed");
                    pattern = native::rd_kafka_ResourcePatternType_t::RD_KAFKA_RESOURCE_PATTERN_PREFIXED;
                }
                "--transactional-id" => {
                    resource =
                        Some((native::rd_kafka_ResourceType_t::RD_KAFKA_RESOURCE_TRANSACTIONAL_ID, value()))
                }
                "--group" => {
                    resource = Some((native::rd_kafka_ResourceType_t::RD_KAFKA_RESOURCE_GROUP, value()))
                }
                "--topic" => {
                    resource = Some((native::rd_kafka_ResourceType_t::RD_KAFKA_RESOURCE_TOPIC, value()))
                }
                other => panic!("the kafka-acls.sh option {other} is not supported"),
            }
        }

        let (kind, name) = resource.expect("a group or a topic");
        let principal = principal.expect("a principal");
        let bootstrap = bootstrap.unwrap_or_else(|| self.bootstrap().to_owned());

        let create =
            move || allow(&plain_consumer(&bootstrap, &[]), kind, &name, pattern, &principal, operation);
        tokio::task::spawn_blocking(create).await.expect("creating an ACL");
    }
}

fn allow(
    client: &BaseConsumer<Quiet>,
    kind: native::rd_kafka_ResourceType_t,
    name: &str,
    pattern: native::rd_kafka_ResourcePatternType_t,
    principal: &str,
    operation: native::rd_kafka_AclOperation_t,
) {
    let client = client.client().native_ptr();
    let [name, principal, host] = [name, principal, "*"].map(|text| CString::new(text).expect("a text"));

    // SAFETY: the pointers are valid for the calls; the library copies the texts; the event outlives what is
    // read out of it.
    unsafe {
        let binding = Binding(native::rd_kafka_AclBinding_new(
            kind,
            name.as_ptr(),
            pattern,
            principal.as_ptr(),
            host.as_ptr(),
            operation,
            native::rd_kafka_AclPermissionType_t::RD_KAFKA_ACL_PERMISSION_TYPE_ALLOW,
            ptr::null_mut(),
            0,
        ));
        assert!(!binding.0.is_null(), "librdkafka rejected the ACL");

        let queue = Queue(native::rd_kafka_queue_new(client));
        let mut bindings = [binding.0];
        native::rd_kafka_CreateAcls(client, bindings.as_mut_ptr(), 1, ptr::null(), queue.0);
        let event = Event(native::rd_kafka_queue_poll(queue.0, TIMEOUT_MS));
        assert!(!event.0.is_null(), "no response to CreateAcls");

        let message = native::rd_kafka_event_error_string(event.0);
        let message = if message.is_null() { "".into() } else { CStr::from_ptr(message).to_string_lossy() };
        let result = native::rd_kafka_event_CreateAcls_result(event.0);
        assert!(!result.is_null(), "creating an ACL: {message}");

        let mut count = 0;
        let results = native::rd_kafka_CreateAcls_result_acls(result, &mut count);
        assert_eq!(count, 1, "expected one result for the ACL: {message}");
        let error = native::rd_kafka_acl_result_error(*results);
        let code = native::rd_kafka_error_code(error);
        assert_eq!(code, native::rd_kafka_resp_err_t::RD_KAFKA_RESP_ERR_NO_ERROR, "creating an ACL");
    }
}
