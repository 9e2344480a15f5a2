//! The connector configurations that are compared.
//!
//! In a case, `@` stands for a prefix of its own, and `~` for the package of Kafka's transforms. Backslashes
//! are written once.

use super::records::Shape;
use super::sparse;
use crate::place::Kind;

/// The settings of every case. A case overrides them, and removes one by giving it an empty value.
pub(super) const COMMON: &str = "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
    connection.password=secret
    connection.pool.min_size=1
    connection.pool.acquire_increment=1
    insert.mode=upsert
    primary.key.mode=record_key
    delete.enabled=true
    schema.evolution=basic
    transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState
    transforms.route.type=~RegexRouter
    transforms.filter.type=~Filter
    transforms.filter.predicate=tombstone
    predicates=tombstone
    predicates.tombstone.type=~predicates.RecordIsTombstone";

pub(crate) struct Case {
    pub(crate) name: &'static str,
    pub(super) kind: Kind,
    pub(super) shape: Shape,
    pub(super) topics: &'static [&'static str],
    /// Topics that are created after the takeover, and whose tables oncesink therefore creates.
    pub(super) later_topics: &'static [&'static str],
    /// The field that the records gain after the takeover.
    pub(super) new_field: Option<&'static str>,
    /// The SQL that prepares both databases.
    pub(super) setup: &'static str,
    pub(super) settings: &'static str,
}

const USUAL: Case = Case {
    name: "listed_topics",
    kind: Kind::Postgres,
    shape: Shape::Events,
    topics: &["@.public.Boats"],
    later_topics: &[],
    new_field: Some("homePort"),
    setup: "",
    settings: "",
};
const PATTERN: Case = Case { later_topics: &["@.public.Late"], ..USUAL };
/// Unless it quotes names, the connector itself fails on MySQL when it adds a column with a capital letter.
const MYSQL: Case = Case { kind: Kind::Mysql, new_field: Some("home_port"), ..USUAL };

const OMITTED: Case =
    Case { shape: Shape::Sparse, setup: sparse::TABLE, settings: sparse::FLATTENED, ..USUAL };
const TRANSFORMED: Case = Case { setup: sparse::TRANSFORMED_TABLE, settings: sparse::TRANSFORMS, ..OMITTED };

/// Masks a string and a number. The deleted rows that are kept have nulls, which must stay null.
const MASKED: &str = "transforms=unwrap,text,number
    transforms.unwrap.delete.tombstone.handling.mode=rewrite
    transforms.text.type=~MaskField$Value
    transforms.text.fields=secret,boatName
    transforms.text.replacement=it's hidden
    transforms.number.type=~MaskField$Value
    transforms.number.fields=seen
    transforms.number.replacement=-1";

/// Casts the decimals 42.50 and -0.01, of which the first would be rounded up by a cast in SQL.
const CAST: &str = "transforms=unwrap,cast
    transforms.cast.type=~Cast$Value
    transforms.cast.spec=price:int32,seen:int64";

