//! The table `docks`, which gets columns whose old values Debezium omits or misstates.
//!
//! The sink has to ask about each of them. It is answered as a user would, with the value that the oldest row
//! has in the source. A value that it assumes wrongly makes the copy differ.

use oncesink_test_support::Servers;

use super::Origin;
use super::capture::Recording;
use super::copies::{compare, configuration, errors, run_to_end};
use super::topics::{Feed, Topics};
use crate::place::{Kind, Place};

/// The name by which `--variants` selects this copy.
pub(super) const VARIANT: &str = "new_columns";

/// Each new column with its type in Postgres, and in MySQL if that has such a type.
const NEW_COLUMNS: [(&str, &str, Option<&str>); 5] = [
    ("fee", "numeric DEFAULT 7", Some("numeric DEFAULT 7")),
    ("seal", "bytea DEFAULT 'ab'", Some("varbinary(8) DEFAULT 'ab'")),
    ("ref", "text NOT NULL DEFAULT 'usr_' || 'x'", Some("varchar(8) NOT NULL DEFAULT (concat('usr_', 'x'))")),
    ("made", "timestamp(0) NOT NULL DEFAULT now()", Some("datetime NOT NULL DEFAULT CURRENT_TIMESTAMP")),
    ("tags", "text[] DEFAULT '{}'", None),
];

fn new_columns(source: Kind) -> impl Iterator<Item = (&'static str, &'static str)> {
    NEW_COLUMNS.into_iter().filter_map(move |(name, in_postgres, in_mysql)| match source {
        Kind::Postgres => Some((name, in_postgres)),
        Kind::Mysql => Some((name, in_mysql?)),
    })
}

/// Returns the statements that create the table and the rows of the snapshot.
pub(super) fn beginning(history: &str) -> [String; 2] {
    [create(history), format!("INSERT INTO docks_{history} VALUES (0, 'oldest'), (1, 'old')")]
}

fn create(history: &str) -> String {
    format!("CREATE TABLE docks_{history} (id integer PRIMARY KEY, name varchar(20) NOT NULL)")
}

/// Returns the statements that run after the snapshot. The last column has a constant default.
pub(super) fn changes(origin: Origin, seed: u64) -> Vec<String> {
    let table = format!("docks_{}", origin.history(seed));
    let mut columns = Vec::from_iter(new_columns(origin.kind()));
    let first = seed as usize % columns.len();
    columns.rotate_left(first);
    columns.push(("tier", "varchar(8) NOT NULL DEFAULT 'basic'"));

    let mut statements = Vec::new();
    for (id, (name, definition)) in (2..).zip(columns) {
        statements.push(format!("ALTER TABLE {table} ADD {name} {definition}"));
        statements.push(format!("INSERT INTO {table} (id, name) VALUES ({id}, '{name}')"));
    }
    statements.push(format!("UPDATE {table} SET tier = 'gold' WHERE id = 1"));
    statements
}

/// Returns the statements that rename the last column. The connector must have caught up, because it reads
/// the default of a column from the current catalog of Postgres.
pub(super) fn rename(history: &str) -> [String; 2] {
    [
        format!("ALTER TABLE docks_{history} RENAME COLUMN tier TO plan"),
        format!("INSERT INTO docks_{history} (id, name) VALUES (20, 'newest')"),
    ]
}

/// Returns the query for the rows of a history on a server of this kind. The new columns come first.
pub(super) fn query(origin: Origin, history: &str, server: Kind) -> String {
    let columns = new_columns(origin.kind()).map(|(name, _)| match (name, server) {
        ("seal", Kind::Postgres) => "encode(seal, 'escape')",
        ("seal", Kind::Mysql) => "CAST(seal AS char)",
        _ => name,
    });
    format!("SELECT {}, plan, id, name FROM docks_{history}", Vec::from_iter(columns).join(", "))
}

/// Copies the docks of these histories into Postgres, and describes the result.
pub(super) async fn copy(
    servers: &Servers,
    topics: &Topics,
    recording: &Recording,
) -> Result<String, String> {
    let Topics { origin, histories, .. } = topics;
    let place = Place::in_postgres(servers.postgres(), "copy").await;
    place.execute(&Vec::from_iter(histories.iter().map(|history| create(history)))).await;

    let mapping = r#"{ format = "debezium", table = "docks_${topic[1]}", unknown_fields = "add" }"#;
    let file = configuration(servers, &place, topics, Feed::Docks, mapping);
    let mut answered = Vec::new();
    while let Err(log) = run_to_end(&file).await {
        // The log escapes quotes, and also has the statements that the sink has run itself.
        let stops =
            String::from_iter(log.lines().filter(|line| line.contains("decision "))).replace('\\', "");
        let answers = histories.iter().filter_map(|history| answer(&stops, *origin, history, recording));
        let answers = Vec::from_iter(answers.filter(|answer| !answered.contains(answer)));
        if answers.is_empty() {
            return Err(format!("it has stopped without a new answer: {}", errors(&log)));
        }
        place.execute(&answers).await;
        answered.extend(answers);
    }

    let queries = histories.iter().map(|history| {
        let [source, copy] = [origin.kind(), Kind::Postgres].map(|server| query(*origin, history, server));
        (format!("docks_{history}"), source, copy)
    });
    let count = compare(&place, recording, queries).await?;
    Ok(format!("{count} rows are equal after {} answers", answered.len()))
}

/// Returns the first statement that the log has for the table of a history, with the true default.
fn answer(log: &str, origin: Origin, history: &str, recording: &Recording) -> Option<String> {
    let mut statements = log.split("ALTER TABLE ").skip(1).filter_map(|rest| Some(rest.split_once(';')?.0));
    let printed = statements.find(|statement| statement.contains(&format!("docks_{history}\"")))?;
    let Some((addition, _)) = printed.split_once(" DEFAULT ") else {
        return Some(format!("ALTER TABLE {printed}"));
    };

    let rows = recording.rows.get(&query(origin, history, origin.kind()))?;
    let oldest = rows.iter().find(|row| row.last() == Some(&Some("oldest".to_owned())))?;
    let column =
        new_columns(origin.kind()).position(|(name, _)| addition.contains(&format!("\"{name}\"")))?;
    Some(format!("ALTER TABLE {addition} DEFAULT '{}'", oldest[column].as_deref()?))
}
