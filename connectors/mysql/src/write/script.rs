//! Turns steps into an ordered list of statements, each with what its reply must show.
//!
//! Invariant: no statement exceeds the server's limits.
//!
//! The statements for all tables are sent together, up to 1,000 statements or 1 MB in one round trip. Values
//! appear in them only as numbers and hexadecimal literals. Inserts of 1,000 rows with the same columns, and
//! statements with large values, use bound parameters instead.

use std::ops::Range;

use oncesink_engine::{Class, DataError, Failure, Reason};
use oncesink_sql::internal::sink::{MissingRow, Operation, StepRow};
use oncesink_sql::plan::Table as _;
use oncesink_sql::statement::Statement;

use super::by_key;
use super::forecast::{Expected, Forecast};
use super::preflight::IndexedOperations;
use super::replies::{self, Check};
use super::sql_builder::SqlBuilder;
use crate::custom_sql;
use crate::sink::{Step, TableChanges};
use crate::store::script::Command;
use crate::store::{ServerInfo, Tx, ignored};

/// The maximum number of rows in one INSERT.
pub(super) const INSERT_ROWS: usize = 1000;
/// The numbers of alike rows for which an INSERT stays prepared. Parsing them takes longer than a round trip.
const PREPARED_ROWS: [usize; 4] = [INSERT_ROWS, INSERT_ROWS / 2, INSERT_ROWS / 4, INSERT_ROWS / 8];
/// The maximum number of rows whose parameters for a custom statement are in session variables at once.
const CUSTOM_ROWS: usize = 500;
/// The size of values from which binding them is cheaper than sending them as hexadecimal digits.
const BOUND_BYTES_MIN: usize = 512 << 10;
/// The maximum size of the values in a statement for several rows.
const STATEMENT_BYTES: usize = 16 << 20;

pub(super) struct Script<'p> {
    commands: Vec<Command<'p>>,
    /// For each command, its step and what its reply must show.
    checks: Vec<(&'p Step<'p>, Check<'p>)>,
    /// The server's `max_allowed_packet`.
    limit: usize,
    pub(super) is_mariadb: bool,
    indexed: IndexedOperations,
    pub(super) forecast: Forecast,
    /// The number of proposed rows that must meet an existing one. The server counts them in a variable.
    pub(super) expected_conflicts: usize,
    /// The custom statements that the script has prepared. Their names contain their positions.
    prepared: Vec<String>,
}

impl<'p> Script<'p> {
    pub(super) fn new(server: &ServerInfo, indexed: IndexedOperations) -> Self {
        let limit = server.max_allowed_packet;
        Self {
            commands: Vec::new(),
            checks: Vec::new(),
            limit,
            is_mariadb: server.is_mariadb,
            indexed,
            forecast: Forecast::default(),
            expected_conflicts: 0,
            prepared: Vec::new(),
        }
    }

