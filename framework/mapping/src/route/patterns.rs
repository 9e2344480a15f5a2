//! Routes a record to the table that it names.
//!
//! Each open table of a [pattern](TablePattern) is an ordinary mapping, and so is each table that was found
//! missing or unusable. The *stand-in* is the pattern's own mapping. It has no table, and takes the records
//! whose tables have not been looked up. The *candidates* of a record are the configured mappings, with the
//! named table in the place of each stand-in.
//!
//! Invariant: a record reaches at most one table of each pattern, even if it deletes.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::internal::Explanation;
use oncesink_engine::internal::manual::{REMOVING_A_TENANT, ROUTING_BY_A_FIELD};
use oncesink_engine::{BadRecord, Reason, command_hints};

use crate::config::FilterInput;
use crate::config::table_pattern::{TableChoice, TablePattern};
use crate::config::template::TableName;
use crate::decode::error::RecordError;
use crate::dialect::SqlDialect;
use crate::map::mapping::Mapping;
use crate::map::table_state::TableObstacle;

/// The limit in bytes for each part of a name, on a database that has none.
const NAME_MAX: usize = 255;

/// The mappings of one pattern.
#[derive(Debug)]
pub(crate) struct PatternRoutes {
    pub(crate) pattern: Arc<TablePattern>,
    /// The index of the stand-in among the sections. The tables directly precede it, sorted by name.
    pub(crate) stand_in: usize,
    by_name: HashMap<TableName, usize>,
}

impl PatternRoutes {
    /// `sections` has `None` for each section that skips.
    pub(super) fn all<'m>(sections: impl Iterator<Item = Option<&'m Mapping>>) -> Vec<Self> {
        let (mut all, mut by_name) = (Vec::new(), HashMap::new());
        for (index, mapping) in sections.enumerate() {
            let Some(section) = mapping.map(|mapping| &mapping.section) else { continue };
            match &section.table_choice {
                TableChoice::Fixed => {}
                TableChoice::Member(_, name) => drop(by_name.insert(name.clone(), index)),
                TableChoice::Pattern(pattern) => {
                    let by_name = std::mem::take(&mut by_name);
                    all.push(Self { pattern: Arc::clone(pattern), stand_in: index, by_name });
                }
            }
        }
        all
    }

    /// Returns the indices of the sections that stand for a table.
    pub(crate) fn tables(&self) -> std::ops::Range<usize> {
        self.stand_in - self.by_name.len()..self.stand_in
    }

    pub(crate) fn section_of(&self, name: &TableName) -> Option<usize> {
        self.by_name.get(name).copied()
    }

    /// Puts the table that a record names in the place of the stand-in. `name` is a buffer.
    #[inline]
    pub(super) fn choose_table(
        &self,
        input: FilterInput<'_, '_>,
        name: &mut TableName,
        candidates: &mut [usize],
    ) {
        // An error matters only if the pattern takes the record, and the stand-in then reports it.
        let is_named = matches!(self.pattern.name(input, name), Ok(Ok(())));
        let table = is_named.then(|| self.section_of(name)).flatten();
        candidates[self.pattern.index] = table.unwrap_or(self.stand_in);
    }
}

/// Returns what a table is if no record may name it, as in `is a system table`.
pub(crate) fn forbidden_table(name: &TableName, dialect: &SqlDialect) -> Option<&'static str> {
    let is_system_schema =
        |schema: &String| dialect.names.system_schemas.contains(&schema.to_lowercase().as_str());
    let has_system_prefix = dialect.names.system_prefix.is_some_and(|prefix| {
        dialect.names.reserves_system_prefix && name.table.to_ascii_lowercase().starts_with(prefix)
    });
    if name.schema.as_ref().is_some_and(is_system_schema) || has_system_prefix {
        return Some("is a system table");
    }

    let mut parts = name.schema.iter().chain([&name.table]);
    parts.find_map(|part| {
        (dialect.names.error)(part).or((part.len() > NAME_MAX).then_some("is longer than 255 bytes"))
    })
}

