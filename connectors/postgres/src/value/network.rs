//! Encodes IP and MAC addresses in the formats of `inet_send` and `macaddr_send`.
//!
//! It does not accept short forms such as `10.1` for 10.1.0.0, or widen a 48-bit address to 64 bits. Both
//! would be guesses.

use std::net::IpAddr;

use oncesink_engine::Reason;
use oncesink_sql::value::ConversionError;

/// The address family codes `PGSQL_AF_INET` and `PGSQL_AF_INET6` (see src/include/utils/inet.h).
const V4: u8 = 2;
const V6: u8 = 3;

/// Appends an `inet` value, given as an address with an optional `/` and prefix length.
pub(super) fn inet(text: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let (address, bits) = parse(text).ok_or_else(no_address)?;
    append(address, bits, false, out);
    Ok(())
}

/// Appends a `cidr` value, whose address must have no bits set outside its prefix.
pub(super) fn cidr(text: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let (address, bits) = parse(text).ok_or_else(no_address)?;
    let beyond = match address {
        IpAddr::V4(address) => u32::from(address).checked_shl(bits.into()).unwrap_or(0) != 0,
        IpAddr::V6(address) => u128::from(address).checked_shl(bits.into()).unwrap_or(0) != 0,
    };
    if beyond {
        return Err(ConversionError::new(Reason::WrongType, "an address with bits set outside its netmask"));
    }
    append(address, bits, true, out);
    Ok(())
}

fn parse(text: &str) -> Option<(IpAddr, u8)> {
    let (address, bits) = match text.split_once('/') {
        Some((address, bits)) => (address, Some(bits)),
        None => (text, None),
    };
    let address: IpAddr = address.parse().ok()?;
    let all = if address.is_ipv4() { 32 } else { 128 };
    let bits = match bits {
        None => all,
        Some(bits) if bits.bytes().all(|digit| digit.is_ascii_digit()) => bits.parse().ok()?,
        Some(_) => return None,
    };
    (bits <= all).then_some((address, bits))
}

fn append(address: IpAddr, bits: u8, network: bool, out: &mut Vec<u8>) {
    match address {
        IpAddr::V4(address) => {
            out.extend_from_slice(&[V4, bits, network.into(), 4]);
            out.extend_from_slice(&address.octets());
        }
        IpAddr::V6(address) => {
            out.extend_from_slice(&[V6, bits, network.into(), 16]);
            out.extend_from_slice(&address.octets());
        }
    }
}

fn no_address() -> ConversionError {
    ConversionError::new(
        Reason::WrongType,
        "a string that is not an address such as 192.0.2.1/24 or 2001:db8::/32",
    )
}

/// Appends a MAC address of `BYTES` bytes. Its digits come in pairs separated by colons or hyphens, in groups
/// of four separated by dots, or without separators.
pub(super) fn mac<const BYTES: usize>(text: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let wrong = || {
        ConversionError::new(Reason::WrongType, "a string that is not an address such as 08:00:2b:01:02:03")
    };
    let (separator, width) = match text.bytes().find(|byte| !byte.is_ascii_hexdigit()) {
        None => (None, 2 * BYTES),
        Some(separator @ (b':' | b'-')) => (Some(separator), 2),
        Some(b'.') => (Some(b'.'), 4),
        Some(_) => return Err(wrong()),
    };
    let parts: Vec<&str> = match separator {
        Some(separator) => text.split(char::from(separator)).collect(),
        None => vec![text],
    };
    let mut bytes = [0; BYTES];
    if parts.iter().any(|part| part.len() != width)
        || hex::decode_to_slice(parts.concat(), &mut bytes).is_err()
    {
        return Err(wrong());
    }
    out.extend_from_slice(&bytes);
    Ok(())
}
