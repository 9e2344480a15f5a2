//! Which keys of a batch the server takes for one, where we cannot know it: texts in which its collation sees no difference.
//!
//! Invariant: after this no batch has two rows that the server takes for equal; without it a key that is written in one spelling and deleted in another would end in the
//! order of bytes instead of that of the records. Keys that are all certain, which is the usual case, are compared by us, and nobody is asked.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write;

use oncesink_engine::SinkError;
use oncesink_sql::plan::{Chosen, Same, Target};
use sqlx::Row;

use crate::catalog::{Collation, Kind, Table};
use crate::sink::{Plan, Work};
use crate::store::Tx;

/// Bytes of one question: below any server's packet limit that could take a row at all.
const ASK_BYTES: usize = 256 * 1024;

/// Asks the server about the keys of a plan that are not certain.
///
/// # Errors
/// The server's, by class.
pub(crate) async fn ask(tx: &mut Tx, targets: &[Target<Table>], plan: &Plan) -> Result<Same, SinkError> {
    let mut same = Same::default();
    // All turns of a target at once: the answer may bring keys of different turns together.
    let uncertain: BTreeSet<usize> =
        plan.work.iter().filter(|work| is_uncertain(work)).map(|work| work.target).collect();
    for index in uncertain {
        let target = &targets[index];
        let keys = keys(plan, index, target);
        let mut alike = alike(tx, target, &keys).await?;
        while !alike.is_empty() {
            let pairs: Vec<[&Vec<u8>; 2]> = alike.iter().flat_map(|keys| with_first(keys)).collect();
            let mut equal = equal(tx, target, &pairs).await?.into_iter();
            // Who is not the first one's may still be one key with others of the same weights.
            for keys in &mut alike {
                let first = keys.remove(0);
                keys.retain(|key| match equal.next() {
                    Some(true) => {
                        same.add(index, key, first);
                        false
                    }
                    _ => true,
                });
            }
            alike.retain(|keys| keys.len() > 1);
        }
    }
    Ok(same)
}

/// Each key but the first together with that one.
fn with_first<'k>(keys: &[&'k Vec<u8>]) -> Vec<[&'k Vec<u8>; 2]> {
    let Some((first, others)) = keys.split_first() else { return Vec::new() };
    others.iter().map(|key| [*key, *first]).collect()
}

fn chosen(work: &Work) -> impl Iterator<Item = Chosen<'_>> {
    std::iter::once(work.changes.deletes()).chain(work.changes.groups()).chain(work.changes.updates())
}

/// Whether some key may be another one's in a form that we do not know.
fn is_uncertain(work: &Work) -> bool {
    let loose: Vec<usize> = work
        .key
        .iter()
        .copied()
        .filter(|column| work.table.kind(*column).is_some_and(Kind::is_loose))
        .collect();
    !loose.is_empty()
        && chosen(work).any(|chosen| {
            loose.iter().any(|column| {
                let nth = chosen.group.columns.binary_search(column).unwrap_or(usize::MAX);
                let mut cells = (0..chosen.len()).filter_map(|row| chosen.cells(row).nth(nth).flatten());
                work.table.kind(*column).is_some_and(|kind| cells.any(|cell| !kind.is_certain(cell)))
            })
        })
}

/// The different keys, in the form in which a batch compares them.
fn keys(plan: &Plan, index: usize, target: &Target<Table>) -> Vec<Vec<u8>> {
    let mut keys: Vec<Vec<u8>> = Vec::new();
    for chosen in plan.work.iter().filter(|work| work.target == index).flat_map(chosen) {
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

/// Keys that may be one for the server, since it gives them the same weights: all that are one are together.
async fn alike<'k>(
    tx: &mut Tx,
    target: &Target<Table>,
    keys: &'k [Vec<u8>],
) -> Result<Vec<Vec<&'k Vec<u8>>>, SinkError> {
    if keys.len() < 2 {
        return Ok(Vec::new());
    }
    let rows: Vec<[&Vec<u8>; 1]> = keys.iter().map(|key| [key]).collect();
    let digests: Vec<Vec<u8>> = answers(tx, target, &digest(target, weights(keys)), &rows).await?;
    let mut alike: HashMap<Vec<u8>, Vec<&Vec<u8>>> = HashMap::new();
    for (key, digest) in keys.iter().zip(digests) {
        alike.entry(digest).or_default().push(key);
    }
    Ok(alike.into_values().filter(|keys| keys.len() > 1).collect())
}

/// Whether the server takes the two keys of each pair for equal. Its word is this one, and not the weights: under some collations different characters have the same.
async fn equal(tx: &mut Tx, target: &Target<Table>, pairs: &[[&Vec<u8>; 2]]) -> Result<Vec<bool>, SinkError> {
    let columns = texts(target).map(|(nth, collation)| {
        let [one, other] = [0, 1].map(|key| collated(&place(key, nth), collation));
        format!("{one} = {other}")
    });
    let equal = columns.collect::<Vec<_>>().join(" AND ");
    let answers: Vec<Option<i64>> = answers(tx, target, &equal, pairs).await?;
    Ok(answers.into_iter().map(|equal| equal == Some(1)).collect())
}

