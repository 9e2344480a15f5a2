//! Binds encoded values as statement parameters. See "Binary Protocol Value" in the MySQL documentation.

use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::mysql::MySqlTypeInfo;
use sqlx::{Encode, MySql, Type};

use crate::catalog::Kind;

/// The MySQL protocol type in which a column's values are sent. The server converts it to the column's type,
/// which is exact for every value that we accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wire {
    Signed,
    Unsigned,
    Float,
    Double,
    /// Text in the session's character set. Decimals, times and labels are also sent this way.
    Text,
    Bytes,
}

impl Wire {
    /// Returns the protocol type for a column type.
    pub(crate) fn of(kind: &Kind) -> Self {
        match kind {
            Kind::Signed(_) | Kind::Boolean { unsigned: false } | Kind::Year => Self::Signed,
            Kind::Unsigned(_) | Kind::Boolean { unsigned: true } | Kind::Bits(_) => Self::Unsigned,
            Kind::Float { .. } => Self::Float,
            Kind::Double { .. } => Self::Double,
            Kind::Binary(_) | Kind::Bytes(_) => Self::Bytes,
            _ => Self::Text,
        }
    }
}

/// The maximum overhead of one parameter in a packet, for its length, its type and its bit in the NULL
/// bitmap.
pub(crate) const PARAMETER_BYTES: usize = 9 + 2 + 1;

/// An encoded value that can be bound to a statement. `None` means NULL.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bound<'c> {
    pub(crate) wire: Wire,
    pub(crate) cell: Option<&'c [u8]>,
}

impl Type<MySql> for Bound<'_> {
    fn type_info() -> MySqlTypeInfo {
        <str as Type<MySql>>::type_info()
    }
}

impl Encode<'_, MySql> for Bound<'_> {
    fn encode_by_ref(&self, out: &mut Vec<u8>) -> Result<IsNull, BoxDynError> {
        let Some(cell) = self.cell else { return Ok(IsNull::Yes) };
        match self.wire {
            Wire::Signed => {
                out.extend_from_slice(&(i64::from_be_bytes(cell.try_into()?) ^ i64::MIN).to_le_bytes());
            }
            Wire::Unsigned => out.extend_from_slice(&u64::from_be_bytes(cell.try_into()?).to_le_bytes()),
            Wire::Float => out.extend_from_slice(&u32::from_be_bytes(cell.try_into()?).to_le_bytes()),
            Wire::Double => out.extend_from_slice(&u64::from_be_bytes(cell.try_into()?).to_le_bytes()),
            Wire::Text | Wire::Bytes => return Encode::<MySql>::encode_by_ref(&cell, out),
        }
        Ok(IsNull::No)
    }

    fn produces(&self) -> Option<MySqlTypeInfo> {
        Some(match self.wire {
            Wire::Signed => <i64 as Type<MySql>>::type_info(),
            Wire::Unsigned => <u64 as Type<MySql>>::type_info(),
            Wire::Float => <f32 as Type<MySql>>::type_info(),
            Wire::Double => <f64 as Type<MySql>>::type_info(),
            Wire::Text => <str as Type<MySql>>::type_info(),
            Wire::Bytes => <[u8] as Type<MySql>>::type_info(),
        })
    }
}
