//! The special times and numbers that JSON cannot express.

/// A special time or number that JSON cannot express, but a schema or a change event can.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NonFinite {
    /// Greater than every other value.
    Infinity,
    /// Less than every other value.
    MinusInfinity,
    /// Not a number.
    NaN,
}

impl NonFinite {
    const ALL: [Self; 3] = [Self::Infinity, Self::MinusInfinity, Self::NaN];

    /// Returns the word that Java and Postgres write.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Infinity => "Infinity",
            Self::MinusInfinity => "-Infinity",
            Self::NaN => "NaN",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|value| value.name() == name)
    }

    /// Returns the JSON that stands for this value in an array on its way to the encoder of a table.
    #[doc(hidden)]
    pub const fn as_element(self) -> &'static str {
        match self {
            Self::Infinity => r#"{"non_finite":"Infinity"}"#,
            Self::MinusInfinity => r#"{"non_finite":"-Infinity"}"#,
            Self::NaN => r#"{"non_finite":"NaN"}"#,
        }
    }

    /// Reverses [`NonFinite::as_element`].
    #[doc(hidden)]
    pub fn from_element(raw: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|value| value.as_element() == raw)
    }
}
