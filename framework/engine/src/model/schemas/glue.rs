//! Reads the frames of the AWS Glue Schema Registry.
//!
//! A frame has the byte 3, a byte for the compression, the UUID of a schema version, and the payload.

use std::sync::OnceLock;

use miniz_oxide::inflate::{TINFLStatus, decompress_to_vec_zlib_with_limit};
use uuid::Uuid;

use super::{FramedPayload, SchemaId};

const VERSION: u8 = 3;
const UNCOMPRESSED: u8 = 0;
const ZLIB: u8 = 5;
/// The largest size of a payload after decompression.
const INFLATED_MAX: usize = 16 << 20;

type InflatedPayload = OnceLock<Result<Box<[u8]>, TINFLStatus>>;

/// The offset of a record, with its value and its key.
type InflatedRecord = (i64, [InflatedPayload; 2]);

/// The decompressed keys and values of a slice. A reader that limits its memory adds each record as it
/// arrives. In any other slice, a payload is decompressed when it is first needed.
#[derive(Debug, Default)]
pub(crate) struct InflatedPayloads {
    /// The slice's records, in ascending order of their offsets.
    records: OnceLock<Vec<InflatedRecord>>,
    /// The decompressed size of the records that were added.
    bytes: usize,
}

impl InflatedPayloads {
    /// Decompresses a record now. Either all records of a slice are added, or none.
    pub(crate) fn add(&mut self, offset: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        let payloads = [value, key].map(|bytes| {
            let place = InflatedPayload::new();
            // An invalid frame is reported when the sink reads the record.
            let _ = frame(bytes.unwrap_or_default(), || Some(&place));
            place
        });

        let sizes = payloads.iter().filter_map(|payload| Some(payload.get()?.as_ref().ok()?.len()));
        let size: usize = sizes.sum();
        // Records without a compressed payload need no entry.
        if payloads.iter().any(|payload| payload.get().is_some()) {
            let mut records = self.records.take().unwrap_or_default();
            records.insert(records.partition_point(|(other, _)| *other < offset), (offset, payloads));
            self.records = records.into();
            self.bytes += size;
        }
    }

    /// Returns the decompressed size of the records that were added.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the place for the key or the value of one record. `offsets` lists all records of the slice.
    pub(super) fn place(
        &self,
        offsets: impl Iterator<Item = i64>,
        offset: i64,
        is_key: bool,
    ) -> Option<&InflatedPayload> {
        let records =
            self.records.get_or_init(|| offsets.map(|offset| (offset, Default::default())).collect());
        let index = records.binary_search_by_key(&offset, |(offset, _)| *offset).ok()?;
        Some(&records[index].1[usize::from(is_key)])
    }
}

/// Returns the schema and the payload of a frame, or `None` if the bytes do not begin like one.
#[inline]
pub(super) fn frame<'a>(
    bytes: &'a [u8],
    place: impl FnOnce() -> Option<&'a InflatedPayload>,
) -> Result<Option<FramedPayload<'a>>, String> {
    let [VERSION, compression, rest @ ..] = bytes else { return Ok(None) };
    let Some((guid, payload)) = rest.split_first_chunk() else {
        return Err("the frame of AWS Glue ends before the ID of its schema is complete".to_owned());
    };

    let payload = match *compression {
        UNCOMPRESSED => payload,
        ZLIB => inflate(payload, place().ok_or("the record is not part of its batch")?)?,
        other => return Err(format!("the frame of AWS Glue names the unknown compression {other}")),
    };
    Ok(Some((SchemaId::Guid(Uuid::from_bytes(*guid)), payload)))
}

fn inflate<'a>(compressed: &[u8], place: &'a InflatedPayload) -> Result<&'a [u8], String> {
    let inflated = place.get_or_init(|| {
        let inflated = decompress_to_vec_zlib_with_limit(compressed, INFLATED_MAX);
        inflated.map(Vec::into_boxed_slice).map_err(|error| error.status)
    });

    match inflated {
        Ok(payload) => Ok(payload),
        Err(TINFLStatus::HasMoreOutput) => Err(format!(
            "the frame of AWS Glue has more than {} MiB when it is decompressed",
            INFLATED_MAX >> 20
        )),
        Err(_) => Err("the compressed data in the frame of AWS Glue is damaged".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use miniz_oxide::deflate::compress_to_vec_zlib;

    use super::*;

    fn payload_of(compression: u8, payload: &[u8]) -> Result<Vec<u8>, String> {
        let bytes = [&[VERSION, compression][..], &[7; 16], payload].concat();
        let place = InflatedPayload::new();
        Ok(frame(&bytes, || Some(&place))?.unwrap().1.to_vec())
    }

    #[test]
    fn payload_is_decompressed_up_to_the_limit() {
        let largest = vec![b'a'; INFLATED_MAX];
        assert!(payload_of(ZLIB, &compress_to_vec_zlib(&largest, 1)).unwrap() == largest);

        let too_large = compress_to_vec_zlib(&vec![b'a'; INFLATED_MAX + 1], 1);
        assert!(payload_of(ZLIB, &too_large).unwrap_err().contains("more than 16 MiB"));
    }

    #[test]
    fn damaged_frame_is_an_error() {
        let mut compressed = compress_to_vec_zlib(b"some payload", 6);
        for length in 0..compressed.len() {
            assert!(payload_of(ZLIB, &compressed[..length]).unwrap_err().contains("damaged"), "{length}");
        }
        *compressed.last_mut().unwrap() ^= 1;
        assert!(payload_of(ZLIB, &compressed).unwrap_err().contains("damaged"));

        assert!(payload_of(4, b"").unwrap_err().contains("unknown compression 4"));
        assert!(frame(&[VERSION, 0, 1, 2], || None).unwrap_err().contains("ends before"));
        assert_eq!(frame(b"{}", || None), Ok(None));
    }
}
