//! Turns steps into an ordered list of statements, each with what its reply must show.
//!
//! Invariant: no statement exceeds the server's limits.

use oncesink_engine::{Class, DataError, Failure, Reason};
use oncesink_sql::plan::{Mode, Table as _};
use oncesink_sql::statement::Statement;

use super::findings::{Check, Findings, Purpose};
use super::preflight::IndexedOperations;
use super::sql_builder::SqlBuilder;
use super::steps::{Operation, Row, Step, compatible_runs};
use super::{by_key, insert};
use crate::custom_sql;
use crate::sink::TableChanges;
use crate::store::script::Command;
use crate::store::{ServerInfo, Tx, ignored};

/// The maximum number of rows in one INSERT.
const INSERT_ROWS: usize = 1000;
/// The numbers of alike rows for which an INSERT stays prepared. Parsing them takes longer than a round trip.
const PREPARED_ROWS: [usize; 4] = [INSERT_ROWS, INSERT_ROWS / 2, INSERT_ROWS / 4, INSERT_ROWS / 8];
/// The maximum number of rows whose parameters for a custom statement are in session variables at once.
const CUSTOM_ROWS: usize = 500;
/// The size of values from which binding them is cheaper than sending them as hexadecimal digits.
const BOUND_BYTES_MIN: usize = 512 << 10;
/// The maximum size of the values in a statement for several rows.
const STATEMENT_BYTES: usize = 16 << 20;

/// The variations of statements that the search for rejected records needs.
#[derive(Clone, Copy, Default)]
pub(super) struct Form {
    /// The statements have IGNORE, and their warnings are read. IGNORE also alters invalid values, so the
    /// caller must roll them back.
    pub(super) is_trial: bool,
    /// An upsert that may meet another key's row looks its key up first, and then updates or inserts.
    pub(super) looks_up_keys: bool,
}

impl Form {
    pub(super) fn modifier(self) -> &'static str {
        if self.is_trial { "IGNORE " } else { "" }
    }
}

pub(super) struct Script<'p> {
    commands: Vec<Command<'p>>,
    /// For each command, what it does for the batch. Savepoints have no entry.
    purposes: Vec<Option<Purpose<'p>>>,
    /// The server's `max_allowed_packet`.
    limit: usize,
    indexed: IndexedOperations,
    /// The custom statements that the script has prepared. Their names contain their positions.
    prepared: Vec<String>,
}

/// What all statements for one step have in common.
#[derive(Clone, Copy)]
pub(super) struct Context<'p> {
    pub(super) work: &'p TableChanges,
    pub(super) operation: Operation,
    pub(super) form: Form,
}

impl<'p> Script<'p> {
    pub(super) fn new(server: &ServerInfo, indexed: IndexedOperations) -> Self {
        let limit = server.max_allowed_packet;
        Self { commands: Vec::new(), purposes: Vec::new(), limit, indexed, prepared: Vec::new() }
    }

    /// Returns the number of statements so far.
    pub(super) fn len(&self) -> usize {
        self.commands.len()
    }

    /// Adds a statement that sets a savepoint or returns to one.
    pub(super) fn add_control(&mut self, text: String) {
        self.commands.push(Command::new(text));
        self.purposes.push(None);
    }

    /// Adds the statements for some steps. It fails if a row does not fit into a packet.
    pub(super) fn add_steps(&mut self, steps: &[Step<'p>], form: Form) -> Result<(), Failure> {
        for Step { work, operation, rows } in steps {
            let context = Context { work, operation: *operation, form };
            match (operation, &work.table.statement) {
                (_, Some(statement)) => self.custom(context, statement, rows)?,
                (Operation::Truncate, _) => {
                    // Use DELETE, because TRUNCATE commits implicitly.
                    self.add(
                        context,
                        Command::new(format!("DELETE FROM {}", work.table.sql())),
                        Check::Nothing,
                    );
                }
                (Operation::Find, _) => self.find(context, rows)?,
                (Operation::Delete, _) => {
                    self.write(context, rows, self.keys_max(context), &|sql, rows| sql.delete(rows, form))?;
                }
                (Operation::Update, _) => self.update(context, rows)?,
                (Operation::Insert | Operation::Custom, _) => self.insert(context, rows)?,
            }
        }
        Ok(())
    }

    /// Runs the script until a statement fails. It returns an error unless a record is the cause.
    pub(super) async fn run(self, tx: &mut Tx) -> Result<Findings<'p>, Failure> {
        if self.purposes.iter().flatten().any(|purpose| matches!(purpose.check, Check::NothingHidden)) {
            tx.sql().keep_warnings().await?;
        }
        let replies = tx.run(&self.commands).await;
        Findings::read(tx, &self.purposes, replies)
    }

