//! Resolves the types of a table's columns. It follows domains to their base types and arrays to their
//! elements, and builds their SQL names.
//!
//! Invariant: a type without a fixed OID, such as an enum, a domain or an extension type, is identified by
//! its catalog entry and never by its name alone. Enum labels are not read, because the server checks them
//! and more may be added later.

use std::collections::HashMap;

use sqlx::Row;
use sqlx::postgres::PgRow;
use sqlx::postgres::types::Oid;

use crate::quote;
use crate::store::Tx;
use crate::types::{ColumnType, FIRST_USER_OID, MoneyFormat, ScalarType, ServerParsedType, TextSyntax};

/// Lists the given types together with their base types and element types. Other types that have elements,
/// such as `point` and `oidvector`, do not count as arrays. `citext` is recognized only if it belongs to its
/// extension, and its binary format is plain text.
const TYPES: &str = "
    WITH RECURSIVE needed (oid) AS (
        SELECT UNNEST($1::oid[])
        UNION
        SELECT UNNEST((SELECT ARRAY[t.typbasetype, t.typelem] FROM pg_catalog.pg_type t WHERE t.oid = n.oid)) FROM needed n)
    SELECT t.oid AS oid, n.nspname::text AS schema, t.typname::text AS name, t.typtype::text AS class, t.typarray AS array,
           t.typbasetype AS base, t.typtypmod AS base_modifier,
           CASE WHEN t.typinput = 'pg_catalog.array_in'::regproc THEN t.typelem END AS element,
           t.typdelim::text AS delimiter,
           CASE WHEN t.oid = 'pg_catalog.money'::regtype THEN 1::pg_catalog.money::text END AS one,
           t.typtype = 'b' AND n.nspname <> 'pg_catalog' AND EXISTS (
               SELECT FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_extension e ON e.oid = d.refobjid
                WHERE d.classid = 'pg_catalog.pg_type'::regclass AND d.objid = t.oid AND d.deptype = 'e'
                  AND d.refclassid = 'pg_catalog.pg_extension'::regclass
                  AND e.extname IN ('citext', 'hstore', 'ltree', 'postgis', 'vector')) AS is_known_extension
      FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
     WHERE t.oid = ANY (ARRAY(SELECT oid FROM needed))";

/// A row of [`TYPES`].
#[derive(Debug)]
struct TypeEntry {
    schema: String,
    name: String,
    class: String,
    array: u32,
    base: u32,
    base_modifier: i32,
    element: Option<u32>,
    delimiter: Option<char>,
    currency: MoneyFormat,
    /// Whether the type belongs to an extension whose types are recognized by their names.
    is_known_extension: bool,
}

impl TypeEntry {
    /// Returns the SQL name of the type. A user-defined type can be replaced by another with the same name.
    /// Its OID is therefore added in a comment, so that a statement prepared for the old type is not reused.
    fn sql(&self, oid: u32) -> String {
        let name = format!("{}.{}", quote::identifier(&self.schema), quote::identifier(&self.name));
        if oid < FIRST_USER_OID { name } else { format!("{name} /*{oid}*/") }
    }

    fn syntax(&self) -> TextSyntax {
        if self.is_known_extension || self.schema == "pg_catalog" {
            TextSyntax::named(&self.name, self.currency)
        } else {
            TextSyntax::Other
        }
    }
}

/// The catalog entries of the types that a table's columns use, by OID.
#[derive(Debug)]
pub(crate) struct TypeCatalog(HashMap<u32, TypeEntry>);

impl TypeCatalog {
    /// Reads these types from the catalog, with their base types and element types.
    pub(crate) async fn read(tx: &mut Tx, oids: &[Oid]) -> Result<Self, sqlx::Error> {
        let rows = sqlx::query(TYPES).persistent(!tx.is_pooled()).bind(oids).fetch_all(tx.sql()).await?;
        rows.iter().map(entry).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the type in which the values of a column of this type are sent.
    pub(crate) fn resolve(&self, oid: u32, modifier: i32) -> Option<ColumnType> {
        let (oid, modifier) = self.base_type(oid, modifier);
        let entry = self.0.get(&oid)?;
        let (scalar, modifier) = self.base_type(entry.element.unwrap_or(oid), modifier);
        let sql = entry.sql(oid);
        let Some(kind) = self.scalar(scalar, modifier) else {
            let delimiter = entry.element.and(entry.delimiter);
            let parsed = ServerParsedType { syntax: self.0.get(&scalar)?.syntax(), delimiter };
            return Some(ColumnType::parsed(parsed, &entry.schema, sql));
        };
        Some(ColumnType { kind, element: entry.element, oid, array_oid: entry.array, sql, cast: None })
    }

    /// Follows a chain of domains to the base type and its modifier. Only the last domain can have a
    /// modifier.
    fn base_type(&self, mut oid: u32, mut modifier: i32) -> (u32, i32) {
        while let Some(domain) = self.0.get(&oid).filter(|entry| entry.class == "d") {
            (oid, modifier) = (domain.base, domain.base_modifier);
        }
        (oid, modifier)
    }

    fn scalar(&self, oid: u32, modifier: i32) -> Option<ScalarType> {
        match self.0.get(&oid)? {
            entry if entry.class == "e" => Some(ScalarType::Label),
            entry if entry.is_known_extension && entry.name == "citext" => Some(ScalarType::Citext),
            _ => ScalarType::from_oid(oid, modifier),
        }
    }
}

fn entry(row: &PgRow) -> Result<(u32, TypeEntry), sqlx::Error> {
    let oid = |column: &str| row.try_get::<Oid, _>(column).map(|oid| oid.0);
    let entry = TypeEntry {
        schema: row.try_get("schema")?,
        name: row.try_get("name")?,
        class: row.try_get("class")?,
        array: oid("array")?,
        base: oid("base")?,
        base_modifier: row.try_get("base_modifier")?,
        element: row.try_get::<Option<Oid>, _>("element")?.map(|oid| oid.0),
        delimiter: row.try_get::<&str, _>("delimiter")?.chars().next(),
        currency: row.try_get::<Option<&str>, _>("one")?.map_or(MoneyFormat::DEFAULT, MoneyFormat::from_one),
        is_known_extension: row.try_get("is_known_extension")?,
    };
    Ok((oid("oid")?, entry))
}
