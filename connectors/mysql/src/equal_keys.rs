//! Asks the server which keys of a batch are equal under their collation, if we cannot decide that ourselves.
//!
//! Invariant: afterwards, no batch has two rows whose keys the server considers equal. Otherwise, a key that
//! is written in one spelling and deleted in another would be processed in byte order instead of record
//! order. Usually we can compare all keys ourselves, and no query is needed.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write;

use oncesink_engine::SinkError;
use oncesink_sql::plan::{EqualKeys, SelectedRows, WriteTarget};
use sqlx::Row;

use crate::catalog::Table;
use crate::changes::{BatchChanges, TableChanges};
use crate::store::Tx;
use crate::store::script::Command;
use crate::types::{Collation, ColumnType};

/// The target size of one query in bytes. It is below any usable value of `max_allowed_packet`.
const QUERY_BYTES: usize = 256 * 1024;

/// Asks the server about the keys of a plan that we cannot compare ourselves, and returns those that are
/// equal.
///
/// # Errors
/// Returns the classified database error.
pub(crate) async fn find(
    tx: &mut Tx,
    targets: &[WriteTarget<Table>],
    plan: &BatchChanges,
) -> Result<EqualKeys, SinkError> {
    let mut same = EqualKeys::default();
    // Handle all writes to a target together, because keys from different writes may turn out equal.
    let uncertain: BTreeSet<usize> = plan
        .table_changes
        .iter()
        .filter(|table_changes| table_changes.target < targets.len() && is_uncertain(table_changes))
        .map(|table_changes| table_changes.target)
        .collect();
    let mut all: Vec<_> =
        uncertain.into_iter().map(|index| (index, keys(plan, index, &targets[index]))).collect();
    all.retain(|(_, keys)| keys.len() > 1);

    let mut alike = alike(tx, targets, &all).await?;
    while !alike.is_empty() {
        let mut equal = equal(tx, targets, &alike).await?.into_iter();
        // Keys that differ from the first may still equal each other, so they stay for another round.
        for (index, keys) in &mut alike {
            let first = keys.remove(0);
            keys.retain(|key| match equal.next() {
                Some(true) => {
                    same.add(*index, key, first);
                    false
                }
                _ => true,
            });
        }
        alike.retain(|(_, keys)| keys.len() > 1);
    }
    Ok(same)
}

/// Keys that may be equal, with the index of their target.
type Candidates<'k> = (usize, Vec<&'k Vec<u8>>);

/// Pairs the first key with each of the others.
fn with_first<'k>(keys: &[&'k Vec<u8>]) -> Vec<[&'k Vec<u8>; 2]> {
    let Some((first, others)) = keys.split_first() else { return Vec::new() };
    others.iter().map(|key| [*key, *first]).collect()
}

fn chosen(table_changes: &TableChanges) -> impl Iterator<Item = SelectedRows<'_>> {
    std::iter::once(table_changes.changes.deletes())
        .chain(table_changes.changes.groups())
        .chain(table_changes.changes.updates())
}

/// Returns whether any key could equal another in a way that we cannot determine ourselves.
fn is_uncertain(table_changes: &TableChanges) -> bool {
    let loose: Vec<usize> = table_changes
        .key
        .iter()
        .copied()
        .filter(|column| table_changes.table.kind(*column).is_some_and(ColumnType::has_inexact_equality))
        .collect();
    !loose.is_empty()
        && chosen(table_changes).any(|chosen| {
            loose.iter().any(|column| {
                let nth = chosen.group.columns.binary_search(column).unwrap_or(usize::MAX);
                let mut cells = (0..chosen.len()).filter_map(|row| chosen.cells(row).nth(nth).flatten());
                table_changes.table.kind(*column).is_some_and(|kind| cells.any(|cell| !kind.is_certain(cell)))
            })
        })
}

