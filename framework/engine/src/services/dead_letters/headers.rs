//! Parses the output of [`crate::Headers::to_wire`]. No length is trusted, because anybody may have written
//! to the dead-letter table.

type RawHeader<'w> = (&'w [u8], Option<&'w [u8]>);

/// Returns the names and values of the headers, or `None` if the bytes are malformed.
pub(super) fn read(mut wire: &[u8]) -> Option<Vec<RawHeader<'_>>> {
    let mut headers = Vec::new();
    for _ in 0..usize::try_from(varint(&mut wire)?).ok()? {
        headers.push((bytes(&mut wire)??, bytes(&mut wire)?));
    }
    wire.is_empty().then_some(headers)
}

fn bytes<'w>(wire: &mut &'w [u8]) -> Option<Option<&'w [u8]>> {
    match varint(wire)? {
        -1 => Some(None),
        length => wire.split_off(..usize::try_from(length).ok()?).map(Some),
    }
}

fn varint(wire: &mut &[u8]) -> Option<i64> {
    let mut zigzag = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *wire.split_off_first()?;
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SliceBuilder, TopicPartition};

    #[test]
    fn headers_round_trip_and_truncated_or_extended_input_is_rejected() {
        let headers: Vec<RawHeader<'_>> = vec![(b"a", None), (b"", Some(b"")), (b"\xff", Some(&[7; 300]))];
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        slice.push(0, None, None, None, None, headers.clone());
        let wire = slice.build().record(0).unwrap().headers().to_wire().unwrap();
        assert_eq!(read(&wire), Some(headers));
        assert!((0..wire.len()).all(|cut| read(&wire[..cut]).is_none()));
        assert_eq!(read(&[&wire[..], &[0]].concat()), None);
        assert_eq!(read(&[0xff; 20]), None);
    }
}
