//! Our tables in the user's database, as far as it is the same for every kind: what may stand where the offsets should, which version is there, what a
//! person is told.
//!
//! Invariant: a table that is not ours is never overwritten, and what the offsets of an old table mean is asked, not guessed.

use oncesink_engine::Failure;
use oncesink_engine::store::operator_rules::Meaning;

/// Our tables beside those of the offsets and of the versions.
pub const BESIDE: [&str; 3] = [TOPICS, EVENTS, DEAD_LETTERS];

/// How many partitions of a topic have rows.
pub const TOPICS: &str = "oncesink_topics";
/// What moved or stopped a partition.
pub const EVENTS: &str = "oncesink_events";
/// Bad records.
pub const DEAD_LETTERS: &str = "oncesink_dead_letters";
/// Until when each topic is complete.
pub const COMPLETENESS: &str = "oncesink_completeness";
/// The view of it that reports ask.
pub const COMPLETE_UNTIL: &str = "oncesink_complete_until";
/// The version that brings these two.
pub const COMPLETENESS_SINCE: i32 = 2;
/// The oldest version on which a sink runs.
const OLDEST: i32 = 1;
/// Versions applied.
pub const VERSIONS: &str = "oncesink_migrations";

/// The privileges that a sink needs on our tables, by the versions applied; `offsets` is the bare name of that of the offsets.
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

/// The privileges that a DBA is asked for beside all migrations.
pub fn granted(offsets: &str) -> impl Iterator<Item = (&str, &'static [&'static str])> {
    needed(offsets, &[COMPLETENESS_SINCE]).into_iter().chain([(COMPLETE_UNTIL, &["SELECT"][..])])
}

/// Longest group name that the tables take, in characters.
const GROUP_MAX: usize = 255;

/// What makes our tables, as text with placeholders for their names.
#[derive(Clone, Copy, Debug)]
pub struct Migrations {
    /// Makes the table of versions.
    pub bookkeeping: &'static str,
    /// Version and text. Each can be run again on tables that stand: running all of them makes what was lost, and touches nothing else.
    pub versions: &'static [(i32, &'static str)],
}

/// What stands where the offsets should.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Present {
    /// Nothing.
    Absent,
    /// Our table.
    Ours,
    /// The table of the three-column recipe.
    Recipe,
    /// Something else of that name.
    Other,
}

impl Present {
    /// By its columns: `recipe` when the three of the recipe are among them, `ours` when the group is, too.
    pub fn of(recipe: bool, ours: bool) -> Self {
        match (recipe, ours) {
            (true, true) => Self::Ours,
            (true, false) => Self::Recipe,
            (false, _) => Self::Other,
        }
    }

    /// What stands against a start; `table` is the offsets table for people, `applied` the versions that were noted for it.
    pub fn problem(self, table: &str, applied: &[i32]) -> Option<String> {
        match self {
            Self::Ours => None,
            Self::Absent if !applied.is_empty() => Some(format!(
                "{table}: no such table any more, so its stored offsets are lost. Restore it from the same \
                 backup as the target tables, or run: {}",
                oncesink_engine::command_hints::command("migrate")
            )),
            Self::Absent => Some(no_table(table)),
            Self::Recipe => Some(question(table)),
            Self::Other => Some(format!("{table} is not an offsets table; choose another name")),
        }
    }

    /// Whether an old table is to be renamed before ours is made; `form` is how a name is written.
    ///
    /// # Errors
    /// `Fatal` when a table of another kind has the name, when a table of the old recipe is there and `adopt` is not given, and the other way round.
    pub fn make_room(self, table: &str, form: &str, adopt: Option<Meaning>) -> Result<bool, Failure> {
        match (self, adopt) {
            (Self::Absent | Self::Ours, None) => Ok(false),
            (Self::Recipe, Some(_)) => Ok(true),
            (Self::Absent | Self::Ours, Some(_)) => {
                Err(Failure::fatal(format!("nothing to adopt: {table} is not a three-column offsets table")))
            }
            (Self::Recipe, None) => Err(Failure::fatal(question(table))),
            (Self::Other, _) => Err(Failure::fatal(format!(
                "{table} exists and is not an offsets table; choose another name with offsets = \"{form}\""
            ))),
        }
    }
}

