//! The database-independent rules for oncesink's own tables: their names, privileges and versions, and the
//! messages about them.
//!
//! Invariants: a table that oncesink did not create is never overwritten. The operator must say what the
//! offsets in an adopted table mean, because that is never guessed.

use std::hash::Hasher;

use fnv::FnvHasher;
use oncesink_engine::Failure;
use oncesink_engine::internal::manual::BACKUPS;
use oncesink_engine::internal::store::OffsetsTableProblem;
use oncesink_engine::store::operator_rules::OffsetMeaning;

/// The tables that version 1 creates in addition to the offsets table and the migrations table.
pub const COMPANION_TABLES: [&str; 3] = [TOPICS, EVENTS, DEAD_LETTERS];

/// The table that records how many partitions of each topic have an offset row.
pub const TOPICS: &str = "oncesink_topics";
/// The audit log of the events that moved or stopped a partition.
pub const EVENTS: &str = "oncesink_events";
/// The table that stores bad records.
pub const DEAD_LETTERS: &str = "oncesink_dead_letters";
/// The table that records the time up to which each topic is completely written.
pub const COMPLETENESS: &str = "oncesink_completeness";
/// The view of the completeness table that users query.
pub const COMPLETE_UNTIL: &str = "oncesink_complete_until";
/// The schema version that adds the completeness table and its view.
pub const COMPLETENESS_SINCE: i32 = 2;
/// The grant that a migration to that version makes necessary.
const COMPLETENESS_GRANT: &str =
    "a sink that runs as another database user needs SELECT, INSERT and UPDATE on oncesink_completeness";
/// The oldest schema version on which a sink can run.
const OLDEST_VERSION: i32 = 1;
/// The table that records the applied migrations.
pub const VERSIONS: &str = "oncesink_migrations";

/// The tables whose rows the database numbers, each with that column.
pub const IDENTITY_COLUMNS: [(&str, &str); 3] =
    [(EVENTS, "id"), ("oncesink_dead_events", "id"), ("oncesink_outbox", "position")];

/// Returns the privileges that a sink needs on each of oncesink's tables, given the applied versions.
/// `offsets` is the unqualified name of the offsets table.
pub fn needed<'n>(offsets: &'n str, applied: &[i32]) -> Vec<(&'n str, &'static [&'static str])> {
    const CHANGES: &[&str] = &["SELECT", "INSERT", "UPDATE"];
    let mut needed = vec![
        (offsets, CHANGES),
        (TOPICS, CHANGES),
        (EVENTS, &["SELECT", "INSERT"]),
        (DEAD_LETTERS, CHANGES),
        (VERSIONS, &["SELECT"]),
    ];
    needed.extend(applied.contains(&COMPLETENESS_SINCE).then_some((COMPLETENESS, CHANGES)));
    needed
}

/// Returns the privileges that the script for a DBA grants, which cover all migrations.
pub fn granted(offsets: &str) -> impl Iterator<Item = (&str, &'static [&'static str])> {
    needed(offsets, &[COMPLETENESS_SINCE]).into_iter().chain([(COMPLETE_UNTIL, &["SELECT"][..])])
}

/// The maximum length of a consumer group name in oncesink's tables, in characters.
const GROUP_MAX: usize = 255;

/// The SQL scripts that create oncesink's tables, with placeholders for the table names.
#[derive(Clone, Copy, Debug)]
pub struct Migrations {
    /// The script that creates the migrations table.
    pub bookkeeping: &'static str,
    /// Each version with its script. The scripts are idempotent, so running all of them recreates missing
    /// tables and changes nothing else.
    pub versions: &'static [(i32, &'static str)],
}

/// The kind of table that was found under the name of the offsets table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExistingOffsetsTable {
    /// No table has that name.
    Absent,
    /// The table is oncesink's offsets table.
    Ours,
    /// The table is another consumer's plain offsets table, with `topic`, `partition_id` and `last_offset`.
    Plain,
    /// The table is not an offsets table.
    Other,
}

impl ExistingOffsetsTable {
    /// Classifies an existing table by whether it has the three columns of a plain offsets table, and whether
    /// it has `consumer_group`.
    pub fn from_columns(recipe: bool, ours: bool) -> Self {
        match (recipe, ours) {
            (true, true) => Self::Ours,
            (true, false) => Self::Plain,
            (false, _) => Self::Other,
        }
    }

