//! The objects of a table that can make it a wrong copy of its source, or can compute in the wrong time zone.

use oncesink_engine::Failure;

use crate::dialect::command::SqlCommand;
use crate::value::session_zone::DatabaseZone;

/// An object from the catalog. A connector lists only those that matter in the store's current mode. A `fix`
/// consists of complete statements.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum TableObject {
    /// A foreign key that is enforced.
    ForeignKey { name: String, parent: String },
    /// An enforced foreign key with an ON DELETE action, which a delete from one of `parents` can fire. It
    /// refers to the first of them.
    DeleteAction { name: String, parents: Vec<String>, fix: Option<String> },
    /// A foreign key of the table `child` that refers to this one. Replica mode has turned off its action.
    DisabledAction { name: String, child: String, is_on_delete: bool },
    /// A trigger that replica mode would turn off.
    Trigger { name: String, fix: Option<String> },
    /// A trigger that replica mode has turned off. `fix` makes it fire in that mode.
    DisabledTrigger { name: String, fix: Option<String> },
    /// A trigger that fires even in replica mode. `is_deliberate` says that its owner has asked for that.
    PersistentTrigger { name: String, fix: String, is_deliberate: bool },
    /// A trigger that only computes a column for text search from the other columns of its row. It is also
    /// listed like any other trigger.
    SearchTrigger { name: String, column: String },
    /// For lack of a privilege, the upsert of an existing row draws a number from a small sequence.
    WastedSequence { column: String, fix: String },
    /// For lack of a privilege, upserts can spare a small sequence only by writing their rows singly.
    UnusableSequence { column: String, fix: String },
    /// Row-level security applies to the role, and no policy allows it this command.
    MissingPolicy { command: SqlCommand, role: String, fix: String },
    /// The role may not use the schema of a column's type, which our statements name.
    UnusableType { column: String, fix: String },
    /// A procedure that a custom statement calls has this statement, which ends the transaction.
    CommittingProcedure { name: String, statement: &'static str },
    /// The account may not list the table's triggers.
    HiddenTriggers { fix: String },
    /// An enforced unique index or exclusion constraint. Rows conflict only if they agree in `columns`.
    UniqueIndex { name: String, columns: Vec<String>, fix: Option<String> },
    /// A unique index under whose collation different strings can be equal.
    NondeterministicIndex { name: String, columns: Vec<String> },
    /// A constraint that old rows of the source may violate.
    UnvalidatedConstraint { name: String, fix: String },
    /// The session uses UTC only because no zone is configured, and the database's other clients do not.
    OtherTimeZone { zone: DatabaseZone, computations: Vec<Computation> },
    /// The session uses UTC, and reads a time that is passed to the user's SQL in that zone.
    UtcSession { is_configured: bool },
    /// A table that contains the rows of this one, by partitioning or by inheritance.
    Ancestor { name: String, is_partitioned: bool },
}

/// SQL that the database evaluates when a row is written.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Computation {
    /// The default of a column. `is_instant` says that the column stores a point in time.
    Default {
        column: String,
        sql: String,
        is_instant: bool,
    },
    /// A column that gets the current time if an update does not set it.
    OnUpdate {
        column: String,
    },
    Check {
        name: String,
        sql: String,
    },
    Trigger {
        name: String,
        sql: String,
    },
}

/// Checks that the `objects` of a table include no missing policy for a command that is needed.
///
/// # Errors
/// Returns a `Fatal` failure with the statements that create all of those policies.
pub fn require_policies(
    table: &str,
    objects: &[TableObject],
    is_needed: impl Fn(SqlCommand) -> bool,
) -> Result<(), Failure> {
    let (mut problems, mut fixes) = (Vec::new(), Vec::new());
    for object in objects {
        let TableObject::MissingPolicy { command, role, fix } = object else { continue };
        if !is_needed(*command) {
            continue;
        }

        let effect = match command {
            SqlCommand::Select => "cannot find any row",
            SqlCommand::Insert => "cannot insert any row",
            SqlCommand::Update => "cannot update any row",
            SqlCommand::Delete => "would delete nothing, and get no error",
        };
        problems.push(format!("Role {role} has no {} policy, so the sink {effect}.", command.keyword()));
        fixes.push(fix.as_str());
    }

    if problems.is_empty() {
        return Ok(());
    }
    Err(Failure::fatal(format!(
        "table {table} has row-level security. {} The following SQL allows all rows. Run: {}",
        problems.join(" "),
        fixes.join(" ")
    )))
}