    /// Adds the statements for all steps of a batch.
    pub(super) fn add_batch(&mut self, steps: &'p [Step<'p>], forecast: Forecast) -> Result<(), Failure> {
        let Some(first) = steps.first() else { return Ok(()) };
        if !forecast.is_empty() {
            self.add(first, Command::new("SAVEPOINT oncesink_forecast"), Check::Nothing);
            self.add(first, Command::new("SET @oncesink_conflicts = 0"), Check::Nothing);
        }

        self.forecast = forecast;
        steps.iter().try_for_each(|step| self.add_step(step))?;

        if self.expected_conflicts > 0 {
            let query = format!("SELECT 1 FROM DUAL WHERE @oncesink_conflicts = {}", self.expected_conflicts);
            self.add(first, Command::query(query), Check::ForecastRows(1));
        }
        Ok(())
    }

    /// Runs the script of [`Self::add_batch`]. If its forecast was wrong, the steps run again without one.
    pub(super) async fn run_batch(
        self,
        tx: &mut Tx,
        steps: &'p [Step<'p>],
        missing: &mut Vec<MissingRow>,
    ) -> Result<(), Failure> {
        if self.checks.iter().any(|(_, check)| matches!(check, Check::NothingHidden)) {
            tx.sql().keep_warnings().await?;
        }

        let replies = tx.run(&self.commands).await;
        if !replies::refute_forecast(&self.checks, &replies) {
            return replies::check(tx, &self.checks, replies, missing);
        }
        // An error ends the attempt anyway, but a row may be missing only because of the forecast.
        if replies.error.is_some() {
            return replies::check(tx, &self.checks, replies, &mut Vec::new());
        }

        tracing::debug!("rows have changed since they were locked, so the batch is written again");
        let mut again = Self::new(tx.server(), self.indexed);
        again.add(&steps[0], Command::new("ROLLBACK TO SAVEPOINT oncesink_forecast"), Check::Nothing);
        again.add_batch(steps, Forecast::default())?;
        again.run(tx, missing).await
    }

    /// Adds the statements for a step. It fails if a row does not fit into a packet.
    pub(super) fn add_step(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        let Step { work, operation, rows, .. } = step;
        let most = self.keys_max(work, *operation);
        match (operation, &work.table.statement) {
            (_, Some(statement)) => self.custom(step, statement, rows),
            (Operation::Lock, _) => self.write(step, rows, most, &SqlBuilder::count),
            // Use DELETE, because TRUNCATE commits implicitly.
            (Operation::Truncate, _) => {
                self.write(step, rows, 1, &|sql, _| write!(sql, "DELETE FROM {}", work.table.sql()))
            }
            (Operation::Find, _) => self.find(step, rows),
            (Operation::Delete, _) => self.write(step, rows, most, &in_order(step, SqlBuilder::delete)),
            (Operation::Update, _) => self.update(step, most.min(rows.len())),
            (Operation::UpdateOrInsert, _) => self.update_or_insert(step),
            (Operation::Insert | Operation::Custom, _) => self.insert(step),
        }
    }

    /// Adds the statements that follow if the server rejects a step of a search.
    pub(super) fn add_fallback(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        if step.needs_trial() {
            self.add(step, Command::new("SAVEPOINT oncesink_trial"), Check::Nothing);
            self.write(step, &step.rows, 1, &SqlBuilder::trial)?;
            self.add(step, Command::new("ROLLBACK TO SAVEPOINT oncesink_trial"), Check::Nothing);
        }
        self.update_or_insert(step)
    }

    /// Returns the number of statements.
    pub(super) fn len(&self) -> usize {
        self.commands.len()
    }

    /// Runs the script until a statement fails, and collects the rows that are missing.
    pub(super) async fn run(self, tx: &mut Tx, missing: &mut Vec<MissingRow>) -> Result<(), Failure> {
        self.run_part(tx, 0..self.len(), missing).await.1
    }

    /// Runs some of the statements. Also returns the position of the first one that has not succeeded.
    pub(super) async fn run_part(
        &self,
        tx: &mut Tx,
        part: Range<usize>,
        missing: &mut Vec<MissingRow>,
    ) -> (usize, Result<(), Failure>) {
        let replies = tx.run(&self.commands[part.clone()]).await;
        (part.start + replies.succeeded.len(), replies::check(tx, &self.checks[part], replies, missing))
    }

    fn find(&mut self, step: &'p Step<'p>, rows: &[StepRow<'p>]) -> Result<(), Failure> {
        let needed: Vec<StepRow<'p>> = rows.iter().copied().filter(|row| !row.sources.is_empty()).collect();
        let most = self.keys_max(step.work, Operation::Find);
        for (rows, command) in self.build(step, &needed, most, &SqlBuilder::find)? {
            self.add(step, command, Check::Found(rows.iter().map(|row| row.sources).collect()));
        }
        Ok(())
    }

    fn update(&mut self, step: &'p Step<'p>, most: usize) -> Result<(), Failure> {
        let Step { work, rows, .. } = step;
        let (changing, unchanged): (Vec<StepRow<'p>>, Vec<StepRow<'p>>) =
            rows.iter().partition(|row| row.has_changes(work));
        // The number of matched rows does not say which of several is missing, or whether a row is newer.
        let is_count_enough = most == 1 && work.changes.merge().version.is_none();
        self.find(step, if is_count_enough { &unchanged } else { rows })?;
        for run in work.compatible_runs(&changing, |column| work.table.omissions.can_keep(column)) {
            for (rows, command) in self.build(step, run, most, &in_order(step, SqlBuilder::update))? {
                let check = if is_count_enough { Check::Matched(rows[0].sources) } else { Check::Nothing };
                self.add(step, command, check);
            }
        }
        Ok(())
    }

    /// Puts the values into session variables, and executes a custom statement with them for each row.
    fn custom(
        &mut self,
        step: &'p Step<'p>,
        statement: &Statement,
        rows: &[StepRow<'p>],
    ) -> Result<(), Failure> {
        let text = custom_sql::text(statement);
        let may_hide = ignored::may_hide(&text);
        let name = self.prepare(step, text);
        let set_variables = |sql: &mut SqlBuilder<'p>, rows: &[StepRow<'p>]| {
            // The statement may have no parameters.
            sql.push("SET @oncesink = NULL");
            for (nth, row) in rows.iter().enumerate() {
                for column in 0..statement.parameters.len() {
                    write!(sql, ", @oncesink_{nth}_{column} =");
                    sql.parameter(*row, column);
                }
            }
        };
        for (rows, command) in self.build(step, rows, CUSTOM_ROWS, &set_variables)? {
            self.add(step, command, Check::Nothing);
            for (nth, row) in rows.iter().enumerate() {
                let variables =
                    Vec::from_iter(statement.occurrences().map(|column| format!("@oncesink_{nth}_{column}")));
                let using = if variables.is_empty() { "" } else { " USING " };
                let text = format!("EXECUTE {name}{using}{}", variables.join(","));
                let command =
                    if statement.verb == "CALL" { Command::call(&text) } else { Command::new(text) };
                let check = if statement.needs_row { Check::Matched(row.sources) } else { Check::Nothing };
                self.add(step, command, check);
                if may_hide {
                    self.add(step, Command::query(ignored::COUNT_WARNINGS), Check::Nothing);
                    self.add(step, Command::query(ignored::WARNINGS), Check::NothingHidden);
                }
            }
        }
        Ok(())
    }

    /// Prepares a custom statement unless the script has done so, and returns its name.
    fn prepare(&mut self, step: &'p Step<'p>, text: String) -> String {
        let known = self.prepared.iter().position(|known| *known == text);
        let name = format!("oncesink_{}", known.unwrap_or(self.prepared.len()));
        if known.is_none() {
            let set = format!("SET @oncesink = _utf8mb4 X'{}'", hex::encode(&text));
            self.add(step, Command::new(set), Check::Nothing);
            self.add(step, Command::new(format!("PREPARE {name} FROM @oncesink")), Check::Nothing);
            self.prepared.push(text);
        }
        name
    }

    pub(super) fn keys_max(&self, work: &TableChanges, operation: Operation) -> usize {
        if self.indexed.contains(&(work.target, operation)) { by_key::keys_max(work, operation) } else { 1 }
    }

    /// Adds statements that may match any number of rows.
    pub(super) fn write(
        &mut self,
        step: &'p Step<'p>,
        rows: &[StepRow<'p>],
        most: usize,
        append: &impl Fn(&mut SqlBuilder<'p>, &[StepRow<'p>]),
    ) -> Result<(), Failure> {
        for (_, command) in self.build(step, rows, most, append)? {
            self.add(step, command, Check::Nothing);
        }
        Ok(())
    }

    /// Builds statements for up to `most` rows each, and halves those that exceed a limit.
    pub(super) fn build<'r>(
        &self,
        step: &'p Step<'p>,
        rows: &'r [StepRow<'p>],
        most: usize,
        append: &impl Fn(&mut SqlBuilder<'p>, &[StepRow<'p>]),
    ) -> Result<Vec<(&'r [StepRow<'p>], Command<'p>)>, Failure> {
        let mut built = Vec::new();
        for rows in rows.chunks(most) {
            let bytes: usize = rows.iter().map(|row| row.group.row(row.index).len()).sum();
            // The text of a statement for existing rows contains their IDs.
            let is_reusable = step.operation == Operation::Insert
                && PREPARED_ROWS.contains(&rows.len())
                && rows.len() == most
                && rows
                    .iter()
                    .all(|row| matches!(self.forecast.of(row), Expected::NoRow | Expected::Unknown))
                && !step.work.changes.merge().has_expressions()
                && rows.iter().all(|row| row.has_same_columns(&rows[0]));
            let attempt = |binds| {
                let mut sql = SqlBuilder::new(step.work, binds);
                append(&mut sql, rows);
                sql.command.is_reusable = is_reusable;
                Some(sql.command).filter(|command| command.fits(self.limit))
            };
            let binds = is_reusable || bytes >= BOUND_BYTES_MIN;
            if rows.len() == 1 {
                let command = attempt(binds).or_else(|| attempt(true));
                built.push((rows, command.ok_or_else(|| self.too_large(step.work))?));
            } else if let Some(command) = (bytes <= STATEMENT_BYTES).then(|| attempt(binds)).flatten() {
                built.push((rows, command));
            } else {
                built.extend(self.build(step, rows, rows.len().div_ceil(2), append)?);
            }
        }
        Ok(built)
    }

    pub(super) fn add(&mut self, step: &'p Step<'p>, command: Command<'p>, check: Check<'p>) {
        self.commands.push(command);
        self.checks.push((step, check));
    }

    /// Returns the failure for a row that does not fit into any packet. It is a bad record, and not a lost
    /// connection that would be retried forever. The session is discarded, because a new one may have a
    /// higher limit.
    fn too_large(&self, work: &TableChanges) -> Failure {
        let table = work.table.display();
        let message = format!(
            "a row for table {table} is larger than the server's max_allowed_packet of {} bytes",
            self.limit
        );
        let mut failure = Failure::new(Class::BadRecord, message);
        failure.data =
            Some(Box::new(DataError { reason: Reason::TooLong, table: Some(table), column: None }));
        failure
    }
}

/// Extends an UPDATE or DELETE, so that it keeps the order of its rows if the step needs that.
pub(super) fn in_order<'p>(
    step: &'p Step<'p>,
    append: fn(&mut SqlBuilder<'p>, &[StepRow<'p>]),
) -> impl Fn(&mut SqlBuilder<'p>, &[StepRow<'p>]) {
    move |sql, rows| {
        append(sql, rows);
        if step.is_ordered {
            sql.order_by(rows);
        }
    }
}