pub(crate) const CASES: &[Case] = &[
    Case { topics: &["@.public.Boats", "@.public.berths"], ..USUAL },
    Case { name: "pattern", settings: "topics.regex=@.*", ..PATTERN },
    Case { name: "quoted_names", settings: "topics.regex=@.*\nquote.identifiers=true", ..PATTERN },
    Case { name: "capitals", shape: Shape::Capitals, settings: "primary.key.fields=ID", ..USUAL },
    Case {
        name: "router_like_the_pattern",
        topics: &["cdc-@-Boats", "cdc-@-old.berths"],
        later_topics: &["cdc-@-Late"],
        settings: "topics.regex=cdc-@-.*
            transforms=route
            transforms.route.regex=cdc-@-(.*)
            transforms.route.replacement=Copy.$1",
        ..USUAL
    },
    Case {
        name: "router_that_misses_a_topic",
        topics: &["@.public.Boats", "@.public.old.berths"],
        settings: r"topics.regex=@\.public\.(.*)
            transforms=route
            transforms.route.regex=([^.]+)\.([^.]+)\.([^.]+)
            transforms.route.replacement=$3_copy",
        ..PATTERN
    },
    Case {
        name: "two_routers_and_a_schema",
        setup: "CREATE SCHEMA sales",
        settings: r"topics.regex=@.public.(.*)
            collection.name.format=Sales.kafka_${topic}
            transforms=route,again
            transforms.route.regex=.*\.(?<table>.*)
            transforms.route.replacement=${table}
            transforms.again.type=~RegexRouter
            transforms.again.regex=B(.*?)
            transforms.again.replacement=sail_b$1",
        ..PATTERN
    },
    Case {
        name: "source_names",
        setup: "CREATE SCHEMA port",
        topics: &["@.public.Boats", "@.db.port.berths"],
        settings: "topics.regex=@.*\ncollection.name.format=${source.schema}.${source.table}",
        ..PATTERN
    },
    Case {
        name: "one_table_for_all_topics",
        topics: &["@.a.boats", "@.b.boats"],
        settings: "topics.regex=@.*\ntable.name.format=Fleet\npk.mode=none\ntask.max=3",
        ..USUAL
    },
    Case { name: "shards", shape: Shape::Shards, settings: "topics.regex=@.*", ..PATTERN },
    Case { name: "no_deletes", settings: "delete.enabled=false", ..USUAL },
    Case { name: "excluded_field", settings: "field.exclude.list=secret", ..USUAL },
    Case {
        name: "excluded_field_with_a_column",
        new_field: None,
        setup: "CREATE TABLE boats (id int PRIMARY KEY, boatname text, secret text DEFAULT 'none')",
        settings: "collection.name.format=boats
            schema.evolution=none
            field.exclude.list=secret,seen,builtAt,price",
        ..USUAL
    },
    Case { name: "included_fields", settings: "field.include.list=id,boatName", ..USUAL },
    Case { name: "marked_by_the_source", shape: Shape::Marked, settings: "topics.regex=@.*", ..PATTERN },
    Case { name: "audit_table", shape: Shape::Audit, settings: "delete.enabled=false", ..USUAL },
    Case {
        name: "unwrapped",
        settings: "transforms=unwrap\ntransforms.unwrap.add.fields=op,source.lsn,table:Origin",
        ..USUAL
    },
    Case {
        name: "rewritten",
        settings: "topics.regex=@.*
            transforms=unwrap
            transforms.unwrap.delete.tombstone.handling.mode=rewrite
            transforms.unwrap.add.fields=op,ts_ms",
        ..PATTERN
    },
    Case {
        name: "rewritten_with_tombstones",
        settings: "transforms=unwrap
            transforms.unwrap.delete.tombstone.handling.mode=rewrite-with-tombstone",
        ..USUAL
    },
    Case {
        name: "rewritten_renamed_and_cast",
        settings: "transforms=unwrap,filter,rename,cast
            transforms.unwrap.delete.tombstone.handling.mode=rewrite-with-tombstone
            transforms.rename.type=~ReplaceField$Value
            transforms.rename.renames=__deleted:isGone,boatName:name
            transforms.rename.exclude=secret
            transforms.rename.replace.null.with.default=false
            transforms.cast.type=~Cast$Value
            transforms.cast.spec=isGone:boolean",
        ..USUAL
    },
    Case { name: "masked", settings: MASKED, new_field: None, ..USUAL },
    Case { name: "mysql_masked", settings: MASKED, new_field: None, ..MYSQL },
    Case { name: "cast", settings: CAST, new_field: None, ..USUAL },
    Case { name: "mysql_cast", settings: CAST, new_field: None, ..MYSQL },
    Case {
        name: "history_with_deletes",
        settings: "insert.mode=insert
            primary.key.mode=none
            delete.enabled=false
            transforms=unwrap
            transforms.unwrap.delete.tombstone.handling.mode=rewrite
            transforms.unwrap.add.fields=op,lsn",
        ..USUAL
    },
    Case {
        name: "inserted_events",
        settings: "insert.mode=insert\nprimary.key.mode=none\ndelete.enabled=false",
        ..USUAL
    },
    Case { name: "filter_after_unwrapping", settings: "transforms=unwrap,filter", ..USUAL },
    Case { name: "filter_of_events", settings: "transforms=filter", ..USUAL },
    Case { name: "filter_of_rows", shape: Shape::Flat, settings: "transforms=filter", ..USUAL },
    Case {
        name: "string_keys",
        shape: Shape::StringKeys,
        settings: "key.converter=org.apache.kafka.connect.storage.StringConverter
            transforms=hoist
            transforms.hoist.type=~HoistField$Key
            transforms.hoist.field=code",
        ..USUAL
    },
    Case {
        name: "coordinates_as_key",
        // With this key, the connector itself fails at a new field.
        new_field: None,
        shape: Shape::Log,
        settings: "primary.key.mode=kafka\ndelete.enabled=false",
        ..USUAL
    },
    Case {
        name: "header_as_key",
        shape: Shape::Log,
        settings: "primary.key.mode=record_header\nprimary.key.fields=tenant\ndelete.enabled=false",
        ..USUAL
    },
    Case {
        name: "reshaped",
        shape: Shape::Nested,
        settings: "primary.key.mode=record_value
            primary.key.fields=id
            delete.enabled=false
            transforms=data,time,origin
            transforms.data.type=~ExtractField$Value
            transforms.data.field=data
            transforms.time.type=~TimestampConverter$Value
            transforms.time.field=seen
            transforms.time.target.type=Timestamp
            transforms.origin.type=~InsertField$Value
            transforms.origin.offset.field=kafkaOffset
            transforms.origin.timestamp.field=sent
            transforms.origin.static.field=site
            transforms.origin.static.value=north",
        ..USUAL
    },
    Case {
        name: "flattened",
        shape: Shape::Nested,
        settings: "transforms=flatten
            transforms.flatten.type=~Flatten$Value
            transforms.flatten.delimiter=_",
        ..USUAL
    },
    Case { name: "mysql_pattern", settings: "topics.regex=@.*", later_topics: PATTERN.later_topics, ..MYSQL },
    Case {
        name: "mysql_quoted_and_routed",
        new_field: USUAL.new_field,
        settings: r"quote.identifiers=true
            transforms=route
            transforms.route.regex=.*\.(.*)
            transforms.route.replacement=$1",
        ..MYSQL
    },
    Case {
        name: "mysql_rewritten",
        new_field: None,
        shape: Shape::Capitals,
        settings: "transforms=unwrap
            transforms.unwrap.delete.tombstone.handling.mode=rewrite
            field.exclude.list=SECRET",
        ..MYSQL
    },
    Case { name: "mysql_marked_by_the_source", shape: Shape::Marked, ..MYSQL },
    Case {
        name: "mysql_timestamp_column",
        setup: "CREATE TABLE boats (id int PRIMARY KEY, boatname text, secret text, seen bigint,
            builtat timestamp(6) NULL, price decimal(10,2))",
        settings: "collection.name.format=boats",
        ..MYSQL
    },
    Case { name: "time_zone", settings: "use.time.zone=Asia/Bangkok", ..USUAL },
    Case { name: "mysql_time_zone", settings: "use.time.zone=Asia/Bangkok", ..MYSQL },
    Case { name: "omitted_fields", ..OMITTED },
    Case { name: "mysql_omitted_fields", kind: Kind::Mysql, ..OMITTED },
    Case { name: "nulls_kept", settings: sparse::NULLS_KEPT, ..OMITTED },
    Case { name: "transformed_values", ..TRANSFORMED },
    Case { name: "mysql_transformed_values", kind: Kind::Mysql, ..TRANSFORMED },
];
