//! Binds encoded values as statement parameters. See "Binary Protocol Value" in the MySQL documentation.

use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::mysql::MySqlTypeInfo;
use sqlx::{Encode, MySql, Type};

use crate::types::ColumnType;

/// The MySQL protocol type in which a column's values are sent. The server converts it to the column's type,
/// which is exact for every value that we accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WireType {
    Signed,
    Unsigned,
    Float,
    Double,
    /// Text in the session's character set. Decimals, times and labels are also sent this way.
    Text,
    Bytes,
}

impl WireType {
    /// Returns the protocol type for a column type.
    pub(crate) fn for_column(kind: &ColumnType) -> Self {
        match kind {
            ColumnType::Signed(_) | ColumnType::Boolean { unsigned: false } | ColumnType::Year => {
                Self::Signed
            }
            ColumnType::Unsigned(_) | ColumnType::Boolean { unsigned: true } | ColumnType::Bits(_) => {
                Self::Unsigned
            }
            ColumnType::Float { .. } => Self::Float,
            ColumnType::Double { .. } => Self::Double,
            ColumnType::Binary(_) | ColumnType::Bytes(_) => Self::Bytes,
            _ => Self::Text,
        }
    }
}

/// The maximum overhead of one parameter in a packet, for its length, its type and its bit in the NULL
/// bitmap.
pub(crate) const PARAMETER_BYTES: usize = 9 + 2 + 1;

/// An encoded value that can be bound to a statement. `None` means NULL.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EncodedParameter<'c> {
    pub(crate) wire: WireType,
    pub(crate) cell: Option<&'c [u8]>,
}

impl Type<MySql> for EncodedParameter<'_> {
    fn type_info() -> MySqlTypeInfo {
        <str as Type<MySql>>::type_info()
    }
}

impl Encode<'_, MySql> for EncodedParameter<'_> {
    fn encode_by_ref(&self, out: &mut Vec<u8>) -> Result<IsNull, BoxDynError> {
        let Some(cell) = self.cell else { return Ok(IsNull::Yes) };
        match self.wire {
            WireType::Signed => {
                out.extend_from_slice(&(i64::from_be_bytes(cell.try_into()?) ^ i64::MIN).to_le_bytes());
            }
            WireType::Unsigned => out.extend_from_slice(&u64::from_be_bytes(cell.try_into()?).to_le_bytes()),
            WireType::Float => out.extend_from_slice(&u32::from_be_bytes(cell.try_into()?).to_le_bytes()),
            WireType::Double => out.extend_from_slice(&u64::from_be_bytes(cell.try_into()?).to_le_bytes()),
            WireType::Text | WireType::Bytes => return Encode::<MySql>::encode_by_ref(&cell, out),
        }
        Ok(IsNull::No)
    }

    fn produces(&self) -> Option<MySqlTypeInfo> {
        Some(match self.wire {
            WireType::Signed => <i64 as Type<MySql>>::type_info(),
            WireType::Unsigned => <u64 as Type<MySql>>::type_info(),
            WireType::Float => <f32 as Type<MySql>>::type_info(),
            WireType::Double => <f64 as Type<MySql>>::type_info(),
            WireType::Text => <str as Type<MySql>>::type_info(),
            WireType::Bytes => <[u8] as Type<MySql>>::type_info(),
        })
    }
}