/// What a person is asked.
fn question(table: &str) -> String {
    format!(
        "{table} is a three-column offsets table (topic, partition_id, last_offset) from another consumer. \
         To adopt it, specify what its offsets mean and which group they belong to: {}. The table is then \
         renamed and its rows are copied",
        oncesink_engine::command_hints::command("migrate --adopt next|processed --group G")
    )
}

/// A table of ours is not there.
pub fn no_table(table: &str) -> String {
    let [ours, dba] = ["migrate", "migrate --print"].map(oncesink_engine::command_hints::command);
    format!("{table}: no such table. Run: {ours} (for your DBA: {dba})")
}

/// The newest version that this release knows.
pub fn newest(migrations: &Migrations) -> i32 {
    migrations.versions.iter().map(|(version, _)| *version).max().unwrap_or(0)
}

/// What stands against a start, by the versions applied.
pub fn version_problem(table: &str, applied: &[i32], migrations: &Migrations) -> Option<String> {
    let stands = applied.iter().copied().max().unwrap_or(0);
    let newest = newest(migrations);
    if stands < OLDEST {
        return Some(format!(
            "{table} is at version {stands}, but this release needs {OLDEST} or later. Run: {}",
            oncesink_engine::command_hints::command("migrate")
        ));
    }
    (stands > newest).then(|| {
        format!(
            "{table} is at version {stands}, written by a newer release; this release supports up to \
             version {newest}. Run the newer release"
        )
    })
}

/// Our tables that must be there by the versions applied, that of the offsets first: none before the first migration.
pub fn made<'n>(offsets: &'n str, applied: &[i32]) -> impl Iterator<Item = &'n str> + use<'n> {
    let any = !applied.is_empty();
    let later = applied.contains(&COMPLETENESS_SINCE).then_some([COMPLETENESS, COMPLETE_UNTIL]);
    [offsets].into_iter().chain(BESIDE).filter(move |_| any).chain(later.into_iter().flatten())
}

/// A line for the migrations up to `version`, behind those applied `before`; `stood` says that the offsets table was there, and only the record of its version was not.
pub fn applied_line(table: &str, version: i32, before: &[i32], stood: bool) -> String {
    match before {
        [] if stood => format!("found {table} and recorded its version ({version})"),
        [] => format!("created {table} (version {version})"),
        _ => format!("upgraded {table} (version {version})"),
    }
}

/// Lines for tables that were made before, were lost, and are made again: what went with them, and what a person has to say now. `lost` are their names, that of
/// the offsets first, `shown` puts one with its place.
///
/// Why no start by the policy: the rows of what was read stand in their tables still. The record of topics outlives the offsets, so a partition that was begun has
/// no row where it must have one, and stops until a person says where it goes on.
pub fn again_lines(offsets: &str, lost: &[&str], shown: impl Fn(&str) -> String) -> Vec<String> {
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

/// An earlier adoption left its table.
pub fn in_the_way(place: &str) -> Failure {
    Failure::fatal(format!("{place} exists already, left by an earlier adoption; rename or drop it"))
}

/// A group that the tables can hold.
pub fn check_group(group: &str) -> Result<(), Failure> {
    let length = group.chars().count();
    if length == 0 || length > GROUP_MAX || group.contains('\0') {
        return Err(Failure::fatal(format!(
            "the group name has {length} characters, but must have 1 to {GROUP_MAX}"
        )));
    }
    Ok(())
}

/// One store is one group.
pub fn same_group(mine: &str, group: &str) -> Result<(), Failure> {
    if mine == group {
        return Ok(());
    }
    Err(Failure::fatal(format!("this store belongs to group {mine:?}, not to {group:?}")))
}

/// A topic has at most as many partitions as a column counts.
pub fn partition_count(offsets: &[i64]) -> Result<i32, Failure> {
    i32::try_from(offsets.len()).map_err(|_| Failure::fatal("more partitions than a topic can have"))
}
