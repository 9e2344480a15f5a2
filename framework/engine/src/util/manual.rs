//! The sections of the manual that messages cite. A test checks that each of them exists, and that no message
//! names a page in any other way.

use std::fmt;

/// A page of oncesink's manual, or a section of one. It is displayed as a message cites it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ManualSection {
    /// The path of the page below `docs/`.
    page: &'static str,
    part: PagePart,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum PagePart {
    Whole,
    Heading(&'static str),
    Anchor(&'static str),
}

impl fmt::Display for ManualSection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let page = self.page;
        match self.part {
            PagePart::Whole => write!(f, "docs/{page}"),
            PagePart::Heading(heading) => write!(f, "\"{heading}\" in docs/{page}"),
            PagePart::Anchor(anchor) => write!(f, "docs/{page}#{anchor}"),
        }
    }
}

macro_rules! sections {
    ($($name:ident: $page:literal, $part:expr;)*) => {
        use PagePart::{Anchor, Heading, Whole};
        $(
            #[doc = $page]
            pub const $name: ManualSection = ManualSection { page: $page, part: $part };
        )*

        /// Every section that a message cites.
        pub const ALL: &[ManualSection] = &[$($name),*];
    };
}

sections! {
    CHANGING_A_PIPELINE: "guides/changing-a-pipeline.md", Whole;
    CHANGING_THE_PRIMARY_KEY: "guides/changing-a-pipeline.md", Heading("Changing the primary key");
    ALTERNATIVE_PATHS: "guides/columns.md", Heading("Alternatives, constants and conversions");
    ROUNDING_NUMBERS: "guides/columns.md", Heading("Rounding numbers");
    BINARY_DATA: "guides/columns.md", Heading("Binary data and UUIDs");
    EXCLUDING_FIELDS: "guides/columns.md", Heading("Excluding fields");
    COLLECTING_FIELDS: "guides/columns.md", Heading("Collecting fields");
    PARTLY_READ_OBJECTS: "guides/columns.md", Heading("Partly read objects");
    CONFIGURING_A_SINK: "guides/configuration.md", Whole;
    FILLED_TABLES: "guides/configuration.md", Anchor("starting-on-a-table-with-rows");
    COPYING_A_DATABASE: "guides/copying-a-database.md", Whole;
    COPYING_A_TABLE_AGAIN: "guides/copying-a-database.md", Heading("Copying a table again");
    CHANGING_THE_SCHEMA: "guides/copying-a-database.md", Heading("Changing the schema");
    OBJECTS_THAT_SPOIL_A_COPY: "guides/copying-a-database.md", Heading("Objects that spoil a copy");
    MYSQL_SOURCE: "guides/copying-a-database.md", Heading("A MySQL source");
    HEADER_LINES: "guides/csv-and-text.md", Heading("Header lines");
    EVENTS_WITHOUT_A_SCHEMA: "guides/debezium.md", Heading("JSON events without a schema");
    OTHER_VALUES: "guides/debezium.md", Heading("Other values");
    SNAPSHOTS_AND_VERSIONS: "guides/debezium.md", Heading("Snapshots and versions");
    TRUNCATE_EVENTS: "guides/debezium.md", Heading("Truncate events");
    COMPACTED_TOPICS: "guides/debezium.md", Heading("Compacted topics");
    UNCHANGED_TOAST_VALUES: "guides/debezium.md", Heading("Unchanged TOAST values");
    FILTERING_CHANGE_EVENTS: "guides/debezium.md", Heading("Filtering change events");
    LONGER_KEYS: "guides/debezium.md", Heading("Keys that the source does not have");
    ROUTING_BY_A_FIELD: "guides/filtering-and-routing.md", Heading("A table for each event type or tenant");
    CONDITIONS: "guides/filtering-and-routing.md", Heading("Conditions");
    PLACEHOLDERS: "guides/filtering-and-routing.md", Heading("Placeholders");
    RECORDS_WITHOUT_ROWS: "guides/filtering-and-routing.md", Heading("Records without rows");
    GUESSED_TYPES: "guides/init.md", Heading("Guessed types");
    NESTED_OBJECTS: "guides/json.md", Heading("Nested objects");
    STORING_ENVELOPES: "guides/json.md", Heading("Storing the envelope without unwrapping it");
    NULL_OBJECTS: "guides/json.md", Heading("Null objects");
    OTHER_CHANGE_EVENTS: "guides/other-change-events.md", Whole;
    MYSQL_TYPES: "guides/other-change-events.md", Heading("MySQL types in Maxwell and Canal");
    CHANGED_KEYS: "guides/other-change-events.md", Heading("Changed keys");
    CHANGES_THAT_A_COPY_MISSES: "guides/other-change-events.md", Anchor("changes-that-a-copy-misses");
    OUTBOX: "guides/outbox.md", Whole;
    EXPIRY: "guides/redis.md", Heading("Expiry");
    EXPIRY_FROM_THE_RECORD: "guides/redis.md", Anchor("an-expiry-from-the-record");
    REDIS_SERVERS: "guides/redis-servers.md", Whole;
    EVICTIONS: "guides/redis-servers.md", Anchor("evictions");
    SCHEMA_FILES: "guides/schema-files.md", Whole;
    CUSTOM_SQL: "guides/sums-and-custom-sql.md", Whole;
    ANOTHER_TIME_ZONE: "guides/time-zones.md", Heading("If the database has another zone");
    DATES_AND_TIMES: "guides/columns.md", Heading("Dates and times");
    SYSTEM_TIME_ZONE: "guides/time-zones.md", Heading("The zone of the operating system");
    INSTANTS_AS_LOCAL_TIMES: "guides/time-zones.md", Heading("Instants as local times");
    KEY_FIELDS_WITHOUT_COLUMN: "guides/upserts-and-deletes.md", Heading("Key fields that have no column");
    OMITTED_NULLS: "guides/upserts-and-deletes.md", Heading("Producers that omit nulls");
    KEY_COLUMNS: "guides/upserts-and-deletes.md", Heading("Choosing the key columns");
    HANDLING_TOMBSTONES: "guides/upserts-and-deletes.md", Heading("Handling tombstones");
    SOFT_DELETES: "guides/upserts-and-deletes.md", Heading("Soft deletes");
    BACKUPS: "operations/backups.md", Whole;
    RECOVERING_OFFSETS: "operations/backups.md", Anchor("recovering-lost-offsets");
    MOVING: "operations/moving.md", Whole;
    MOVING_A_TOPIC: "operations/moving.md", Anchor("moving-a-topic-to-another-sink");
    REBUILDING: "operations/rebuilding.md", Whole;
    RELOADING_A_TABLE: "operations/rebuilding.md", Anchor("reloading-a-table");
    TROUBLESHOOTING: "operations/troubleshooting.md", Whole;
    DUPLICATE_KEYS: "operations/troubleshooting.md", Heading("Duplicate keys");
    EMPTY_COLUMNS: "operations/troubleshooting.md", Heading("Columns that stay empty");
    TABLES_WITHOUT_A_KEY: "operations/verifying.md", Heading("Tables without a key");
    OTHER_WRITERS: "reference/internal-tables.md", Heading("Other writers of a table");
    TAKING_OVER_OFFSETS: "start/from-kafka-connect.md", Anchor("how-the-offsets-are-taken-over");
}
