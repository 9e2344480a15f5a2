//! Builds the description of a table from its declaration, without reading the catalog of a server.

use oncesink_sql::internal::dialect::POSTGRES;
use oncesink_sql::internal::offline::{
    DeclarableTable, DeclaredTable, DeclaredType, OfflineConnector, TableFactory,
};
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::plan::TableName;

use super::Table;
use crate::types::{
    BUILT_IN, ColumnType, MoneyFormat, NumericBounds, ScalarType, ServerParsedType, TextSyntax,
};
use crate::value;

/// The Postgres type rules for commands that map records without a database.
pub const DRY: &dyn OfflineConnector = &TABLE_FACTORY;

pub(crate) const TABLE_FACTORY: TableFactory = TableFactory::new::<Table>(&POSTGRES);

const DEFAULT_SCHEMA: &str = "public";

impl DeclarableTable for Table {
    fn declared(declared: &DeclaredTable) -> Self {
        table(declared)
    }

    fn extended(&self, more: Self) -> Self {
        let mut table = self.clone();
        for mut types in more.parameter_types {
            types.first_column += table.columns.len();
            table.parameter_types.push(types);
        }

        table.columns.extend(more.columns);
        table.types.extend(more.types);
        table
    }

    fn copied(&self, name: &TableName) -> Option<Self> {
        let schema = name.schema.clone().unwrap_or_else(|| DEFAULT_SCHEMA.to_owned());
        let mut table = Self { schema, name: name.table.clone(), ..self.clone() };

        // The role that creates a table owns it.
        table.columns.iter_mut().for_each(|column| (column.insertable, column.updatable) = (true, true));
        table.objects.retain(|object| {
            !matches!(object, TableObject::WastedSequence { .. } | TableObject::UnusableSequence { .. })
        });
        Some(table)
    }
}

fn table(declared: &DeclaredTable) -> Table {
    let mut table = Table {
        schema: declared.schema.clone().unwrap_or_else(|| DEFAULT_SCHEMA.to_owned()),
        name: declared.name.clone(),
        primary: declared.primary.clone(),
        unique: declared.keys().map(|(_, columns)| columns).collect(),
        ..Table::default()
    };
    table.behaviour.columns_with_default = declared.columns_with_default();
    for column in &declared.columns {
        let column_type = column_type(&column.of);
        table.columns.push(declared.column(column, value::takes(&column_type)));
        table.types.push(Some(column_type));
    }
    table
}

/// Returns the type of a declared column. Nothing is sent to a server, so the OIDs and SQL names are dummies.
fn column_type(of: &DeclaredType) -> ColumnType {
    let Some(kind) = kind(of) else {
        let syntax = TextSyntax::named(of.name.rsplit('.').next().unwrap_or_default(), MoneyFormat::DEFAULT);
        return ColumnType::parsed(
            ServerParsedType { syntax, delimiter: of.is_array.then_some(',') },
            "",
            String::new(),
        );
    };
    ColumnType {
        kind,
        element: of.is_array.then_some(1),
        oid: 1,
        array_oid: 1,
        sql: String::new(),
        cast: None,
    }
}

fn kind(of: &DeclaredType) -> Option<ScalarType> {
    let size = of.number(0);
    let length = size.map(i32::unsigned_abs);
    let name = match of.name.trim_end_matches(" without time zone") {
        "citext" => return Some(ScalarType::Citext),
        "enum" => return Some(ScalarType::Label),
        "varchar" | "character varying" => return Some(ScalarType::Varchar(length)),
        "char" | "character" => return Some(ScalarType::Char(length.or(Some(1)))),
        "bpchar" => return Some(ScalarType::Char(length)),
        "bit" => return Some(ScalarType::Bit(length.or(Some(1)))),
        "numeric" | "decimal" => {
            let scale = of.number(1).unwrap_or(0).into();
            return Some(ScalarType::Numeric(
                size.map(|precision| NumericBounds { precision: precision.into(), scale }),
            ));
        }

        "int2" | "smallserial" | "serial2" => "smallint",
        "int" | "int4" | "serial" | "serial4" => "integer",
        "int8" | "bigserial" | "serial8" => "bigint",
        "float4" => "real",
        "float" if size.is_some_and(|bits| bits <= 24) => "real",
        "float" | "float8" => "double precision",
        "bool" => "boolean",
        "bit varying" => "varbit",
        "timestamp with time zone" => "timestamptz",
        "time with time zone" => "timetz",
        name => name,
    };

    ScalarType::from_oid(BUILT_IN.iter().find(|(known, _)| *known == name)?.1, size.unwrap_or(-1))
}
