//! The names of librdkafka's properties, and the one property that changes while a client runs.

use std::ffi::{CString, c_char};
use std::ptr;

use rdkafka::bindings as native;
use rdkafka::consumer::Consumer;

use super::SharedClient;

/// The version of librdkafka for which [`set_fetch_max_bytes`] was reviewed, which is 2.16.0.
const REVIEWED_VERSION: i32 = 0x02_10_00_ff;

/// Returns whether the linked librdkafka is the reviewed one. Any crate of a program can turn on dynamic
/// linking, so the version in `Cargo.toml` does not prove this.
pub(in crate::clients::kafka) fn can_set_fetch_max_bytes() -> bool {
    // SAFETY: the function only returns a constant.
    unsafe { native::rd_kafka_version() == REVIEWED_VERSION }
}

/// Changes `fetch.max.bytes` of a running consumer. Call it only if [`can_set_fetch_max_bytes`] allows that.
/// Calls for the same client must not overlap.
///
/// librdkafka documents a client's configuration as read-only, and has no other way to bound a decompressed
/// response. Check the argument below before you upgrade it.
pub(in crate::clients::kafka) fn set_fetch_max_bytes(client: &SharedClient, bytes: usize) {
    let Ok(value) = CString::new(bytes.to_string()) else { return };
    let mut error = [0 as c_char; 128];
    // SAFETY: the configuration is part of the client's heap allocation. In librdkafka 2.16.0, the call stores
    // one aligned `int`, and sets a flag that was already set at creation. It frees nothing. Broker threads
    // read that `int` without a lock, but only to copy it into a Fetch request, where either value is valid.
    let result = unsafe {
        native::rd_kafka_conf_set(
            native::rd_kafka_conf(client.client().native_ptr()).cast_mut(),
            c"fetch.max.bytes".as_ptr(),
            value.as_ptr(),
            error.as_mut_ptr(),
            error.len(),
        )
    };
    if result != native::rd_kafka_conf_res_t::RD_KAFKA_CONF_OK {
        tracing::warn!("librdkafka rejects fetch.max.bytes = {bytes}, so compressed topics need more memory");
    }
}

/// Returns the names of all client and topic properties of this build, including aliases and unsorted. The
/// list is empty if memory runs out.
///
/// The names are parsed from librdkafka's help table, because its configuration dump omits properties without
/// a value, such as passwords.
pub(in crate::clients::kafka) fn property_names() -> Vec<String> {
    let (mut start, mut length) = (ptr::null_mut(), 0);
    // SAFETY: the stream writes into its own buffer, which is complete once the stream is closed. The buffer
    // is copied and then freed once, as `open_memstream` requires.
    let table = unsafe {
        let stream = libc::open_memstream(&raw mut start, &raw mut length);
        if stream.is_null() {
            return Vec::new();
        }
        native::rd_kafka_conf_properties_show(stream.cast());
        libc::fclose(stream);
        if start.is_null() {
            return Vec::new();
        }
        let table = std::slice::from_raw_parts(start.cast::<u8>(), length).to_vec();
        libc::free(start.cast());
        table
    };
    let table = String::from_utf8_lossy(&table).into_owned();
    table.lines().filter_map(name_in_row).map(str::to_owned).collect()
}

/// Returns the property name in the first cell of a row, or `None` for the header and the line below it.
fn name_in_row(row: &str) -> Option<&str> {
    let (name, _) = row.split_once('|')?;
    let name = name.trim();
    (!name.is_empty() && name.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '.' | '_'))).then_some(name)
}

#[cfg(test)]
mod tests {
    #[test]
    fn bundled_librdkafka_is_the_reviewed_version() {
        assert!(super::can_set_fetch_max_bytes(), "review set_fetch_max_bytes, and update REVIEWED_VERSION");
    }
}
