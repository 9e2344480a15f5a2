//! The mappings that copy each history, and the queries that say what their tables must hold.

use super::Shape;
use super::topics::Feed;
use crate::place::Kind;

const REMOVE: &str = r#"moved_rows = "remove""#;
const KEEP: &str = r#"moved_rows = "keep""#;

pub(super) struct Variant {
    pub(super) name: &'static str,
    pub(super) feed: Feed,
    /// The shapes of the events that have what its conditions test.
    pub(super) shapes: &'static [Shape],
    /// The condition of a skip that precedes the tables.
    pub(super) skip: Option<&'static str>,
    pub(super) tables: &'static [CopiedTable],
    /// The option that a user would choose, if the sink stops and prints it.
    pub(super) answer: &'static str,
}

pub(super) struct CopiedTable {
    /// The beginning of its name.
    pub(super) name: &'static str,
    source: &'static str,
    columns: Columns,
    pub(super) key: &'static str,
    /// The condition as `when` has it, and as SQL. `ROW` and `TABLE` stand for the paths of the row and of
    /// the table's name in an event.
    pub(super) filter: Option<(&'static str, &'static str)>,
}

#[derive(Clone, Copy)]
enum Columns {
    /// The columns with which the source began. The sink adds the later ones.
    Added,
    /// The fields are merged into one document.
    Merged,
    /// The small columns of the boats. A row that moves cannot take an unchanged large value along.
    Small,
    OfBerths,
}

const SMALL: &str = "id integer NOT NULL, code varchar(20) NOT NULL, region varchar(8) NOT NULL, \
                     sold integer NOT NULL, day integer NOT NULL, priority integer, hull varchar(20)";

const BOATS: CopiedTable =
    CopiedTable { name: "boats", source: "boats", columns: Columns::Small, key: "id", filter: None };
const BERTHS: CopiedTable =
    CopiedTable { name: "berths", source: "berths", columns: Columns::OfBerths, ..BOATS };
const IN_EUROPE: CopiedTable =
    CopiedTable { filter: Some((r#""ROW.region" = "eu""#, "region = 'eu'")), ..BOATS };

const fn variant(name: &'static str, tables: &'static [CopiedTable]) -> Variant {
    Variant { name, feed: Feed::Boats, shapes: &Shape::ALL, skip: None, tables, answer: REMOVE }
}

pub(super) const VARIANTS: &[Variant] = &[
    variant("added_columns", &[CopiedTable { columns: Columns::Added, ..BOATS }]),
    variant("merged_fields", &[CopiedTable { columns: Columns::Merged, ..BOATS }]),
    variant("filter", &[IN_EUROPE]),
    variant(
        "nullable_filter",
        &[CopiedTable { filter: Some((r#""ROW.priority".at_least = 3"#, "priority >= 3")), ..BOATS }],
    ),
    variant("key_filter", &[CopiedTable { filter: Some((r#""ROW.id".at_least = 5"#, "id >= 5")), ..BOATS }]),
    Variant {
        skip: Some(r#""ROW.region" = "us""#),
        ..variant("skip", &[CopiedTable { filter: Some(("", "region <> 'us'")), ..BOATS }])
    },
    variant(
        "routes",
        &[
            CopiedTable { name: "sold", filter: Some((r#""ROW.sold" = 1"#, "sold = 1")), ..BOATS },
            CopiedTable { name: "unsold", filter: Some((r#""ROW.sold" = 0"#, "sold = 0")), ..BOATS },
        ],
    ),
    variant("longer_key", &[CopiedTable { key: "id, day", ..BOATS }]),
    variant("key_with_default", &[CopiedTable { key: "region, id", ..BOATS }]),
    variant("other_key", &[CopiedTable { key: "code", ..BOATS }]),
    variant("longer_key_and_filter", &[CopiedTable { key: "id, day", ..IN_EUROPE }]),
    Variant {
        feed: Feed::BoatsAndBerths,
        shapes: &[Shape::Whole, Shape::Flattened],
        ..variant(
            "tables_by_name",
            &[
                CopiedTable {
                    filter: Some((r#""TABLE".matches = "^boats", "ROW.region" = "eu""#, "region = 'eu'")),
                    ..BOATS
                },
                CopiedTable { filter: Some((r#""TABLE".matches = "^berths""#, "true")), ..BERTHS },
            ],
        )
    },
    Variant {
        feed: Feed::BoatsAndBerths,
        shapes: &[Shape::Flattened, Shape::Unmarked],
        answer: KEEP,
        ..variant(
            "tables_by_fields",
            &[
                CopiedTable { filter: Some((r#""ROW.hull".exists = true"#, "true")), ..BOATS },
                CopiedTable { filter: Some((r#""ROW.quay".exists = true"#, "true")), ..BERTHS },
            ],
        )
    },
];

impl CopiedTable {
    pub(super) fn create(&self, history: &str, target: Kind) -> String {
        let columns = match (self.columns, target) {
            (Columns::Added, _) => &format!("{SMALL}, body text"),
            (Columns::Merged, Kind::Postgres) => "id integer, fields jsonb",
            (Columns::Merged, Kind::Mysql) => "id integer, fields longtext",
            (Columns::Small, _) => SMALL,
            (Columns::OfBerths, _) => "id integer, quay varchar(20)",
        };
        format!("CREATE TABLE {}_{history} ({columns}, PRIMARY KEY ({}))", self.name, self.key)
    }

    /// Returns the options that say what becomes of the fields without a column.
    pub(super) fn unknown_fields(&self, target: Kind) -> &'static str {
        match self.columns {
            Columns::Merged if target == Kind::Mysql => {
                r#"unknown_fields = "merge:fields", columns.fields.as = "json-text""#
            }
            Columns::Added => r#"unknown_fields = "add""#,
            Columns::Merged => r#"unknown_fields = "merge:fields""#,
            Columns::Small | Columns::OfBerths => r#"exclude = ["body", "remark", "grade"]"#,
        }
    }

    pub(super) fn source_query(&self, history: &str) -> String {
        let condition = self.filter.map_or("true", |(_, sql)| sql);
        format!("SELECT {} FROM {}_{history} WHERE {condition}", self.compared(), self.source)
    }

    pub(super) fn copy_query(&self, history: &str, target: Kind) -> String {
        let columns = match (self.columns, target) {
            (Columns::Merged, Kind::Postgres) => "id, fields->>'hull', md5(fields->>'body')",
            (Columns::Merged, Kind::Mysql) => "id, fields->>'$.hull', md5(fields->>'$.body')",
            _ => self.compared(),
        };
        format!("SELECT {columns} FROM {}_{history}", self.name)
    }

    fn compared(&self) -> &'static str {
        match self.columns {
            Columns::Added => "id, code, region, sold, day, priority, hull, md5(body), remark, grade",
            Columns::Merged => "id, hull, md5(body)",
            Columns::Small => "id, code, region, sold, day, priority, hull",
            Columns::OfBerths => "id, quay",
        }
    }
}