    fn find(&mut self, context: Context<'p>, rows: &[Row<'p>]) -> Result<(), Failure> {
        let context = Context { operation: Operation::Find, ..context };
        let needed: Vec<Row<'p>> = rows.iter().copied().filter(|row| !row.sources.is_empty()).collect();
        for (rows, command) in self.build(context, &needed, self.keys_max(context), &SqlBuilder::find)? {
            self.add(context, command, Check::Found(rows.iter().map(|row| row.sources).collect()));
        }
        Ok(())
    }

    fn update(&mut self, context: Context<'p>, rows: &[Row<'p>]) -> Result<(), Failure> {
        let Context { work, form, .. } = context;
        let most = self.keys_max(context).min(rows.len());
        let (changing, unchanged): (Vec<Row<'p>>, Vec<Row<'p>>) =
            rows.iter().partition(|row| row.has_changes(work));
        // The number of matched rows does not say which of several is missing, or whether a row is newer.
        let is_count_enough = most == 1 && work.changes.merge().version.is_none();
        self.find(context, if is_count_enough { &unchanged } else { rows })?;
        for run in compatible_runs(work, &changing, |column| work.table.omissions.can_keep(column)) {
            for (rows, command) in self.build(context, run, most, &|sql, rows| sql.update(rows, form))? {
                let check = if is_count_enough { Check::Matched(rows[0].sources) } else { Check::Nothing };
                self.add_write(context, command, check);
            }
        }
        Ok(())
    }

    fn insert(&mut self, context: Context<'p>, rows: &[Row<'p>]) -> Result<(), Failure> {
        let Context { work, form, .. } = context;
        if form.looks_up_keys && insert::may_meet_other_row(work) {
            for row in rows.chunks(1) {
                self.write(context, row, 1, &|sql, row| sql.count(row[0]))?;
                if work.mode == Mode::Upsert && row[0].has_changes(work) {
                    self.write(context, row, 1, &|sql, row| sql.update(row, form))?;
                }
                self.write(context, row, 1, &|sql, row| sql.insert_if_absent(row[0], form))?;
            }
            return Ok(());
        }
        compatible_runs(work, rows, |column| insert::may_omit(work, column))
            .into_iter()
            .try_for_each(|run| self.write(context, run, INSERT_ROWS, &|sql, rows| sql.insert(rows, form)))
    }

    /// Puts the values into session variables, and executes a custom statement with them for each row.
    fn custom(
        &mut self,
        context: Context<'p>,
        statement: &Statement,
        rows: &[Row<'p>],
    ) -> Result<(), Failure> {
        let text = custom_sql::text(statement);
        let may_hide = ignored::may_hide(&text);
        let trial =
            (context.form.is_trial && !may_hide).then(|| custom_sql::with_ignore(statement)).flatten();
        let context = Context { form: Form { is_trial: trial.is_some(), ..context.form }, ..context };
        let name = self.prepare(context, trial.unwrap_or(text));
        let set_variables = |sql: &mut SqlBuilder<'p>, rows: &[Row<'p>]| {
            // The statement may have no parameters.
            sql.push("SET @oncesink = NULL");
            for (nth, row) in rows.iter().enumerate() {
                for column in 0..statement.parameters.len() {
                    write!(sql, ", @oncesink_{nth}_{column} =");
                    sql.parameter(*row, column);
                }
            }
        };
        for (rows, command) in self.build(context, rows, CUSTOM_ROWS, &set_variables)? {
            self.add(context, command, Check::Nothing);
            for (nth, row) in rows.iter().enumerate() {
                let variables =
                    Vec::from_iter(statement.occurrences().map(|column| format!("@oncesink_{nth}_{column}")));
                let using = if variables.is_empty() { "" } else { " USING " };
                let text = format!("EXECUTE {name}{using}{}", variables.join(","));
                let command =
                    if statement.verb == "CALL" { Command::call(&text) } else { Command::new(text) };
                let check = if statement.needs_row { Check::Matched(row.sources) } else { Check::Nothing };
                self.add_write(context, command, check);
                if may_hide {
                    self.add(context, Command::query(ignored::COUNT_WARNINGS), Check::Nothing);
                    self.add(context, Command::query(ignored::WARNINGS), Check::NothingHidden);
                }
            }
        }
        Ok(())
    }

    /// Prepares a custom statement unless the script has done so, and returns its name.
    fn prepare(&mut self, context: Context<'p>, text: String) -> String {
        let known = self.prepared.iter().position(|known| *known == text);
        let name = format!("oncesink_{}", known.unwrap_or(self.prepared.len()));
        if known.is_none() {
            let set = format!("SET @oncesink = _utf8mb4 X'{}'", hex::encode(&text));
            self.add(context, Command::new(set), Check::Nothing);
            self.add(context, Command::new(format!("PREPARE {name} FROM @oncesink")), Check::Nothing);
            self.prepared.push(text);
        }
        name
    }

    fn keys_max(&self, Context { work, operation, .. }: Context<'p>) -> usize {
        if self.indexed.contains(&(work.target, operation)) { by_key::keys_max(work, operation) } else { 1 }
    }

    /// Adds statements that may match any number of rows.
    fn write(
        &mut self,
        context: Context<'p>,
        rows: &[Row<'p>],
        most: usize,
        append: &impl Fn(&mut SqlBuilder<'p>, &[Row<'p>]),
    ) -> Result<(), Failure> {
        for (_, command) in self.build(context, rows, most, append)? {
            self.add_write(context, command, Check::Nothing);
        }
        Ok(())
    }

    /// Builds statements for up to `most` rows each, and halves those that exceed a limit.
    fn build<'r>(
        &self,
        context: Context<'p>,
        rows: &'r [Row<'p>],
        most: usize,
        append: &impl Fn(&mut SqlBuilder<'p>, &[Row<'p>]),
    ) -> Result<Vec<(&'r [Row<'p>], Command<'p>)>, Failure> {
        let mut built = Vec::new();
        for rows in rows.chunks(most) {
            let bytes: usize = rows.iter().map(|row| row.group.row(row.index).len()).sum();
            let is_reusable = context.operation == Operation::Insert
                && PREPARED_ROWS.contains(&rows.len())
                && rows.len() == most
                && !context.work.changes.merge().has_expressions()
                && rows.iter().all(|row| row.has_same_columns(&rows[0]));
            let attempt = |binds| {
                let mut sql = SqlBuilder::new(context.work, binds);
                append(&mut sql, rows);
                sql.command.is_reusable = is_reusable;
                Some(sql.command).filter(|command| command.fits(self.limit))
            };
            let binds = is_reusable || bytes >= BOUND_BYTES_MIN;
            if rows.len() == 1 {
                let command = attempt(binds).or_else(|| attempt(true));
                built.push((rows, command.ok_or_else(|| self.too_large(context.work))?));
            } else if let Some(command) = (bytes <= STATEMENT_BYTES).then(|| attempt(binds)).flatten() {
                built.push((rows, command));
            } else {
                built.extend(self.build(context, rows, rows.len().div_ceil(2), append)?);
            }
        }
        Ok(built)
    }

    fn add_write(&mut self, context: Context<'p>, command: Command<'p>, check: Check<'p>) {
        self.add(context, command, check);
        if context.form.is_trial {
            self.add(context, Command::query(ignored::WARNINGS), Check::NoWarning);
        }
    }

    fn add(&mut self, context: Context<'p>, command: Command<'p>, check: Check<'p>) {
        self.commands.push(command);
        self.purposes.push(Some(Purpose { context, check }));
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
