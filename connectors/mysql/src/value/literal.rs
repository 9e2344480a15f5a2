//! Writes encoded values as literals, for statements that share a round trip and so cannot have parameters.
//!
//! Invariant: no byte of a value is copied into SQL. A number is formatted from its binary form, and anything
//! else becomes hexadecimal digits, so nothing depends on escaping, the SQL mode or a character set.

use std::fmt::Write;

use super::{EncodedParameter, WireType};

impl EncodedParameter<'_> {
    /// Appends a literal that has the same type and value as the parameter.
    pub(crate) fn append_literal(self, sql: &mut String) {
        let Some(cell) = self.cell else { return sql.push_str("NULL") };
        let bits = || cell.iter().fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
        // Writing to a String cannot fail.
        let _ = match self.wire {
            WireType::Signed => write!(sql, "{}", bits() as i64 ^ i64::MIN),
            WireType::Unsigned => write!(sql, "{}", bits()),
            // The exponent makes the literal a double. A float is widened first, because the server compares
            // it as a double, and would round its shortest form twice.
            WireType::Float => write!(sql, "{:e}", f64::from(f32::from_bits(bits() as u32))),
            WireType::Double => write!(sql, "{:e}", f64::from_bits(bits())),
            WireType::Text => write!(sql, "_utf8mb4 X'{}'", hex::encode(cell)),
            WireType::Bytes => write!(sql, "_binary X'{}'", hex::encode(cell)),
        };
    }
}