/// Returns the distinct keys of a target, in the normalized form that a batch compares.
fn keys(plan: &BatchChanges, index: usize, target: &WriteTarget<Table>) -> Vec<Vec<u8>> {
    let mut keys: Vec<Vec<u8>> = Vec::new();
    for chosen in
        plan.table_changes.iter().filter(|table_changes| table_changes.target == index).flat_map(chosen)
    {
        for row in chosen.rows {
            let mut key = Vec::new();
            target.key_of(chosen.group, *row, &mut key);
            keys.push(key);
        }
    }
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// Groups the keys to which the server gives the same collation weights. Equal keys are always in the same
/// group.
async fn alike<'k>(
    tx: &mut Tx,
    targets: &[WriteTarget<Table>],
    all: &'k [(usize, Vec<Vec<u8>>)],
) -> Result<Vec<Candidates<'k>>, SinkError> {
    let mut commands = Vec::new();
    for (index, keys) in all {
        let rows: Vec<[&Vec<u8>; 1]> = keys.iter().map(|key| [key]).collect();
        commands.extend(queries(&targets[*index], &digest(&targets[*index], weights(keys)), &rows));
    }
    let mut digests = evaluate::<Vec<u8>>(tx, &commands).await?.into_iter();
    let mut candidates = Vec::new();
    for (index, keys) in all {
        let mut alike: HashMap<Vec<u8>, Vec<&Vec<u8>>> = HashMap::new();
        for (key, digest) in keys.iter().zip(&mut digests) {
            alike.entry(digest).or_default().push(key);
        }
        candidates.extend(alike.into_values().filter(|keys| keys.len() > 1).map(|keys| (*index, keys)));
    }
    Ok(candidates)
}

