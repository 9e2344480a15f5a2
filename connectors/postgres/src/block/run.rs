//! Sends a block, and turns the problems that it reports into findings about records.

use oncesink_engine::{Class, DataError, Failure, Reason, SinkError};
use oncesink_sql::plan::Table as _;
use sqlx::postgres::PgDatabaseError;
use sqlx::{Executor, Row};

use super::text::BlockText;
use super::{Block, StepStatement};
use crate::catalog::Table;
use crate::findings::Findings;
use crate::statement::Action;
use crate::store::{CaughtError, Tx};
use crate::write::{concerned, failed, probe_failed, query};

/// The subscript of a step, and its error unless its row is missing. An error comes with the column whose
/// value the server was parsing.
type Problem = (usize, Option<(Option<usize>, CaughtError)>);

impl Block {
    /// Returns whether the protocol allows the parameters of the block. Only a single record with tens of
    /// thousands of arrays can have too many.
    pub(crate) fn can_be_sent(&self) -> bool {
        self.cursors.iter().all(|cursor| u16::try_from(cursor.parameters.len()).is_ok())
    }

    /// Runs the steps.
    pub(crate) async fn run(&self, tx: &mut Tx, findings: &mut Findings) -> Result<(), SinkError> {
        let text = BlockText::new(self);
        let failed = |error| self.failed(&text, error);
        for cursor in &self.cursors {
            query(cursor, tx.is_pooled()).execute(tx.sql()).await.map_err(failed)?;
        }
        for row in tx.sql().fetch_all(text.sql().as_str()).await.map_err(failed)? {
            // The parser's message could quote the server's, and with it a value.
            let problem = serde_json::from_str(row.try_get(0)?)
                .map_err(|_| Failure::fatal("the server's report on a rejected record is malformed"))?;
            self.note(problem, findings)?;
        }
        Ok(())
    }

    fn note(&self, (at, error): Problem, findings: &mut Findings) -> Result<(), Failure> {
        let first = self.sources.partition_point(|source| source.at < at);
        for source in self.sources[first..].iter().take_while(|source| source.at == at) {
            let StepStatement { table, action, .. } = &self.statements[source.statement];
            match &error {
                None => findings.add_missing(table, source.record),
                Some((Some(column), error)) if may_come_from_parsing(&error.state) => {
                    findings.unparsable.push((source.record, unparsable(table, *column, &error.state)));
                }
                Some((_, error)) => {
                    let objects = concerned(
                        error.table.as_deref(),
                        error.column.as_deref(),
                        error.constraint.as_deref(),
                    );
                    let doing = format!("{} {}{objects}", action.keywords(), table.display());
                    let failure = error.classify().context(&doing);
                    // The source of a failure marks it as unexplained, and then the framework must examine it.
                    if failure.class != Class::BadRecord || failure.source.is_some() {
                        return Err(failure);
                    }
                    findings.rejected.push((source.record, failure));
                }
            }
        }
        Ok(())
    }

    /// Converts an error that ended the block, and names the table of the step that failed.
    fn failed(&self, text: &BlockText, error: sqlx::Error) -> SinkError {
        let answer = error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>());
        let number = answer.and_then(|answer| text.failed_statement(answer.r#where()?));
        let is_one_table = self.statements.windows(2).all(|pair| pair[0].table.oid == pair[1].table.oid);
        match (number.map(|number| &self.statements[number]), self.statements.last()) {
            (Some(statement), _) if statement.action == Action::Probe => {
                probe_failed(&statement.table, error)
            }
            (Some(statement), _) => failed(statement.action.keywords(), &statement.table, error),
            (None, Some(last)) if is_one_table => failed(last.action.keywords(), &last.table, error),
            _ => Failure::from(error).context("writing to several tables").into(),
        }
    }
}

/// Returns whether the input function of a type may report this state. PostGIS reports a malformed geometry as
/// an internal error, and ltree reports a malformed path as a syntax error.
pub(crate) fn may_come_from_parsing(state: &str) -> bool {
    state == "XX000"
        || (state != "42501" && ["22", "3F", "42", "54"].iter().any(|class| state.starts_with(class)))
}

/// Describes a value that the server cannot parse. The server's message quotes the value, so it is dropped.
fn unparsable(table: &Table, column: usize, state: &str) -> Failure {
    let (column, name) = (&table.columns[column], table.display());
    let place = match table.statement {
        Some(_) => format!("parameter :{} of the statement in {name}", column.name),
        None => format!("column {name}.{}", column.name),
    };
    let message = format!(
        "the server cannot read the value for {place} as {} (its message may quote the value, so it is only \
         in the server's log)",
        column.type_name
    );
    let mut failure = Failure::new(Class::BadRecord, message);
    failure.sql_state = Some(state.to_owned());
    failure.session_alive = true;
    let data = DataError { reason: Reason::ServerData, table: Some(name), column: Some(column.name.clone()) };
    failure.data = Some(Box::new(data));
    failure
}
