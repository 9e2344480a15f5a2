//! Mappings without a database: tables as SQL declares them, what records would do to them, and the table that records ask for.
//!
//! Invariant: values are judged by the connector's own encoder, so that there is no second opinion on what a column takes.

mod ddl;
mod declared;
mod effects;
mod propose;

use std::sync::Arc;

use oncesink_engine::{Account, Record, SinkError, names};

pub use self::ddl::tables;
pub use self::declared::{Declared, DeclaredColumn, DeclaredType};
pub use self::effects::Effect;
pub use self::propose::{Proposal, Wish, toml_string};
use super::capability::Target;
use super::keys::Way;
use super::{Keys, Mapping, Mappings, Section, Table, TableKeys, Taker, expand};
use crate::statement::Statement;

/// A connector without its database. Errors are for people.
pub trait Dry {
    /// Which database that is.
    fn target(&self) -> Target;

    /// What records of one topic would do to these tables.
    fn trial(
        &self,
        keys: &Keys,
        tables: &[Declared],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<Trial, String>;

    /// The table and the keys that records of one topic ask for.
    fn propose(&self, wish: &Wish<'_>, records: &[Record<'_>]) -> Result<Proposal, String>;
}

/// What some records come to.
#[derive(Debug)]
pub struct Trial {
    /// By record: what it does, or why it is bad.
    pub effects: Vec<Result<Vec<Effect>, SinkError>>,
    /// What the records have of the places that the file names.
    pub account: Account,
    /// What of this mapping only the database can judge.
    pub unknown: Vec<String>,
}

/// All that a connector needs to be [`Dry`].
#[derive(Debug)]
pub struct Declarer<T> {
    /// Its database.
    pub target: Target,
    /// The table as its catalog would tell it.
    pub table: fn(&Declared) -> T,
}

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
        let mut takers = Vec::new();
        for (name, section) in keys.sections(topic) {
            takers.push(self.taker(section, tables, topic).map_err(|error| format!("{name}: {error}"))?);
        }
        let unknown = takers.iter().filter_map(Taker::mapping).flat_map(effects::unknown).collect();
        let mut mappings = Mappings::default();
        mappings.add_sections(topic, takers);
        Ok(Trial {
            effects: records.iter().map(|record| mappings.effects(record)).collect(),
            account: mappings.account(topic, records).unwrap_or_default(),
            unknown,
        })
    }

    fn propose(&self, wish: &Wish<'_>, records: &[Record<'_>]) -> Result<Proposal, String> {
        propose::propose(self, wish, records)
    }
}

impl<T: Table> Declarer<T> {
    fn taker(&self, section: Section, tables: &[Declared], topic: &str) -> Result<Taker<T>, String> {
        if section.way == Way::Skip {
            return Ok(Taker::Skip(section.when));
        }
        let declared = match &section.sql {
            Some(sql) => {
                let statement = Statement::of(&sql.value, &section, self.target)
                    .map_err(|error| sql.mistake(&format!("sql: {error}")))?;
                &Declared::of_statement(&statement, &section, self.target)
            }
            None => table_of(&section, tables, topic)?,
        };
        Ok(Taker::Write(Box::new(Mapping::of(section, Arc::new((self.table)(declared)))?)))
    }
}

fn table_of<'t>(section: &Section, tables: &'t [Declared], topic: &str) -> Result<&'t Declared, String> {
    let name = expand(section.config.table.as_deref().unwrap_or("${topic}"), topic)?;
    match tables.iter().filter(|table| table.is(&name)).collect::<Vec<_>>()[..] {
        [table] => table.unread.clone().map_or(Ok(table), Err),
        [] => Err(format!(
            "no CREATE TABLE declares {:?} (there is {})",
            name.display(),
            if tables.is_empty() {
                "none".to_owned()
            } else {
                names::list(tables.iter().map(|table| table.name.as_str()))
            }
        )),
        _ => Err(format!(
            "{:?} is declared more than once; name its schema, or keep one declaration",
            name.display()
        )),
    }
}