impl Mapping {
    /// Returns the table that a record names for this mapping's pattern, or why it names none.
    pub(super) fn named_table(&self, input: FilterInput<'_, '_>) -> Option<Result<TableName, RecordError>> {
        let pattern = self.section.table_pattern()?;
        let mut name = TableName::default();

        let problem = match pattern.name(input, &mut name) {
            Err(error) => return Some(Err(error)),
            Ok(Err(why)) => why,
            Ok(Ok(())) => match forbidden_table(&name, self.table_factory?.dialect) {
                Some(what) => format!("the result {what}"),
                None if pattern.is_name_of_other_mapping(&name) => {
                    format!("{} belongs to another table mapping, which does not take it", name.display())
                }
                None => return Some(Ok(name)),
            },
        };
        Some(Err(names_no_table(pattern, &problem)))
    }

    /// Returns why a record cannot be written to the table that it names, which is not open.
    pub(crate) fn without_named_table(&self, input: FilterInput<'_, '_>) -> Option<Box<BadRecord>> {
        let (pattern, table) = (self.section.table_pattern()?, self.table.display());
        let missing = |message: String| RecordError::new(Reason::MissingTable, message);
        let unusable = |why: Explanation| RecordError::explained(Reason::UnusableTable, why);

        let error = match self.obstacle() {
            None if !self.is_stand_in() => missing(
                self.describe_missing_table(self.section.creates_from_schema().then_some(NEEDS_SCHEMA)),
            ),
            None => match self.named_table(input)? {
                Ok(name) => missing(format!("table {} is not one that the sink has written", name.display())),
                Err(error) => error,
            },
            Some(TableObstacle::Missing(why)) => RecordError {
                decision: why.as_ref().and_then(|why| why.decision),
                ..missing(self.describe_missing_table(why.as_ref().map(|why| why.text.as_str())))
            },
            Some(TableObstacle::Hidden) => missing(format!(
                "table {table} does not exist, or is not visible to this user. Grant the privileges on it or on its \
                 database. If it is missing, {} prints the statement that creates it",
                command_hints::command("check --ddl")
            )),
            Some(TableObstacle::Dropped) => {
                unusable(describe_dropped_table(&table, input.record.topic()).into())
            }
            Some(TableObstacle::Unsuitable(why)) => {
                unusable(why.clone().context(format_args!("table {table} cannot be written")))
            }
            Some(TableObstacle::Forbidden(what)) => names_no_table(pattern, &format!("{table} {what}")),
        };
        Some(Box::new(self.reject(input.record, error, None)))
    }

    /// `why` says why the sink has not created the table.
    fn describe_missing_table(&self, why: Option<&str>) -> String {
        let why = why.map(|why| format!(", and was not created: {why}")).unwrap_or_default();
        let check = command_hints::command("check --ddl");
        let can_copy = self.table_factory.is_some_and(|factory| factory.dialect.ddl.copy_statement.is_some());

        let automatic = match &self.section.create_like {
            None if can_copy => ". With the option create_like, the sink creates such tables from a template",
            _ => "",
        };
        format!(
            "table {} does not exist{why}. {check} shows how to create it{automatic}",
            self.table.display()
        )
    }

    /// Returns the name by which a record would reach a table through this stand-in. `table` has the form
    /// that messages use.
    pub(crate) fn member_name(&self, table: &str) -> Option<TableName> {
        let pattern = self.section.table_pattern()?;
        pattern.name_of(table, self.table.display() != pattern.text().table)
    }
}

const NEEDS_SCHEMA: &str = "create = true needs a schema, which this record lacks";

fn names_no_table(pattern: &TablePattern, problem: &str) -> RecordError {
    RecordError::unknown_record(format!(
        "it names no table for table = {:?}: {problem}. See {ROUTING_BY_A_FIELD}",
        pattern.text().display()
    ))
}

/// Explains a member that no longer exists.
pub(crate) fn describe_dropped_table(table: &str, topic: &str) -> String {
    let reset = command_hints::command(format!("reset {topic} --to stored --reason \"...\""));
    format!(
        "table {table} was in use and is gone, or is no longer visible to this user. Restore it, or the access \
         to it. To drop its later records, see {REMOVING_A_TENANT}. To treat it as a new table, which \
         lacks the earlier rows, run: {reset}"
    )
}
