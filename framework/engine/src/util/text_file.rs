//! Reads text files, such as the configuration, secrets and schemas.
//!
//! Invariant: no encoding is guessed, and no character is replaced or quoted, because the file may hold a
//! password.

use std::io;
use std::path::Path;

/// Reads a file as UTF-8, or as UTF-16 if its byte order mark says so. The mark is not part of the text.
///
/// # Errors
/// Fails if the file cannot be read, and with [`io::ErrorKind::InvalidData`] if it has malformed bytes. The
/// caller must name the file.
pub fn read_text(path: &Path) -> io::Result<String> {
    let bytes = std::fs::read(path)?;

    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(&bytes);
    if is_malformed {
        let message = "it is neither valid UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8";
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> io::Result<String> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, bytes)?;
        read_text(file.path())
    }

    #[test]
    fn byte_order_mark_selects_the_encoding_and_is_dropped() {
        let marked = "\u{feff}café 🐘\r\n";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| Vec::from_iter(marked.encode_utf16().flat_map(bytes));

        for bytes in ["café 🐘\r\n".into(), marked.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)]
        {
            assert_eq!(read(&bytes).unwrap(), "café 🐘\r\n", "{bytes:?}");
        }
    }

    #[test]
    fn malformed_bytes_are_an_error_that_quotes_nothing() {
        // These are Windows-1252 without and with a mark, a lone surrogate, and half of a UTF-16 unit.
        for bytes in [&b"caf\xe9"[..], b"\xef\xbb\xbfcaf\xe9", b"\xff\xfe\x3d\xd8a\0", b"\xff\xfea"] {
            let error = read(bytes).unwrap_err();

            assert_eq!(error.kind(), io::ErrorKind::InvalidData);
            assert_eq!(
                error.to_string(),
                "it is neither valid UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8"
            );
        }
    }
}
