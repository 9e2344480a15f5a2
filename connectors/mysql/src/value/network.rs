//! Encodes MariaDB's UUID, INET4 and INET6 types, in the canonical form that the server returns.

use std::net::{Ipv4Addr, Ipv6Addr};

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError};

pub(super) fn uuid(raw: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let mut buffer = uuid::Uuid::encode_buffer();
    let text = uuid::Uuid::from_bytes(value::uuid(raw)?).hyphenated().encode_lower(&mut buffer);
    out.extend_from_slice(text.as_bytes());
    Ok(())
}

pub(super) fn inet4(raw: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    address::<Ipv4Addr>(raw, "a string that is not an IPv4 address", out)
}

pub(super) fn inet6(raw: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    address::<Ipv6Addr>(raw, "a string that is not an IPv6 address", out)
}

fn address<A: std::str::FromStr + ToString>(
    raw: &str,
    otherwise: &'static str,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let parsed: A =
        value::text(raw)?.parse().map_err(|_| ConversionError::new(Reason::WrongType, otherwise))?;
    out.extend_from_slice(parsed.to_string().as_bytes());
    Ok(())
}
