//! With default settings, every value of a record reaches a row, is excluded, or makes the record bad.
//!
//! There are two exemptions. A condition reads the value that it tests. In a record without rows, a value
//! that a column would store has no row to go to.

use oncesink::SinkError;
use oncesink::internal::offline;
use oncesink_test_support::SeededRandom;

use crate::mapping::formats::datum::Datum;
use crate::mapping::formats::encode::{Format, TOPIC};

const FORMATS: [Format; 5] = [Format::Json, Format::Json, Format::Connect, Format::Avro, Format::Protobuf];
/// The objects and the values that a record can have. `cart.lines` is an array.
const OBJECTS: [&str; 5] = ["buyer", "buyer.home", "cart", "cart.lines", "cart.lines.gift"];
const LEAVES: [&str; 8] = [
    "kind",
    "buyer.name",
    "buyer.tier",
    "buyer.home.town",
    "cart.coupon",
    "cart.lines.item",
    "cart.lines.gift.note",
    "cart.lines.gift.wrap",
];
const ROWS: &str = "cart.lines";

fn is_within(path: &str, above: &str) -> bool {
    path.strip_prefix(above).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Returns the outermost field that holds a leaf and lies outside the rows. The entry `value.*` names it.
fn field_beside_rows(leaf: &str) -> Option<&str> {
    let mut paths = leaf.match_indices('.').map(|(end, _)| &leaf[..end]).chain([leaf]);
    paths.find(|path| !is_within(ROWS, path) && !is_within(path, ROWS))
}

/// Returns the value of a leaf, which occurs nowhere else.
fn marker(path: &str) -> String {
    format!("<{path}>")
}

/// One table mapping. All paths begin at the value.
#[derive(Debug)]
struct Mapping {
    has_rows: bool,
    flattens: bool,
    read: Vec<&'static str>,
    excluded: Vec<String>,
    tested: Option<&'static str>,
}

impl Mapping {
    fn random(random: &mut SeededRandom, has_rows: bool) -> Self {
        let can_name =
            |path: &&str| is_within(path, ROWS) == has_rows && *path != ROWS || !is_within(path, ROWS);
        let mut pick = |paths: &[&'static str], percent| {
            Vec::from_iter(paths.iter().copied().filter(can_name).filter(|_| random.chance(percent)))
        };

        let read = [pick(&LEAVES, 65), pick(&OBJECTS, 20)].concat();
        let excluded = [pick(&LEAVES, 20), pick(&OBJECTS[..2], 10)].concat();
        let tested = pick(&LEAVES[..5], 10).pop();
        Self {
            has_rows,
            flattens: random.chance(30),
            read,
            excluded: excluded.into_iter().map(|path| format!("value.{path}")).collect(),
            tested,
        }
    }

    fn toml(&self, table: &str) -> String {
        let mut options = vec![format!("table = '{table}', exclude = {:?}", self.excluded)];
        options.extend(self.has_rows.then(|| format!("rows = 'value.{ROWS}'")));
        options.extend(self.flattens.then(|| "flatten = '_'".to_owned()));
        options.extend(self.tested.map(|path| format!("when.'value.{path}' = '{}'", marker(path))));
        options.extend(
            self.read.iter().enumerate().map(|(nth, path)| format!("columns.c{nth} = 'value.{path}'")),
        );
        format!("{{ {} }}", options.join(", "))
    }

    fn ddl(&self, table: &str) -> String {
        let columns = String::from_iter((0..self.read.len()).map(|nth| format!(", c{nth} json")));
        format!("CREATE TABLE {table} (id bigint{columns});")
    }

    /// Returns the entries of `exclude` that cover a leaf, without their root.
    fn exclusions_of<'m>(&'m self, leaf: &'m str) -> impl Iterator<Item = &'m str> {
        let entries = self.excluded.iter().map(|entry| &entry["value.".len()..]);
        let paths =
            entries.filter_map(|entry| if entry == "*" { field_beside_rows(leaf) } else { Some(entry) });
        paths.filter(move |path| is_within(leaf, path))
    }

    /// Returns whether a column must store a leaf. A path to or below an excluded field still reads it.
    fn stores(&self, leaf: &str) -> bool {
        let is_cut_from = |path: &str| self.exclusions_of(leaf).any(|entry| !is_within(path, entry));
        self.read.iter().any(|path| is_within(leaf, path) && !is_cut_from(path))
    }
}

/// Returns the object at a path, with these leaves.
fn object(path: &str, leaves: &[String]) -> Datum {
    let prefix = if path.is_empty() { String::new() } else { format!("{path}.") };
    let mut names =
        Vec::from_iter(leaves.iter().filter_map(|leaf| leaf.strip_prefix(&prefix)?.split('.').next()));
    names.sort_unstable();
    names.dedup();

    Datum::record(names.into_iter().map(|name| {
        let path = format!("{prefix}{name}");
        let value = match path.as_str() {
            ROWS => Datum::List(vec![object(&path, leaves); 2]),
            _ if leaves.contains(&path) => Datum::Text(marker(&path)),
            _ => object(&path, leaves),
        };
        (name, value)
    }))
}

/// Returns the rows that each mapping writes for a record, or the message that makes the record bad.
fn write(mappings: &[Mapping], format: Format, leaves: &[String]) -> Result<Vec<String>, String> {
    let named = || mappings.iter().enumerate().map(|(nth, mapping)| (format!("t{nth}"), mapping));
    let toml = format!("table = [{}]", Vec::from_iter(named().map(|(name, one)| one.toml(&name))).join(", "));
    let options =
        serde_json::from_str(&toml::from_str::<serde_json::Value>(&toml).unwrap().to_string()).expect(&toml);

    let connector = oncesink_postgres::internal::DRY;
    let ddl = String::from_iter(named().map(|(name, mapping)| mapping.ddl(&name)));
    let tables = offline::tables(&ddl, "tables", connector.dialect()).unwrap();
    let batch = format.batch(&[object("", leaves)]);
    let mut run = connector.trial(&options, &tables, TOPIC, &Vec::from_iter(batch.records())).expect(&toml);

    match run.effects.remove(0) {
        Ok(effects) => Ok(Vec::from_iter(named().map(|(name, _)| {
            String::from_iter(
                effects.iter().filter(|row| row.table == name).map(|row| format!("{:?}", row.cells)),
            )
        }))),
        Err(SinkError::Bad(bad)) if ["unknown_field", "unread_field"].contains(&bad[0].code()) => {
            Err(bad[0].message.clone())
        }
        Err(other) => panic!("{toml}: {other:?}"),
    }
}

/// Returns the entries of `exclude` that a message advises.
fn advised_entries(message: &str) -> Option<Vec<String>> {
    let (entries, _) = message.split_once("exclude = [")?.1.split_once(']')?;
    let entries: Vec<String> = serde_json::from_str(&format!("[{entries}]")).unwrap();
    Some(entries.iter().map(|entry| entry.replace("row.", &format!("value.{ROWS}."))).collect())
}

fn assert_nothing_is_lost_or_leaked(mappings: &[Mapping], leaves: &[String], rows: &[String], context: &str) {
    for leaf in leaves {
        let mut is_accounted_for = false;
        for (mapping, rows) in mappings.iter().zip(rows) {
            let is_stored = rows.contains(&marker(leaf));
            assert_eq!(is_stored, mapping.stores(leaf) && !rows.is_empty(), "{leaf} in {rows}: {context}");

            let lacks_row = rows.is_empty() && mapping.read.iter().any(|path| is_within(leaf, path));
            let is_excluded = mapping.exclusions_of(leaf).next().is_some();
            is_accounted_for |=
                is_stored || is_excluded || mapping.tested == Some(leaf.as_str()) || lacks_row;
        }
        assert!(is_accounted_for, "{leaf} is lost: {context}");
    }
}

#[test]
fn every_value_is_stored_or_excluded_or_makes_its_record_bad() {
    let (mut accepted, mut rejected, mut advised) = (0, 0, 0);
    for seed in 0..1500 {
        let mut random = SeededRandom::new(seed);
        let layout: &[bool] = random.choose(&[&[false][..], &[true], &[false, true], &[false, false]]);
        let mut mappings =
            Vec::from_iter(layout.iter().map(|has_rows| Mapping::random(&mut random, *has_rows)));
        let format = random.choose(&FORMATS);

        let is_tested = |leaf: &str| mappings.iter().any(|mapping| mapping.tested == Some(leaf));
        let known = LEAVES.into_iter().filter(|leaf| is_tested(leaf) || random.chance(60));
        let mut leaves = Vec::from_iter(known.map(str::to_owned));
        if random.chance(40) || leaves.is_empty() {
            leaves.push(format!("{}.novelty", random.choose(&OBJECTS)));
        }

        // Following the advice must end the stop, and must not empty a column.
        let stored = |mappings: &[Mapping]| {
            Vec::from_iter(mappings.iter().flat_map(|one| leaves.iter().map(|leaf| one.stores(leaf))))
        };
        for attempt in 0.. {
            let context = format!("seed {seed}, {format:?}, {leaves:?}, {mappings:#?}");
            let message = match write(&mappings, format, &leaves) {
                Ok(rows) => {
                    assert_nothing_is_lost_or_leaked(&mappings, &leaves, &rows, &context);
                    *(if attempt == 0 { &mut accepted } else { &mut advised }) += 1;
                    break;
                }
                Err(message) => message,
            };

            rejected += usize::from(attempt == 0);
            let Some(entries) = advised_entries(&message) else { break };
            assert!(attempt < leaves.len(), "{message}: {context}");

            let before = stored(&mappings);
            let nth = usize::from(message.contains("t1:"));
            mappings[nth].excluded.extend(entries);
            assert!(message.contains("is missing") || stored(&mappings) == before, "{message}: {context}");
        }
    }

    assert!(accepted > 200 && rejected > 200 && advised > 50, "{accepted} {rejected} {advised}");
}
