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
    PARTLY_READ_OBJECTS: "guides/columns.md", Heading("Partly read objects");
    CONFIGURING_A_SINK: "guides/configuration.md", Whole;
    FILLED_TABLES: "guides/configuration.md", Anchor("starting-on-a-table-with-rows");
    COPYING_A_DATABASE: "guides/copying-a-database.md", Whole;
    COPYING_A_TABLE_AGAIN: "guides/copying-a-database.md", Heading("Copying a table again");
    MYSQL_SOURCE: "guides/copying-a-database.md", Heading("A MySQL source");
    FILTERING_CHANGE_EVENTS: "guides/debezium.md", Heading("Filtering change events");
    ROUTING_BY_A_FIELD: "guides/filtering-and-routing.md", Heading("A table for each event type or tenant");
    REMOVING_A_TENANT: "guides/filtering-and-routing.md", Heading("Removing a tenant");
    CONDITIONS: "guides/filtering-and-routing.md", Heading("Conditions");
    PLACEHOLDERS: "guides/filtering-and-routing.md", Heading("Placeholders");
    RECORDS_WITHOUT_ROWS: "guides/filtering-and-routing.md", Heading("Records without rows");
    NULL_OBJECTS: "guides/json.md", Heading("Null objects");
    OTHER_CHANGE_EVENTS: "guides/other-change-events.md", Whole;
    CHANGES_THAT_A_COPY_MISSES: "guides/other-change-events.md", Anchor("changes-that-a-copy-misses");
    OUTBOX: "guides/outbox.md", Whole;
    EXPIRY: "guides/redis.md", Heading("Expiry");
    EXPIRY_FROM_THE_RECORD: "guides/redis.md", Anchor("an-expiry-from-the-record");
    REDIS_SERVERS: "guides/redis-servers.md", Whole;
    EVICTIONS: "guides/redis-servers.md", Anchor("evictions");
    SCHEMA_FILES: "guides/schema-files.md", Whole;
    CUSTOM_SQL: "guides/sums-and-custom-sql.md", Whole;
    INSTANTS_AS_LOCAL_TIMES: "guides/time-zones.md", Heading("Instants as local times");
    KEY_FIELDS_WITHOUT_COLUMN: "guides/upserts-and-deletes.md", Heading("Key fields that have no column");
    OMITTED_NULLS: "guides/upserts-and-deletes.md", Heading("Producers that omit nulls");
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