    /// Returns why the table is absent, or `None` if it exists. `applied` lists its recorded versions.
    pub fn absence(self, applied: &[i32]) -> Option<OffsetsTableProblem> {
        match self {
            Self::Absent if applied.is_empty() => Some(OffsetsTableProblem::NotCreated),
            Self::Absent => Some(OffsetsTableProblem::Dropped),
            Self::Ours | Self::Plain | Self::Other => None,
        }
    }

    /// Returns the problem that prevents a sink from starting, if any. `table` is the display name of the
    /// offsets table, and `applied` lists its recorded versions.
    pub fn problem(self, table: &str, applied: &[i32]) -> Option<String> {
        match self {
            Self::Ours => None,
            Self::Absent => self.absence(applied).map(|problem| problem.message(table)),
            Self::Plain => Some(adoption_prompt(table)),
            Self::Other => Some(format!("{table} is not an offsets table; choose another name")),
        }
    }

    /// Returns whether a plain offsets table must be renamed before oncesink's is created. `form` shows the
    /// syntax of a table name in error messages.
    ///
    /// # Errors
    /// Returns a `Fatal` failure if an unrelated table has the name, if a three-column offsets table exists
    /// and `adopt` is `None`, or if `adopt` is given and there is no such table.
    pub fn needs_rename(
        self,
        table: &str,
        form: &str,
        adopt: Option<OffsetMeaning>,
    ) -> Result<bool, Failure> {
        match (self, adopt) {
            (Self::Absent | Self::Ours, None) => Ok(false),
            (Self::Plain, Some(_)) => Ok(true),
            (Self::Absent | Self::Ours, Some(_)) => {
                Err(Failure::fatal(format!("nothing to adopt: {table} is not a three-column offsets table")))
            }
            (Self::Plain, None) => Err(Failure::fatal(adoption_prompt(table))),
            (Self::Other, _) => Err(Failure::fatal(format!(
                "{table} exists and is not an offsets table; choose another name with offsets = \"{form}\""
            ))),
        }
    }
}

/// Returns the message that asks the operator how to adopt a plain offsets table.
fn adoption_prompt(table: &str) -> String {
    format!(
        "{table} is a three-column offsets table (topic, partition_id, last_offset) from another consumer. \
         To adopt it, specify what its offsets mean and which group they belong to: {}. The table is then \
         renamed and its rows are copied",
        oncesink_engine::command_hints::command("migrate --adopt next|processed --group G")
    )
}

/// Returns the message for one of oncesink's tables that is missing.
pub fn no_table(table: &str) -> String {
    OffsetsTableProblem::NotCreated.message(table)
}

/// Returns the newest schema version that this release knows.
pub fn newest(migrations: &Migrations) -> i32 {
    migrations.versions.iter().map(|(version, _)| *version).max().unwrap_or(0)
}

/// Returns an error message if the applied schema version is too old or too new for this release.
pub fn version_problem(table: &str, applied: &[i32], migrations: &Migrations) -> Option<String> {
    let current = applied.iter().copied().max().unwrap_or(0);
    let newest = newest(migrations);
    if current < OLDEST_VERSION {
        return Some(format!(
            "{table} is at version {current}, but this release needs {OLDEST_VERSION} or later. After the \
             migration, {COMPLETENESS_GRANT}. Run: {}",
            oncesink_engine::command_hints::command("migrate")
        ));
    }
    (current > newest).then(|| {
        format!(
            "{table} is at version {current}, written by a newer release; this release supports up to \
             version {newest}. Run the newer release"
        )
    })
}

/// Returns the tables that must exist after the applied versions, starting with the offsets table. There are
/// none before the first migration.
pub fn expected_tables<'n>(offsets: &'n str, applied: &[i32]) -> impl Iterator<Item = &'n str> + use<'n> {
    let any = !applied.is_empty();
    let later = applied.contains(&COMPLETENESS_SINCE).then_some([COMPLETENESS, COMPLETE_UNTIL]);
    [offsets].into_iter().chain(COMPANION_TABLES).filter(move |_| any).chain(later.into_iter().flatten())
}

/// Describes a migration to `version` from the versions in `before`. `existed` means that the offsets table
/// was already there, and only its version was not recorded.
pub fn applied_line(table: &str, version: i32, before: &[i32], existed: bool) -> String {
    match before {
        [] if existed => {
            format!("found {table} and recorded its version ({version}). From now on, {COMPLETENESS_GRANT}")
        }
        [] => format!(
            "created {table}. Keep schema tools away from the internal tables. If a sink has written to this \
             database before, recover its offsets before you start it. See {BACKUPS}"
        ),
        _ => format!("upgraded {table} (version {version}). From now on, {COMPLETENESS_GRANT}"),
    }
}