/// Asks the server whether the first key of each group equals each of the others. The weights are not enough,
/// because some collations give different characters the same weight.
async fn equal(
    tx: &mut Tx,
    targets: &[WriteTarget<Table>],
    candidates: &[Candidates<'_>],
) -> Result<Vec<bool>, SinkError> {
    let mut commands = Vec::new();
    for groups in candidates.chunk_by(|one, next| one.0 == next.0) {
        let target = &targets[groups[0].0];
        let columns = texts(target).map(|(nth, collation)| {
            let [one, other] = [0, 1].map(|key| collated(&alias(key, nth), collation));
            format!("{one} = {other}")
        });
        let pairs: Vec<[&Vec<u8>; 2]> = groups.iter().flat_map(|(_, keys)| with_first(keys)).collect();
        commands.extend(queries(target, &columns.collect::<Vec<_>>().join(" AND "), &pairs));
    }
    let answers: Vec<Option<i64>> = evaluate(tx, &commands).await?;
    Ok(answers.into_iter().map(|equal| equal == Some(1)).collect())
}

/// Runs queries, and returns the first column of all their rows.
async fn evaluate<T>(tx: &mut Tx, commands: &[Command<'_>]) -> Result<Vec<T>, sqlx::Error>
where
    T: for<'r> sqlx::Decode<'r, sqlx::MySql>,
{
    let replies = tx.run(commands).await.all()?;
    replies.iter().flat_map(|reply| &reply.rows).map(|row| row.try_get_unchecked(0)).collect()
}

/// Returns the queries that evaluate an expression for each row of keys.
fn queries<const KEYS: usize>(
    target: &WriteTarget<Table>,
    expression: &str,
    rows: &[[&Vec<u8>; KEYS]],
) -> Vec<Command<'static>> {
    let places = (0..KEYS).flat_map(|key| (0..target.key.len()).map(move |nth| (key, nth)));
    let columns = places.map(|(key, nth)| format!("{} LONGTEXT PATH '$[{key}][{nth}]'", alias(key, nth)));
    let columns = columns.collect::<Vec<_>>().join(", ");

    let mut queries = Vec::new();
    let mut asked = String::new();
    let mut rows = rows.iter().peekable();
    while let Some(row) = rows.next() {
        for (nth, key) in row.iter().enumerate() {
            asked.push_str(match (nth, asked.is_empty()) {
                (0, true) => "[[",
                (0, false) => ",[",
                _ => ",",
            });
            append(key, &mut asked);
        }
        asked.push(']');
        if asked.len() < QUERY_BYTES && rows.peek().is_some() {
            continue;
        }

        asked.push(']');
        queries.push(Command::query(format!(
            "SELECT {expression} FROM JSON_TABLE('{asked}', '$[*]' COLUMNS (n FOR ORDINALITY, {columns})) AS k ORDER BY n"
        )));
        asked.clear();
    }
    queries
}

/// Returns the alias of one column of one key in the query.
fn alias(key: usize, nth: usize) -> String {
    format!("k{key}_{nth}")
}

/// Returns a number of weights that is enough for the longest key, since a character has at most 18.
fn weights(keys: &[Vec<u8>]) -> usize {
    const OF_A_CHARACTER: usize = 18;
    let longest = keys.iter().map(Vec::len).max().unwrap_or_default();
    longest * OF_A_CHARACTER
}

/// Returns the text columns of a key, each with its position in the key and its collation.
fn texts(target: &WriteTarget<Table>) -> impl Iterator<Item = (usize, &Collation)> {
    target.key.iter().enumerate().filter_map(|(nth, column)| match target.table.kind(*column) {
        Some(ColumnType::Text(text)) => Some((nth, text.collation.as_ref()?)),
        _ => None,
    })
}

/// Returns an expression that converts a hexadecimal text to the column's character set and collation.
pub(crate) fn collated(place: &str, collation: &Collation) -> String {
    let Collation { charset, name, .. } = collation;
    format!("CONVERT(CONVERT(UNHEX({place}) USING utf8mb4) USING {charset}) COLLATE {name}")
}

/// Returns an expression for a digest that is the same for equal keys, and almost never for others. It hashes
/// the weights of text columns and the bytes of all other columns.
///
/// If trailing spaces are ignored, so is a space before characters without weight, which we cannot trim
/// ourselves. All texts are therefore padded with spaces, and the trailing space weights are then trimmed.
/// MariaDB pads by weights and MySQL by characters, where a character with two weights leaves more padding.
///
/// Texts that are too long for the server to weigh all get the same digest. A text with characters outside
/// the character set would turn into question marks, so its bytes are hashed instead. It is rejected when it
/// is written.
fn digest(target: &WriteTarget<Table>, weights: usize) -> String {
    let mut columns: Vec<String> =
        (0..target.key.len()).map(|nth| format!("SHA2({}, 256)", alias(0, nth))).collect();
    for (nth, collation) in texts(target) {
        let Collation { charset, name, .. } = collation;
        let text = collated(&alias(0, nth), collation);
        let mut weight = format!("WEIGHT_STRING({text} AS CHAR({weights}))");
        if collation.pads {
            let blank = format!("WEIGHT_STRING(CONVERT(' ' USING {charset}) COLLATE {name})");
            weight = format!("TRIM(TRAILING {blank} FROM {weight})");
        }
        if let Some(column) = columns.get_mut(nth) {
            let known = format!("CHAR_LENGTH(REPLACE({text}, '?', ''))");
            let all =
                format!("CHAR_LENGTH(REPLACE(CONVERT(UNHEX({}) USING utf8mb4), '?', ''))", alias(0, nth));
            *column = format!("IF({known} < {all}, {column}, COALESCE(SHA2({weight}, 256), ''))");
        }
    }
    format!("CONCAT({})", columns.join(", "))
}

/// Appends a key's columns as a JSON array of hexadecimal strings, which no character set or escaping can
/// change.
fn append(key: &[u8], out: &mut String) {
    let mut rest = key;
    out.push('[');
    while let Some((length, after)) = rest.split_first_chunk::<4>() {
        let (form, after) =
            after.split_at_checked(u32::from_be_bytes(*length) as usize).unwrap_or((after, &[]));
        if !std::ptr::eq(rest, key) {
            out.push(',');
        }
        out.push('"');
        for byte in form {
            // Writing to a String cannot fail.
            let _ = write!(out, "{byte:02X}");
        }
        out.push('"');
        rest = after;
    }
    out.push(']');
}
