//! Runs table mappings without a database. It reads tables from SQL, shows what records would do to them, and
//! proposes a table for a sample of records.
//!
//! Invariant: values are checked by the connector's own encoder, so the result agrees with that of a real
//! run.

mod ddl;
mod declared;
mod decoded;
mod effects;
mod propose;

use std::sync::Arc;

use oncesink_engine::{Account, Batch, Record, SinkError, names};

pub use self::ddl::tables;
pub use self::declared::{Declared, DeclaredColumn, DeclaredType};
pub use self::decoded::Decoded;
pub use self::effects::Effect;
pub use self::propose::{Proposal, Wish, toml_string};
pub use super::make::limits::FEWER_COLUMNS;
use crate::compat::capability::Target;
use crate::config::Way;
use crate::plan::{Keys, Mappings, Planned, Section, Table, TableKeys, TableName};
use crate::route::topic::TableRoute;
use crate::statement::Statement;

/// The operations of a connector that need no database. The errors are messages for the user.
pub trait Dry {
    /// Returns the database that the connector writes to.
    fn target(&self) -> Target;

    /// Returns what the records of one topic would do to these tables.
    fn trial(
        &self,
        keys: &Keys,
        tables: &[Declared],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Trial, String>;

    /// Encodes a batch of one topic for these tables, exactly as a sink would before its transaction.
    fn encode(
        &self,
        _keys: &Keys,
        _tables: &[Declared],
        _topic: &str,
        _batch: &Batch,
    ) -> Result<Result<Planned, SinkError>, String> {
        Err("this connector cannot encode records without a database".to_owned())
    }

    /// Proposes a table and a table mapping for the records of one topic.
    fn propose(&self, wish: &Wish<'_>, records: &[Record<'_>]) -> Result<Proposal, String>;

    /// Returns the name and the `CREATE TABLE` statement of each table for which these records have rows. The
    /// column types come from the records' schema, as with `create = true`, or otherwise from their values.
    fn ddl(&self, keys: &Keys, topic: &str, records: &[Record<'_>]) -> Result<Vec<(String, String)>, String>;
}

/// The result of running a sample of records through their table mappings without a database.
#[derive(Debug)]
pub struct Trial {
    /// For each record, the changes that it makes or the reason why it is bad.
    pub effects: Vec<Result<Vec<Effect>, SinkError>>,
    /// The report on which of the configured field paths the records have.
    pub account: Account,
    /// The aspects of the mappings that cannot be checked without the database.
    pub unknown: Vec<String>,
}

/// The functions with which a connector builds its tables from SQL declarations. They suffice to implement
/// [`Dry`].
#[derive(Debug)]
pub struct Declarer<T> {
    /// The connector's database.
    pub target: Target,
    /// Builds a table as the connector would read it from the catalog.
    pub table: fn(&Declared) -> T,
    /// Returns the first table with the columns of the second one appended.
    pub extended: fn(&T, T) -> T,
}

impl<T> Clone for Declarer<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Declarer<T> {}

impl<T: Table> Dry for Declarer<T> {
    fn target(&self) -> Target {
        self.target
    }

    fn trial(
        &self,
        keys: &Keys,
        tables: &[Declared],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Trial, String> {
        let mut mappings = self.compile(keys, tables, topic)?;
        let unknown = mappings.all_of(topic).into_iter().flatten().flat_map(effects::unknown).collect();
        if let Some(foreseen) = mappings.foresee(records).map_err(|failure| failure.message)? {
            mappings = foreseen.sink;
        }
        Ok(Trial {
            effects: records.iter().map(|record| mappings.effects(record)).collect(),
            account: mappings.account(topic, records).unwrap_or_default(),
            unknown,
        })
    }

    fn encode(
        &self,
        keys: &Keys,
        tables: &[Declared],
        topic: &str,
        batch: &Batch,
    ) -> Result<Result<Planned, SinkError>, String> {
        let mappings = self.compile(keys, tables, topic)?;
        let records: Vec<Record<'_>> = batch.records().collect();
        let foreseen = mappings.foresee(&records).map_err(|failure| failure.message)?;
        Ok(foreseen.map_or(mappings, |foreseen| foreseen.sink).encode(batch))
    }

    fn propose(&self, wish: &Wish<'_>, records: &[Record<'_>]) -> Result<Proposal, String> {
        propose::propose(self, wish, records)
    }

    fn ddl(&self, keys: &Keys, topic: &str, records: &[Record<'_>]) -> Result<Vec<(String, String)>, String> {
        self.sampled(keys, topic, records)
    }
}

impl<T: Table> Declarer<T> {
    /// Builds a table with one column of the given type, to test which values the type accepts.
    pub(crate) fn of_one_column(&self, of: &str) -> T {
        (self.table)(&Declared {
            columns: vec![DeclaredColumn::new("", of, self.target)],
            ..Declared::default()
        })
    }

    /// Compiles the table mappings of a topic against declared tables.
    fn compile(&self, keys: &Keys, tables: &[Declared], topic: &str) -> Result<Mappings<T>, String> {
        let mut takers = Vec::new();
        for (name, section) in keys.sections(topic) {
            takers.push(self.taker(section, tables, topic).map_err(|error| format!("{name}: {error}"))?);
        }
        let mut mappings = Mappings::default();
        mappings.add_sections(topic, takers);
        Ok(mappings)
    }

    fn taker(&self, section: Section, tables: &[Declared], topic: &str) -> Result<TableRoute<T>, String> {
        if section.way == Way::Skip {
            return Ok(TableRoute::Skip(section.when));
        }
        let declared = match &section.sql {
            Some(sql) => {
                let statement = Statement::of(&sql.value, &section, self.target)
                    .map_err(|error| sql.mistake(&format!("sql: {error}")))?;
                &Declared::of_statement(&statement, &section, self.target)
            }
            None => match section.table(topic)? {
                name if section.creates && !tables.iter().any(|table| table.is(&name)) => {
                    return self.before(section, name);
                }
                name => table_of(&name, tables)?,
            },
        };
        self.onto(section, Arc::new((self.table)(declared)))
    }
}

fn table_of<'t>(name: &TableName, tables: &'t [Declared]) -> Result<&'t Declared, String> {
    match tables.iter().filter(|table| table.is(name)).collect::<Vec<_>>()[..] {
        [table] => table.unread.clone().map_or(Ok(table), Err),
        [] => Err(format!(
            "no CREATE TABLE declares {:?} (declared: {})",
            name.display(),
            if tables.is_empty() {
                "none".to_owned()
            } else {
                names::list(tables.iter().map(|table| table.name.as_str()))
            }
        )),
        _ => Err(format!(
            "{:?} is declared more than once; qualify it with its schema, or keep one declaration",
            name.display()
        )),
    }
}
