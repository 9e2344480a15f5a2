//! Builds and runs the [`Script`] that writes a batch to MySQL.
//!
//! A script is an ordered list of statements. Each statement has a [`Check`] that says what its reply must
//! show, for example that an UPDATE has matched a row. [`Script::add_batch`] adds the statements for the
//! steps of a batch, each of which applies one operation to rows of one table. [`Script::run_batch`] sends
//! them and checks the replies. The methods for inserts and upserts are in `upsert.rs`.
//!
//! The *forecast* says which rows of the batch already exist, according to a locking query that runs before
//! the script. Upserts rely on it. Our own triggers and cascades can make it wrong, so the replies must
//! confirm it. If they do not, the batch is rolled back to a savepoint and written again without a forecast.
//!
//! A *trial* is an INSERT that is rolled back at once. It lets the table's BEFORE INSERT triggers reject a
//! row that we are about to write with an UPDATE, which would not fire them.
//!
//! The statements for all tables are sent together, up to 1,000 statements or 1 MB in one round trip. Values
//! appear in them only as numbers and hexadecimal literals. Large inserts of rows with the same columns, and
//! statements with large values, use bound parameters instead.
//!
//! Invariant: no statement exceeds the server's limits.

use std::ops::Range;

use oncesink_engine::{Class, DataError, Failure, Reason};
use oncesink_sql::internal::sink::{MissingRow, Operation, StepRow};
use oncesink_sql::plan::Table as _;
use oncesink_sql::statement::Statement;

use super::forecast::{Expected, Forecast};
use super::preflight::IndexedOperations;
use super::prepared::PreparedStatements;
use super::replies::{self, Check, ExpectedReply};
use super::sql_builder::SqlBuilder;
use super::{by_key, locking_join};
use crate::catalog::unique;
use crate::changes::{Step, TableChanges};
use crate::custom_sql;
use crate::store::script::Command;
use crate::store::{ServerInfo, Tx, ignored};

/// The maximum number of rows in one INSERT.
pub(super) const INSERT_ROWS: usize = 1000;
/// The row counts for which an INSERT stays prepared, because parsing it takes longer than a round trip. They
/// are a full INSERT, and what results if [`Script::build`] halves it.
const PREPARED_ROWS: [usize; 4] = [INSERT_ROWS, INSERT_ROWS / 2, INSERT_ROWS / 4, INSERT_ROWS / 8];
/// The maximum number of rows whose parameters for a custom statement are in session variables at once.
const CUSTOM_ROWS: usize = 500;
/// The size of values from which binding them is cheaper than sending them as hexadecimal digits.
const BOUND_BYTES_MIN: usize = 512 << 10;
/// The maximum size of the values in a statement for several rows.
const STATEMENT_BYTES: usize = 16 << 20;

/// The statements that write some steps, in the order in which they run.
pub(super) struct Script<'p> {
    commands: Vec<Command<'p>>,
    /// One entry for each command.
    expected_replies: Vec<ExpectedReply<'p>>,
    /// The server's `max_allowed_packet`.
    packet_max: usize,
    pub(super) is_mariadb: bool,
    /// The operations that use an index even if one statement has several keys. `preflight.rs` in this folder
    /// asks the server for them.
    indexed: IndexedOperations,
    /// Which rows existed when they were looked up and locked. The statements rely on this, and confirm it.
    pub(super) forecast: Forecast,
    /// The number of inserted rows that are expected to conflict with an existing row. `upsert.rs` adds to
    /// it, and makes its INSERT statements count the actual conflicts in `@oncesink_conflicts`.
    pub(super) expected_conflicts: usize,
    /// The custom statements that are prepared once the commands so far have run.
    prepared: PreparedStatements,
}

/// The result of [`Script::run_part`].
pub(super) struct PartOutcome {
    /// The position in the script of the first statement that has not succeeded.
    pub(super) reached: usize,
    pub(super) result: Result<(), Failure>,
}

impl<'p> Script<'p> {
    pub(super) fn new(server: &ServerInfo, indexed: IndexedOperations) -> Self {
        Self {
            commands: Vec::new(),
            expected_replies: Vec::new(),
            packet_max: server.max_allowed_packet,
            is_mariadb: server.is_mariadb,
            indexed,
            forecast: Forecast::default(),
            expected_conflicts: 0,
            prepared: PreparedStatements::default(),
        }
    }

