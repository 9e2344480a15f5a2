//! The names of librdkafka's properties.

use std::ptr;

use rdkafka::bindings as native;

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
