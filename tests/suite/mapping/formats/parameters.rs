//! One amount or instant gives the same result in a computed column and in custom SQL, however it is spelled
//! and encoded.
//!
//! The exceptions are an integer that is divided by an integer, and the conversion of a parameter to text.

use oncesink::Sink;
use oncesink::store::Store;
use oncesink_test_support::SeededRandom;
use serde_json::{Value, json};

use super::datum::Datum;
use super::encode::{Format, TOPIC};
use crate::mapping::behaviour::CaseDatabase;
use crate::mapping::behaviour::mysql::Mysql;
use crate::mapping::behaviour::postgres::Postgres;
use crate::mapping::behaviour::sqlite::Sqlite;

/// The same value in one spelling, with the result that it must give.
type Spelled = (Datum, i64);

/// Records that are written with the same expression and options.
struct Trial<'t> {
    /// The expression, whose parameter is `:v`.
    sql: &'t str,
    /// The options of that parameter.
    options: Value,
    formats: &'t [Format],
    values: &'t [Spelled],
}

/// Two tables, which get the result `r` from a computed column and from custom SQL.
struct Tables<D> {
    database: D,
    /// An expression that turns `r` into a whole number.
    as_number: &'static str,
}

impl<D: CaseDatabase> Tables<D> {
    const NAMES: [&str; 2] = ["computed", "custom"];

    async fn new(result_type: &str, as_number: &'static str) -> Self {
        let ddl =
            Self::NAMES.map(|name| D::dialect(&format!("CREATE TABLE {name} (id integer, r {result_type})")));
        Self { database: D::new("parameters", &[&ddl[0], &ddl[1]]).await, as_number }
    }

    /// Writes the values of a trial in one format to both tables.
    async fn write(&self, trial: &Trial<'_>, format: Format) -> Result<(), String> {
        let Trial { sql, options, .. } = trial;
        let mappings = json!({ "table": [
            { "table": "computed", "by_name": true, "columns": { "r": { "sql": sql }, "v": options } },
            { "sql": format!("INSERT INTO custom VALUES (:id, {sql})"), "by_name": true, "columns": { "v": options } },
        ] });
        let record = |(id, (value, _)): (i64, &Spelled)| {
            Datum::record([("id", Datum::Integer(id)), ("v", value.clone())])
        };
        let mut batch = format.batch(&Vec::from_iter((0..).zip(trial.values).map(record)));

        let store = self.database.store();
        let session = store.connect().await.unwrap();
        let mut tx = store.begin(session, <D::Sink as Sink<D::Store>>::STATEMENTS).await.unwrap();
        let config = serde_json::from_str(&mappings.to_string()).unwrap();
        let sink = D::Sink::open(config, &[TOPIC.to_owned()], &mut tx).await.unwrap();

        let written = async {
            batch.set_encoded(sink.encode(&batch)?);
            sink.write(&mut tx, &batch).await
        };
        if let Err(error) = written.await {
            store.rollback(tx).await;
            return Err(format!("{error:?}"));
        }

        store.guard(&mut tx).await.unwrap();
        store.commit(tx).await.unwrap_or_else(|error| panic!("COMMIT: {error:?}"));
        Ok(())
    }

    /// Returns a message for each format and table in which a value has another result than it should.
    async fn differences(&self, trial: &Trial<'_>) -> Vec<String> {
        let mut differences = Vec::new();
        for format in trial.formats {
            let context = format!("{}, {}, {format:?}", trial.sql, trial.options);
            self.database.execute("DELETE FROM computed; DELETE FROM custom").await;
            if let Err(error) = self.write(trial, *format).await {
                differences.push(format!("{context}: {error}"));
                continue;
            }

            for table in Self::NAMES {
                let query = format!("SELECT round({}) FROM {table} ORDER BY id", self.as_number);
                let results = self.database.rows(&query).await;
                assert_eq!(results.len(), trial.values.len(), "{context}, {table}");

                let mut pairs = trial.values.iter().zip(&results);
                let wrong = pairs.find(|((_, expected), result)| result.parse() != Ok(*expected as f64));
                differences.extend(wrong.map(|wrong| format!("{context}, {table}: {wrong:?}")));
            }
        }
        differences
    }
}

/// Returns amounts in cents, of which every other one is whole.
fn amounts() -> Vec<i64> {
    let mut random = SeededRandom::new(0);
    let mut amounts = vec![0, 1000, 1001, -500, 1];
    for unit in [1, 100].repeat(4) {
        let digits = random.within(1..8) as u32;
        amounts.push(random.within(0..10_u64.pow(digits)) as i64 * unit * random.choose(&[1, -1]));
    }
    amounts
}

