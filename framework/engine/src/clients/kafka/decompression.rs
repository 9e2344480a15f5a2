//! Recognizes and explains a record batch that librdkafka cannot decompress.

use super::ErrorCode;

/// librdkafka triples its buffer for zstd until the batch fits, and gives up once it exceeds this property.
/// It reports that like corrupt data.
const ADVICE: &str = "For zstd, raise receive.message.max.bytes in [kafka] to three times the decompressed \
                      size of the batch, and restart. If the batch is corrupt, reset the partition to an \
                      offset after it, which loses its records";

/// Returns whether an error says that a batch cannot be decompressed, however often it is read again.
pub(crate) fn has_failed(code: ErrorCode, reason: &str) -> bool {
    match code {
        ErrorCode::BadCompression => true,
        // These codes stand for bytes after an LZ4 frame and for an unknown codec, but also for other errors.
        ErrorCode::BadMessage | ErrorCode::NotImplemented => reason.starts_with("Decompression "),
        _ => false,
    }
}

/// Returns the message for such a batch. librdkafka's `reason` has its offset too.
pub(crate) fn explain(offset: Option<i64>, reason: &str) -> String {
    let batch =
        offset.map_or_else(|| "a record batch".to_owned(), |at| format!("the record batch at offset {at}"));
    format!("{batch} cannot be decompressed ({reason}). {ADVICE}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_checksum_and_a_lack_of_memory_are_retried() {
        let reason = "Decompression (codec 0x3) of message at 7 of 80 bytes failed";
        assert!(has_failed(ErrorCode::BadCompression, reason));
        assert!(has_failed(ErrorCode::BadMessage, reason));

        assert!(!has_failed(ErrorCode::CriticalSystemResource, reason));
        assert!(!has_failed(ErrorCode::BadMessage, "MessageSet at offset 7 (80 bytes) failed CRC32C check"));
    }
}