/// Describes each recreated table, with the data that was lost and what the operator must do. `lost` lists
/// the tables, starting with the offsets table. `shown` returns the display name of a table.
///
/// Lost offsets do not make a sink restart by its start policy, because the target tables still have the
/// rows. `oncesink_topics` shows that a partition should have an offset row, so the partition stops until an
/// operator sets its offset.
pub fn recreated_lines(offsets: &str, lost: &[&str], shown: impl Fn(&str) -> String) -> Vec<String> {
    let no_topics = lost.contains(&TOPICS);
    let line = |table: &&str| {
        let again = format!("recreated {}", shown(table));
        match *table {
            table if table == offsets && no_topics => format!(
                "{again}, empty: the stored offsets are lost, and so is the list of topics that were \
                 already read. Each sink will begin at its `start` position, as on a first run; check what \
                 its table contains before you start it"
            ),
            table if table == offsets => format!(
                "{again}, empty: the stored offsets are lost. Topics that were already read stay stopped \
                 until you set their offsets. Check which records are in the target table, then run: {}",
                oncesink_engine::command_hints::command(
                    "reset SINK TOPIC/PARTITION --to OFFSET --reason \"...\""
                )
            ),
            COMPLETE_UNTIL => again,
            COMPLETENESS => format!("{again}, empty until a sink runs"),
            TOPICS if lost.contains(&offsets) => format!("{again}, empty"),
            TOPICS => format!("{again}, rebuilt from the stored offsets"),
            _ => format!("{again}, empty: its previous contents are lost"),
        }
    };
    lost.iter().map(line).collect()
}

/// Returns the warning for a column of ours that the database does not number. `repair` is the SQL that makes it
/// do so, beginning after the existing rows.
pub fn lost_identity_warning(column: &str, repair: &str) -> String {
    format!(
        "{column} is not an identity or auto-increment column, so inserts into its table fail. A schema dump or \
         a copy can lose that property; see {BACKUPS}. To restore it, run: {repair}"
    )
}

/// Returns the error for a renamed table that an earlier adoption left.
pub fn renamed_table_exists(place: &str) -> Failure {
    Failure::fatal(format!("{place} exists already, left by an earlier adoption; rename it"))
}

/// Checks that a consumer group name fits into oncesink's tables.
pub fn check_group(group: &str) -> Result<(), Failure> {
    let length = group.chars().count();
    if length == 0 || length > GROUP_MAX || group.contains('\0') {
        return Err(Failure::fatal(format!(
            "the group name has {length} characters, but must have 1 to {GROUP_MAX}"
        )));
    }
    Ok(())
}

/// Hashes the name of a consumer group. Processes of different versions find each other's sessions and locks
/// by this value, so it must never change.
pub fn group_hash(group: &str) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(group.as_bytes());
    hasher.finish()
}

/// Checks that `group` is the consumer group for which the store was created.
pub fn same_group(mine: &str, group: &str) -> Result<(), Failure> {
    if mine == group {
        return Ok(());
    }
    Err(Failure::fatal(format!("this store belongs to group {mine:?}, not to {group:?}")))
}

/// Returns the number of partitions as an `i32`, the type of the column that stores it.
pub fn partition_count(offsets: &[i64]) -> Result<i32, Failure> {
    i32::try_from(offsets.len()).map_err(|_| Failure::fatal("more partitions than a topic can have"))
}

/// Divides dead letters into chunks of at most this many letters and bytes. A larger dead letter gets a chunk
/// of its own.
pub fn dead_letter_chunks<'l, 'b>(
    mut rest: &'l [oncesink_engine::DeadLetter<'b>],
    letters_max: usize,
    bytes_max: usize,
) -> Vec<&'l [oncesink_engine::DeadLetter<'b>]> {
    let mut chunks = Vec::new();
    while !rest.is_empty() {
        let mut bytes = 0;
        let fitting = rest.iter().take(letters_max).take_while(|letter| {
            let fits = bytes == 0 || bytes + letter.bytes() <= bytes_max;
            bytes += letter.bytes().max(1);
            fits
        });

        let (chunk, more) = rest.split_at(fitting.count());
        chunks.push(chunk);
        rest = more;
    }
    chunks
}