/// What the server makes of an expression for each row of keys.
async fn answers<T, const KEYS: usize>(
    tx: &mut Tx,
    target: &Target<Table>,
    expression: &str,
    rows: &[[&Vec<u8>; KEYS]],
) -> Result<Vec<T>, SinkError>
where
    T: for<'r> sqlx::Decode<'r, sqlx::MySql> + sqlx::Type<sqlx::MySql>,
{
    let places = (0..KEYS).flat_map(|key| (0..target.key.len()).map(move |nth| (key, nth)));
    let columns = places.map(|(key, nth)| format!("{} LONGTEXT PATH '$[{key}][{nth}]'", place(key, nth)));
    let sql = format!(
        "SELECT {expression} FROM JSON_TABLE(CONVERT(? USING utf8mb4), '$[*]' COLUMNS (n FOR ORDINALITY, {})) AS k ORDER BY n",
        columns.collect::<Vec<_>>().join(", ")
    );
    let mut answers = Vec::with_capacity(rows.len());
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
        if asked.len() < ASK_BYTES && rows.peek().is_some() {
            continue;
        }
        asked.push(']');
        for answer in sqlx::query(&sql).bind(&asked).fetch_all(tx.sql()).await? {
            answers.push(answer.try_get_unchecked(0)?);
        }
        asked.clear();
    }
    Ok(answers)
}

/// The name of a column of a key within the question.
fn place(key: usize, nth: usize) -> String {
    format!("k{key}_{nth}")
}

/// Weights of one key that cannot be cut off: a character has eighteen at most. Few different numbers, so that statements stay prepared.
fn weights(keys: &[Vec<u8>]) -> usize {
    const OF_A_CHARACTER: usize = 18;
    let longest = keys.iter().map(Vec::len).max().unwrap_or_default();
    (longest * OF_A_CHARACTER).next_power_of_two()
}

/// The columns of a key whose texts the server compares by a collation, by their places in it.
fn texts(target: &Target<Table>) -> impl Iterator<Item = (usize, &Collation)> {
    target.key.iter().enumerate().filter_map(|(nth, column)| match target.table.kind(*column) {
        Some(Kind::Text(text)) => Some((nth, text.collation.as_ref()?)),
        _ => None,
    })
}

/// A text as the column has it.
fn collated(place: &str, collation: &Collation) -> String {
    let Collation { charset, name, .. } = collation;
    format!("CONVERT(CONVERT(UNHEX({place}) USING utf8mb4) USING {charset}) COLLATE {name}")
}

/// The same for keys that are equal, and nearly always for no others: of a text's weights, and of other columns as they are, a digest is enough.
///
/// Where blanks at the end mean nothing, a blank before characters that have no weight means nothing either, and is at no end that we could cut off. So all are
/// filled up with blanks, by weights on MariaDB and by characters on MySQL, where a character of two weights leaves more of them: these are cut off again. What
/// is too long for the server to weigh is alike. A text that the character set lacks would be question marks: it is only itself, and refused when it is written.
fn digest(target: &Target<Table>, weights: usize) -> String {
    let mut columns: Vec<String> =
        (0..target.key.len()).map(|nth| format!("SHA2({}, 256)", place(0, nth))).collect();
    for (nth, collation) in texts(target) {
        let Collation { charset, name, .. } = collation;
        let text = collated(&place(0, nth), collation);
        let mut weight = format!("WEIGHT_STRING({text} AS CHAR({weights}))");
        if collation.pads {
            let blank = format!("WEIGHT_STRING(CONVERT(' ' USING {charset}) COLLATE {name})");
            weight = format!("TRIM(TRAILING {blank} FROM {weight})");
        }
        if let Some(column) = columns.get_mut(nth) {
            let known = format!("CHAR_LENGTH(REPLACE({text}, '?', ''))");
            let all =
                format!("CHAR_LENGTH(REPLACE(CONVERT(UNHEX({}) USING utf8mb4), '?', ''))", place(0, nth));
            *column = format!("IF({known} < {all}, {column}, COALESCE(SHA2({weight}, 256), ''))");
        }
    }
    format!("CONCAT({})", columns.join(", "))
}

/// A key's columns as a JSON array of hexadecimal digits, which no character set and no escape can touch.
fn append(key: &[u8], out: &mut String) {
    let mut rest = key;
    out.push('[');
    while let Some((length, behind)) = rest.split_first_chunk::<4>() {
        let (form, behind) =
            behind.split_at_checked(u32::from_be_bytes(*length) as usize).unwrap_or((behind, &[]));
        if !std::ptr::eq(rest, key) {
            out.push(',');
        }
        out.push('"');
        for byte in form {
            // Writing to a String cannot fail.
            let _ = write!(out, "{byte:02X}");
        }
        out.push('"');
        rest = behind;
    }
    out.push(']');
}
