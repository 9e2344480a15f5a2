//! Lists every [`Decision`], in the order of the manual's reference page. That page explains them.

macro_rules! decisions {
    ($($variant:ident: $name:literal,)+) => {
        /// A cause for which a record or a table mapping needs the user's choice.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Decision {
            $(#[doc = $name] $variant,)+
        }

        impl Decision {
            /// Every decision.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// Returns the stable name that messages and JSON show.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }
        }
    };
}

decisions! {
    // Fields and values
    Envelope: "envelope",
    UnreadField: "unread_field",
    HiddenValue: "hidden_value",
    NullObject: "null_object",
    UnsetMessage: "unset_message",
    FlattenedName: "flattened_name",
    ChangedNumber: "changed_number",
    UnsignedNumber: "unsigned_number",
    EarlyTime: "early_time",
    GuessedType: "guessed_type",
    BinaryUuid: "binary_uuid",
    UndecodedBytes: "undecoded_bytes",
    ShiftedTime: "shifted_time",
    SystemZone: "system_zone",
    IgnoredZone: "ignored_zone",
    CsvHeader: "csv_header",
    CsvOperand: "csv_operand",

    // Excluded and collected fields
    CollectedFields: "collected_fields",
    ExcludedColumn: "excluded_column",
    MissedExclusion: "missed_exclusion",
    TwofoldExclusion: "twofold_exclusion",
    UncutValue: "uncut_value",
    DeepValue: "deep_value",

    // Keys
    NarrowedKey: "narrowed_key",
    ChangedPrimaryKey: "changed_primary_key",
    TakenId: "taken_id",
    KeySpelling: "key_spelling",

    // Deletes
    Tombstone: "tombstone",
    FilteredTombstone: "filtered_tombstone",
    NullRows: "null_rows",
    Placeholder: "placeholder",
    PlaceholderExpiry: "placeholder_expiry",

    // Debezium's change events
    Truncate: "truncate",
    MissedTruncate: "missed_truncate",
    MovedRow: "moved_row",
    UntestedValue: "untested_value",
    MovedKey: "moved_key",
    HiddenDelete: "hidden_delete",
    LoneTombstone: "lone_tombstone",
    HiddenSnapshot: "hidden_snapshot",
    UnavailableValue: "unavailable_value",
    RenamedColumn: "renamed_column",
    NewColumn: "new_column",
    LostCascade: "lost_cascade",
    ObjectInCopy: "object_in_copy",
    SearchTrigger: "search_trigger",
    InheritedTable: "inherited_table",

    // Maxwell and Canal
    ChangedKeyOrder: "changed_key_order",
    ChangedKeyCascade: "changed_key_cascade",
    HiddenCascade: "hidden_cascade",
    RejectedDelete: "rejected_delete",
    IncompleteRow: "incomplete_row",
    UnpairedOldRows: "unpaired_old_rows",
    MovedLabel: "moved_label",
    SkippedTruncate: "skipped_truncate",
}