/// Returns the spellings of an amount as a number, and as a string. Only `with_integers` includes `10`.
fn amount_spellings(cents: i64, with_integers: bool) -> [Vec<Datum>; 2] {
    let amount = cents as f64 / 100.0;
    let mut numbers = vec![Datum::Decimal(cents, 2), Datum::Decimal(cents * 100, 4), Datum::Double(amount)];
    let mut strings = vec![format!("{amount:.2}"), format!("{amount:+.3}"), format!("{cents}e-2")];

    if with_integers && cents % 100 == 0 {
        numbers.extend([Datum::Integer(cents / 100), Datum::Decimal(cents / 100, 0)]);
        strings.push(format!("{}", cents / 100));
    }
    [numbers, strings.into_iter().map(Datum::Text).collect()]
}

/// `parameter` is the SQL for the amount. Postgres needs a cast, or it infers an integer from `:v * 19`.
async fn amounts_agree<D: CaseDatabase>(parameter: &str) {
    let tables = Tables::<D>::new("decimal(20,4)", "r * 10000").await;
    let mut differences = Vec::new();

    // Each expression multiplies the amount by a percentage.
    for (operation, percent, with_integers) in
        [("* 3", 300, true), ("* 19 / 100.0", 19, true), ("* 19 / 100", 19, false)]
    {
        let mut numbers = Vec::new();
        let mut strings = Vec::new();
        for cents in amounts() {
            let with_result = |spelling| (spelling, cents * percent);
            let [as_numbers, as_strings] = amount_spellings(cents, with_integers);
            numbers.extend(as_numbers.into_iter().map(with_result));
            strings.extend(as_strings.into_iter().map(with_result));
        }

        let sql = format!("{parameter} {operation}");
        let all = [numbers.clone(), strings].concat();
        for (options, values) in [(json!({ "from": "value.v" }), &numbers), (json!({ "as": "number" }), &all)]
        {
            let trial = Trial { sql: &sql, options, formats: &Format::ALL, values };
            differences.extend(tables.differences(&trial).await);
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Returns instants in milliseconds, including a whole second and an hour that occurs twice in Europe.
fn instants() -> Vec<i64> {
    let mut random = SeededRandom::new(0);
    let mut instants = vec![1_796_040_000_000, 1_792_889_400_500, 1_792_890_600_001];
    instants.extend((0..5).map(|_| random.within(1000..2_000_000_000_000) as i64));
    instants
}

/// Returns an instant in ISO 8601, with this offset in minutes.
fn iso_text(millis: i64, minutes: i32) -> Datum {
    let offset = jiff::tz::Offset::from_seconds(minutes * 60).unwrap();
    Datum::Text(jiff::Timestamp::from_millisecond(millis).unwrap().display_with_offset(offset).to_string())
}

/// `as_millis` is the SQL that returns the milliseconds of the instant `r`.
async fn instants_agree<D: CaseDatabase>(as_millis: &'static str) {
    /// In the other formats, an instant is a string, which is passed as text unless `as` is set.
    const TYPED: &[Format] = &[Format::Connect, Format::Avro, Format::Protobuf];
    type Spellings = fn(i64) -> Vec<Datum>;
    let cases: [(Value, &[Format], Spellings); 6] = [
        (json!({ "from": "value.v" }), TYPED, |millis| vec![Datum::Instant(millis)]),
        (json!({ "as": "time" }), &Format::ALL, |millis| {
            vec![Datum::Instant(millis), iso_text(millis, 0), iso_text(millis, 120), iso_text(millis, -570)]
        }),
        (json!({ "as": "epoch-s" }), &[Format::Json, Format::JsonSchema], |millis| {
            vec![Datum::Decimal(millis, 3)]
        }),
        (json!({ "as": "epoch-ms" }), &Format::ALL, |millis| {
            vec![Datum::Integer(millis), Datum::Double(millis as f64), Datum::Text(millis.to_string())]
        }),
        (json!({ "as": "epoch-us" }), &Format::ALL, |millis| vec![Datum::Integer(millis * 1000)]),
        (json!({ "as": "epoch-ns" }), &Format::ALL, |millis| vec![Datum::Integer(millis * 1_000_000)]),
    ];

    let tables = Tables::<D>::new("timestamptz", as_millis).await;
    let mut differences = Vec::new();
    for (options, formats, spellings) in cases {
        let mut values = Vec::new();
        for millis in instants() {
            values.extend(spellings(millis).into_iter().map(|spelling| (spelling, millis)));
        }
        differences.extend(tables.differences(&Trial { sql: ":v", options, formats, values: &values }).await);
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[tokio::test]
#[ignore = "slow"]
async fn an_amount_gives_one_result_on_postgres() {
    amounts_agree::<Postgres>(":v::numeric").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_amount_gives_one_result_on_mysql() {
    amounts_agree::<Mysql>(":v").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_amount_gives_one_result_on_sqlite() {
    amounts_agree::<Sqlite>(":v").await;
}

#[tokio::test]
async fn an_instant_gives_one_result_on_postgres() {
    instants_agree::<Postgres>("extract(epoch FROM r) * 1000").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_instant_gives_one_result_on_mysql() {
    instants_agree::<Mysql>("unix_timestamp(r) * 1000").await;
}

#[tokio::test]
async fn an_instant_gives_one_result_on_sqlite() {
    instants_agree::<Sqlite>("unixepoch(r, 'subsec') * 1000").await;
}