    /// Adds the statements for all steps of a batch.
    pub(super) fn add_batch(&mut self, steps: &'p [Step<'p>], forecast: Forecast) -> Result<(), Failure> {
        // Every statement needs a step for its error messages. Those for the whole batch use the first.
        let Some(first) = steps.first() else { return Ok(()) };
        if !forecast.is_empty() {
            self.add(first, Command::new("SAVEPOINT oncesink_forecast"), Check::Nothing);
            self.add(first, Command::new("SET @oncesink_conflicts = 0"), Check::Nothing);
        }

        self.forecast = forecast;
        steps.iter().try_for_each(|step| self.add_step(step))?;

        if self.expected_conflicts > 0 {
            // This query returns its one row only if the forecast was right about the conflicts.
            let query = format!("SELECT 1 FROM DUAL WHERE @oncesink_conflicts = {}", self.expected_conflicts);
            self.add(first, Command::query(query), Check::ForecastRows(1));
        }
        Ok(())
    }

    /// Runs the script of [`Self::add_batch`]. If its forecast was wrong, the steps run again without one.
    /// `missing` collects the rows that a record requires and that do not exist.
    pub(super) async fn run_batch(
        self,
        tx: &mut Tx,
        steps: &'p [Step<'p>],
        missing: &mut Vec<MissingRow>,
    ) -> Result<(), Failure> {
        let reads_warnings =
            self.expected_replies.iter().any(|expected| matches!(expected.check, Check::NoIgnoredErrors));
        if reads_warnings {
            tx.sql().keep_warnings().await?;
        }

        let replies = tx.run(&self.commands).await;
        let is_forecast_wrong = replies::refute_forecast(&self.expected_replies, &replies);
        if !is_forecast_wrong {
            return replies::check(tx, &self.expected_replies, replies, missing);
        }

        // The forecast was wrong. If a statement has also failed, that error ends the attempt.
        if replies.error.is_some() {
            // `check` is called only for its error. A row may seem to be missing because of the wrong
            // forecast, so none is reported.
            let mut unreported_missing = Vec::new();
            return replies::check(tx, &self.expected_replies, replies, &mut unreported_missing);
        }

        tracing::debug!("rows have changed since they were locked, so the batch is written again");
        let mut second_script = Self::new(tx.server(), self.indexed);
        second_script.add(&steps[0], Command::new("ROLLBACK TO SAVEPOINT oncesink_forecast"), Check::Nothing);
        second_script.add_batch(steps, Forecast::default())?;
        second_script.run(tx, missing).await
    }

    /// Adds the statements for a step. It fails if a row does not fit into a packet.
    pub(super) fn add_step(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        let Step { table_changes, operation, rows, .. } = step;
        let rows_max = self.keys_max(table_changes, *operation);

        // A custom statement replaces the generated SQL, whatever the operation is.
        if let Some(statement) = &table_changes.table.statement {
            return self.add_custom(step, statement);
        }

        if matches!(operation, Operation::Delete | Operation::Update | Operation::UpdateOrInsert) {
            self.compare_spellings(step)?;
        }

        match operation {
            // A list of keys would be locked in the order of the index, which differs from ours for texts.
            Operation::Lock
                if step.is_ordered && unique::is_searchable(&table_changes.table, &table_changes.key) =>
            {
                let is_mariadb = self.is_mariadb;
                let keys_max = locking_join::keys_max(table_changes);
                self.add_unchecked(step, rows, keys_max, &|sql, rows| sql.lock_in_order(rows, is_mariadb))
            }
            // Lock the rows with a locking query that only counts them.
            Operation::Lock => self.add_unchecked(step, rows, rows_max, &SqlBuilder::count),
            // Use DELETE, because TRUNCATE commits implicitly.
            Operation::Truncate => self.add_unchecked(step, rows, 1, &|sql, _| {
                write!(sql, "DELETE FROM {}", table_changes.table.sql())
            }),
            Operation::Find => self.add_find(step, rows),
            Operation::Delete => {
                self.add_unchecked(step, rows, rows_max, &in_order(step, SqlBuilder::delete))
            }
            // The minimum is 1 for a step with one row, whose UPDATE may then need no query beside it.
            Operation::Update => self.add_update(step, rows_max.min(rows.len())),
            Operation::UpdateOrInsert => self.add_update_or_insert(step),
            // `Custom` only completes the match. Such a step has a statement, so it has returned above.
            Operation::Insert | Operation::Custom => self.add_insert(step),
        }
    }

    /// Adds the statements that write a step as `UpdateOrInsert`, after the server has rejected its upsert
    /// during the search for bad records. An upsert must be valid as a new row even if the row exists, so an
    /// UPDATE may still succeed.
    pub(super) fn add_fallback(&mut self, step: &'p Step<'p>) -> Result<(), Failure> {
        self.compare_spellings(step)?;
        if step.needs_trial() {
            self.add(step, Command::new("SAVEPOINT oncesink_trial"), Check::Nothing);
            self.add_unchecked(step, &step.rows, 1, &SqlBuilder::trial)?;
            self.add(step, Command::new("ROLLBACK TO SAVEPOINT oncesink_trial"), Check::Nothing);
        }
        self.add_update_or_insert(step)
    }

    /// Returns the number of statements.
    pub(super) fn len(&self) -> usize {
        self.commands.len()
    }

    /// Runs the script until a statement fails, and collects the rows that are missing.
    pub(super) async fn run(self, tx: &mut Tx, missing: &mut Vec<MissingRow>) -> Result<(), Failure> {
        self.run_part(tx, 0..self.len(), missing).await.result
    }

    /// Runs the statements at these positions until one fails, and collects the rows that are missing.
    pub(super) async fn run_part(
        &self,
        tx: &mut Tx,
        positions: Range<usize>,
        missing: &mut Vec<MissingRow>,
    ) -> PartOutcome {
        let replies = tx.run(&self.commands[positions.clone()]).await;
        let reached = positions.start + replies.succeeded.len();
        let result = replies::check(tx, &self.expected_replies[positions], replies, missing);
        PartOutcome { reached, result }
    }

    /// Adds queries that show which of these rows exist. A row's `sources` are the records that are bad if it
    /// is missing, so a row without any is left out.
    fn add_find(&mut self, step: &'p Step<'p>, rows: &[StepRow<'p>]) -> Result<(), Failure> {
        let needed: Vec<StepRow<'p>> = rows.iter().copied().filter(|row| !row.sources.is_empty()).collect();
        let commands = if step.table_changes.spared_columns().is_empty() {
            self.build(step, &needed, self.keys_max(step.table_changes, Operation::Find), &SqlBuilder::find)?
        } else if let Some(join) = locking_join::OtherRowsJoin::new(step.table_changes) {
            self.build(step, &needed, locking_join::KEYS_MAX, &|sql, rows| join.append(sql, rows))?
        } else {
            // This query locks nothing, so a scan for many keys is better than one for each.
            let rows_max = by_key::keys_max(step.table_changes, Operation::Find);
            self.build(step, &needed, rows_max, &SqlBuilder::find_other_rows)?
        };

        for (rows, command) in commands {
            self.add(step, command, Check::Found(rows.iter().map(|row| row.sources).collect()));
        }
        Ok(())
    }

    /// Adds the UPDATE statements for a step, and queries for the rows whose absence they would not reveal.
    fn add_update(&mut self, step: &'p Step<'p>, rows_max: usize) -> Result<(), Failure> {
        let Step { table_changes, rows, .. } = step;
        let (changing, key_only): (Vec<StepRow<'p>>, Vec<StepRow<'p>>) =
            rows.iter().partition(|row| row.has_changes(table_changes));

        // If an UPDATE for one key matches nothing, that row is missing. With several keys, the count cannot
        // say which row it is. With a version condition, the row may exist and be newer.
        let count_shows_missing_row = rows_max == 1 && table_changes.changes.merge().version.is_none();

        // A row that sets only its key gets no UPDATE, so only a query can show that it is missing.
        self.add_find(step, if count_shows_missing_row { &key_only } else { rows })?;

        // Rows that set different columns share an UPDATE if it can keep the stored values of the others.
        let can_keep = |column| table_changes.table.omissions.can_keep(column);
        for run in table_changes.compatible_runs(&changing, can_keep) {
            for (rows, command) in self.build(step, run, rows_max, &in_order(step, SqlBuilder::update))? {
                let check =
                    if count_shows_missing_row { Check::Matched(rows[0].sources) } else { Check::Nothing };
                self.add(step, command, check);
            }
        }
        Ok(())
    }

    /// Puts the values into session variables, and executes a custom statement with them for each row.
    fn add_custom(&mut self, step: &'p Step<'p>, statement: &Statement) -> Result<(), Failure> {
        let text = custom_sql::text(statement);
        let may_hide_errors = ignored::may_hide(&text);

        // A search skips the rest of a rejected step, and later steps may rely on this PREPARE. It must
        // therefore precede the first values.
        self.prepare(step, &text, step.rows[0]);

        let set_variables = |sql: &mut SqlBuilder<'p>, rows: &[StepRow<'p>]| {
            // Nothing reads this NULL. It keeps the SET valid if the statement has no parameters.
            sql.push("SET @oncesink = NULL");
            for (nth, row) in rows.iter().enumerate() {
                for column in 0..statement.parameters.len() {
                    write!(sql, ", @oncesink_{nth}_{column} =");
                    sql.parameter(*row, column);
                }
            }
        };

        for (chunk, set_command) in self.build(step, &step.rows, CUSTOM_ROWS, &set_variables)? {
            self.add(step, set_command, Check::Nothing);
            for (nth, row) in chunk.iter().enumerate() {
                let name = self.prepare(step, &text, *row);
                let check = if statement.needs_row { Check::Matched(row.sources) } else { Check::Nothing };
                self.add(step, execute_command(&name, statement, nth), check);

                // IGNORE turns errors into warnings, so those must be read too.
                if may_hide_errors {
                    self.add(step, Command::query(ignored::COUNT_WARNINGS), Check::Nothing);
                    self.add(step, Command::query(ignored::WARNINGS), Check::NoIgnoredErrors);
                }
            }
        }
        Ok(())
    }

    /// Prepares a custom statement for the values of a row unless the script has done so, and returns its name.
    fn prepare(&mut self, step: &'p Step<'p>, text: &str, row: StepRow<'p>) -> String {
        // MariaDB takes the types from the values of each execution.
        let kinds =
            if self.is_mariadb { Vec::new() } else { custom_sql::kinds(&step.table_changes.table, row) };
        if let Some(name) = self.prepared.find(text, &kinds) {
            return name;
        }

        // `@oncesink` is a scratch variable. Its value is needed only until PREPARE has read it.
        let name = self.prepared.add(text, kinds, self.is_mariadb);
        let set = format!("SET @oncesink = _utf8mb4 X'{}'", hex::encode(text));
        self.add(step, Command::new(set), Check::Nothing);
        self.add(step, Command::new(format!("PREPARE {name} FROM @oncesink")), Check::Nothing);
        name
    }

    /// Returns how many keys one statement may have. It is 1 unless the server would use an index for
    /// several.
    pub(super) fn keys_max(&self, table_changes: &TableChanges, operation: Operation) -> usize {
        if self.indexed.contains(&(table_changes.target, operation)) {
            by_key::keys_max(table_changes, operation)
        } else {
            1
        }
    }

    /// Adds the statements of [`Self::build`] without a check, so they may match any number of rows.
    pub(super) fn add_unchecked(
        &mut self,
        step: &'p Step<'p>,
        rows: &[StepRow<'p>],
        rows_max: usize,
        append: &impl Fn(&mut SqlBuilder<'p>, &[StepRow<'p>]),
    ) -> Result<(), Failure> {
        for (_, command) in self.build(step, rows, rows_max, append)? {
            self.add(step, command, Check::Nothing);
        }
        Ok(())
    }

    /// Builds statements for up to `rows_max` rows each, and returns each with its rows. `append` writes the
    /// SQL.
    ///
    /// If a statement would be too large, this calls itself for those rows with half their number as
    /// `rows_max`. For example, 1,000 rows become 2 statements of 500, or else 4 of 250. [`PREPARED_ROWS`]
    /// lists the first of these sizes, and must change if the way of splitting does.
    pub(super) fn build<'r>(
        &self,
        step: &'p Step<'p>,
        rows: &'r [StepRow<'p>],
        rows_max: usize,
        append: &impl Fn(&mut SqlBuilder<'p>, &[StepRow<'p>]),
    ) -> Result<Vec<(&'r [StepRow<'p>], Command<'p>)>, Failure> {
        let mut built = Vec::new();
        for chunk in rows.chunks(rows_max) {
            // A shorter chunk is a remainder, whose size is unlikely to recur.
            let is_full = chunk.len() == rows_max;
            let is_reusable = is_full && self.is_reusable_insert(step, chunk);
            match self.build_one(step, chunk, is_reusable, append) {
                Some(command) => built.push((chunk, command)),
                None if chunk.len() == 1 => return Err(self.too_large(step.table_changes)),
                None => {
                    let half = chunk.len().div_ceil(2);
                    built.extend(self.build(step, chunk, half, append)?);
                }
            }
        }
        Ok(built)
    }

    /// Builds one statement for all of these rows, or returns `None` if it would be too large.
    fn build_one(
        &self,
        step: &'p Step<'p>,
        rows: &[StepRow<'p>],
        is_reusable: bool,
        append: &impl Fn(&mut SqlBuilder<'p>, &[StepRow<'p>]),
    ) -> Option<Command<'p>> {
        let bytes: usize = rows.iter().map(|row| row.group.row(row.index).len()).sum();
        let can_be_split = rows.len() > 1;
        if can_be_split && bytes > STATEMENT_BYTES {
            return None;
        }

        let command_if_it_fits = |binds_values| {
            let mut sql = SqlBuilder::new(step.table_changes, binds_values);
            append(&mut sql, rows);
            sql.command.is_reusable = is_reusable;
            if sql.command.fits(self.packet_max) { Some(sql.command) } else { None }
        };

        let prefers_bound_values = is_reusable || bytes >= BOUND_BYTES_MIN;
        let command = command_if_it_fits(prefers_bound_values);
        if command.is_some() || can_be_split {
            return command;
        }

        // Bound values take half the space of hexadecimal ones, so a single row may still fit.
        let binds_values = true;
        command_if_it_fits(binds_values)
    }

    /// Returns whether these rows make an INSERT whose text will recur, so that it is worth keeping prepared.
    fn is_reusable_insert(&self, step: &Step<'p>, rows: &[StepRow<'p>]) -> bool {
        // The text of a statement for existing rows contains their IDs.
        let may_be_new = |row| matches!(self.forecast.of(row), Expected::NoRow | Expected::Unknown);

        step.operation == Operation::Insert
            && PREPARED_ROWS.contains(&rows.len())
            && rows.iter().all(may_be_new)
            && !step.table_changes.changes.merge().has_expressions()
            && rows.iter().all(|row| row.has_same_columns(&rows[0]))
    }

    /// Appends one statement to the script.
    pub(super) fn add(&mut self, step: &'p Step<'p>, command: Command<'p>, check: Check<'p>) {
        self.commands.push(command);
        self.expected_replies.push(ExpectedReply { step, check });
    }

    /// Returns the failure for a row that does not fit into any packet. It is a bad record, and not a lost
    /// connection that would be retried forever. The session is discarded, because a new one may have a
    /// higher limit.
    fn too_large(&self, table_changes: &TableChanges) -> Failure {
        let table = table_changes.table.display();
        let message = format!(
            "a row for table {table} is larger than the server's max_allowed_packet of {} bytes",
            self.packet_max
        );
        let mut failure = Failure::new(Class::BadRecord, message);
        failure.data =
            Some(Box::new(DataError { reason: Reason::TooLong, table: Some(table), column: None }));
        failure
    }
}

/// Returns whether the statements for a step lock its rows in the order in which they are listed.
/// [`Script::add_update`] may look some rows up before it updates the others, if they differ in these ways.
pub(super) fn locks_in_order(step: &Step<'_>) -> bool {
    let kind = |row: &StepRow<'_>| (row.sources.is_empty(), row.has_changes(step.table_changes));
    step.operation != Operation::Update || step.rows.iter().all(|row| kind(row) == kind(&step.rows[0]))
}

/// Returns the EXECUTE of the prepared statement `name`, with the session variables of the `nth` row.
fn execute_command<'p>(name: &str, statement: &Statement, nth: usize) -> Command<'p> {
    let variables: Vec<String> =
        statement.occurrences().map(|column| format!("@oncesink_{nth}_{column}")).collect();
    let using = if variables.is_empty() { "" } else { " USING " };
    let text = format!("EXECUTE {name}{using}{}", variables.join(","));

    if statement.verb == "CALL" { Command::call(&text) } else { Command::new(text) }
}

/// Wraps `append`, which writes an UPDATE or DELETE, so that it adds an ORDER BY if the step is ordered.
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
