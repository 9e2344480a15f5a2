//! The optional features that a configuration can ask for, and that not every kind of sink supports.

/// The reason why a kind of sink supports only one writer.
pub const ONE_WRITER: &str = "only one connection can write at a time; remove this option";

/// An optional feature, other than the write mode, that a configuration can ask of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum OptionalFeature {
    /// `delete = "tombstone"`.
    Tombstone,
    /// `accept_unique_indexes`.
    AcceptUniqueIndexes,
    /// `unknown_fields = "column:<json column>"`.
    ExtraColumn,
    /// `zone`, and timestamps without a time zone.
    Zone,
    /// `table = "schema.table"`.
    Schema,
    /// `on_bad_record = "dead-letter"`.
    DeadLetters,
    /// `foreign_key_wait`.
    ForeignKeyWait,
    /// `writers` greater than 1.
    Writers,
    /// More than one process.
    Processes,
    /// A password, in the URL or in the option `password`.
    Password,
    /// Certificates in the URL.
    Tls,
    /// `durability = "asynchronous"`.
    AsynchronousCommit,
    /// `pooler = true`.
    Pooler,
    /// Several hosts in the URL.
    Hosts,
    /// A custom connector that runs its own SQL.
    OwnStatements,
}

impl OptionalFeature {
    /// All features, in the order of the manual.
    pub const ALL: &'static [Self] = &[
        Self::Tombstone,
        Self::AcceptUniqueIndexes,
        Self::ExtraColumn,
        Self::Zone,
        Self::Schema,
        Self::DeadLetters,
        Self::ForeignKeyWait,
        Self::Writers,
        Self::Processes,
        Self::Password,
        Self::Tls,
        Self::AsynchronousCommit,
        Self::Pooler,
        Self::Hosts,
        Self::OwnStatements,
    ];

    /// Returns the feature as it is written in the configuration, or a short description of it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Tombstone => "`delete = \"tombstone\"`",
            Self::AcceptUniqueIndexes => "`accept_unique_indexes`",
            Self::ExtraColumn => "`unknown_fields = \"column:<json column>\"`",
            Self::Zone => "`zone`",
            Self::Schema => "`table = \"schema.table\"`",
            Self::DeadLetters => "`on_bad_record = \"dead-letter\"`",
            Self::ForeignKeyWait => "`foreign_key_wait`",
            Self::Writers => "`writers` above 1",
            Self::Processes => "several processes",
            Self::Password => "`password`",
            Self::Tls => "TLS, certificates",
            Self::AsynchronousCommit => "`durability = \"asynchronous\"`",
            Self::Pooler => "`pooler = true`",
            Self::Hosts => "several hosts in `url`",
            Self::OwnStatements => "SQL in a custom connector",
        }
    }
}
