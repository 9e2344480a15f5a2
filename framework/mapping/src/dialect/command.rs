//! The commands of SQL that read or change rows.

/// A command that a row-level security policy can apply to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum SqlCommand {
    Select,
    Insert,
    Update,
    Delete,
}

impl SqlCommand {
    /// Returns the word with which such a statement begins.
    pub const fn keyword(self) -> &'static str {
        match self {
            Self::Select => "SELECT",
            Self::Insert => "INSERT",
            Self::Update => "UPDATE",
            Self::Delete => "DELETE",
        }
    }
}
