//! Scenarios that check that a batch has the same effect as its records written one at a time. They cover
//! repeated keys, deletes and extreme values.

use oncesink_engine::Sink;

use super::super::message::TestRecord;
use super::super::report::{ScenarioFailure, ensure};
use super::super::subject::{ConnectorUnderTest, GROUP, TestTopic, same_rows};
use super::super::target::Target;

/// Writes the records in batches of `each`. Returns the resulting rows and the offsets of the dead letters.
async fn write_in_batches<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
    messages: &[TestRecord],
    each: i64,
) -> Result<(Vec<String>, Vec<i64>), ScenarioFailure> {
    let log = TestTopic { messages: [(0, messages.to_vec())].into(), ..TestTopic::default() };
    let rows = subject.oracle(&log, each).await?;
    let offset = subject.offset(0).await?;
    ensure(offset == log.len(0), "the stored offset to be past every record", || {
        format!("the stored offset is {offset}")
    })?;
    let kept = subject.target.dead_letters(GROUP).await?;
    let mut bad: Vec<i64> = kept.into_iter().map(|(_, offset)| offset).collect();
    bad.sort_unstable();
    Ok((rows, bad))
}

/// Checks that writing the records in one batch, or in batches of two or three, gives the same result as
/// writing them one at a time.
async fn compare_batch_sizes<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
    messages: &[TestRecord],
    what: &str,
) -> Result<(Vec<String>, Vec<i64>), ScenarioFailure> {
    let one_by_one = write_in_batches(subject, messages, 1).await?;
    for each in [messages.len() as i64, 2, 3] {
        let (rows, bad) = write_in_batches(subject, messages, each).await?;
        let when = format!("with {what} in batches of {each}, compared with batches of one");
        same_rows(&one_by_one.0, &rows, &when)?;
        ensure(
            bad == one_by_one.1,
            format!("{when}: bad records at the offsets {:?}", one_by_one.1),
            || format!("bad records at the offsets {bad:?}"),
        )?;
    }
    Ok(one_by_one)
}

/// Runs [`Scenario::SameKeyTwice`](crate::testing::Scenario::SameKeyTwice). Records with the same key appear
/// both next to each other and with other records in between.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn same_key_twice<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let again = |n: u64| match &subject.inputs.again {
        Some(make) => make(n),
        None => subject.message(n),
    };
    let first = |n: u64| subject.message(n);
    let messages = [first(1), first(2), again(1), first(3), first(4), again(4), again(2), again(1), first(1)];
    compare_batch_sizes(subject, &messages, "records of the same key").await.map(drop)
}

/// Runs [`Scenario::DeleteThenInsert`](crate::testing::Scenario::DeleteThenInsert). Tombstones appear before,
/// between and after the other records with their key.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn delete_then_insert<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let insert = |n: u64| subject.message(n);
    let delete = |n: u64| subject.message(n).without_value();
    let messages = [
        insert(1),
        delete(1),
        insert(1), // Key 1 ends with a row.
        insert(2),
        delete(2), // Key 2 ends without a row.
        delete(3),
        insert(3), // Key 3 is deleted before it exists.
        insert(4),
        delete(4),
        delete(4),
        insert(4),
        delete(4),
    ];
    compare_batch_sizes(subject, &messages, "deletes and inserts of the same key").await.map(drop)
}

/// Runs [`Scenario::Extremes`](crate::testing::Scenario::Extremes). The records from `Kit::extremes` must
/// produce the given rows, or be rejected where no row is given. The kit also generates records with extreme
/// numbers and strings. These must give the same result for every batch size, and must not make the connector
/// panic or fail.
///
/// # Errors
/// Returns a [`ScenarioFailure`] that describes the first failed check.
pub async fn extremes<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
) -> Result<(), ScenarioFailure> {
    let given = std::mem::take(&mut subject.inputs.extremes);
    let checked = given_extremes(subject, &given).await;
    subject.inputs.extremes = given;
    checked?;
    let made = with_extreme_values(&subject.message(1));
    ensure(!made.is_empty() || !subject.inputs.extremes.is_empty(), "records with extreme values", || {
        "the test records are not JSON objects, so the kit cannot derive any. Provide some with \
             .extremes(..)"
            .to_owned()
    })?;
    compare_batch_sizes(subject, &made, "extreme values").await.map(drop)
}

async fn given_extremes<T: Target, K: Sink<T::Store>>(
    subject: &mut ConnectorUnderTest<T, K>,
    given: &[(TestRecord, Option<String>)],
) -> Result<(), ScenarioFailure> {
    if given.is_empty() {
        return Ok(());
    }
    let messages: Vec<TestRecord> = given.iter().map(|(message, _)| message.clone()).collect();
    let (rows, bad) = compare_batch_sizes(subject, &messages, "the records of .extremes(..)").await?;
    let mut expected: Vec<String> = given.iter().filter_map(|(_, row)| row.clone()).collect();
    expected.sort_unstable();
    same_rows(&expected, &rows, "with the records and rows given to .extremes(..)")?;
    let mut refused = Vec::new();
    for (offset, (_, row)) in given.iter().enumerate() {
        if row.is_none() {
            refused.push(offset as i64);
        }
    }
    ensure(bad == refused, format!("bad records at the offsets {refused:?}"), || {
        format!("bad records at the offsets {bad:?}")
    })
}

/// Returns copies of a JSON object, each with one number or string replaced by an extreme value.
fn with_extreme_values(message: &TestRecord) -> Vec<TestRecord> {
    let object = message.value.as_deref().and_then(|value| serde_json::from_slice(value).ok());
    let Some(serde_json::Value::Object(object)) = object else { return Vec::new() };

    let long = format!("\"{}\"", "x".repeat(70_000));
    let texts = [
        "\"\"",
        "\" \"",
        "\"\\u0000\"",
        "\"it's; -- \\\"quoted\\\" \\\\ %s ${x}\"",
        "\"\u{1F600}\u{10FFFF}\"",
        "\"NULL\"",
        "null",
        &long,
    ];
    let numbers = [
        "0",
        "-1",
        "9223372036854775807",
        "-9223372036854775808",
        "9223372036854775808",
        "18446744073709551616",
        "1.5",
        "-0.0",
        "1e300",
        "1e-300",
        "0.1234567890123456789",
        "null",
    ];

    let mut made = Vec::new();
    for (name, value) in &object {
        let replacements: &[&str] = match value {
            serde_json::Value::Number(_) => &numbers,
            serde_json::Value::String(_) => &texts,
            _ => continue,
        };
        for replacement in replacements {
            // Build the JSON as text, so that numbers too large for any Rust type reach the connector intact.
            let fields: Vec<String> = object
                .iter()
                .map(|(other, value)| {
                    let value = if other == name { (*replacement).to_owned() } else { value.to_string() };
                    format!("{}:{value}", serde_json::Value::from(other.as_str()))
                })
                .collect();
            made.push(TestRecord {
                value: Some(format!("{{{}}}", fields.join(",")).into_bytes()),
                ..message.clone()
            });
        }
    }
    made
}
