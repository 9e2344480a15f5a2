//! The tables and the records of the benchmarks with many tables.

use oncesink_test_support::kafka::Record;

pub(super) const TABLES: usize = 30;

/// How the records reach their tables.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// Each table has 30 columns and a topic of Debezium's events. A third of them create a row, 5 % delete
    /// one, and the others update one.
    Copy,
    /// One topic has inserts into tables of 8 columns, and a field names the table.
    Pattern,
}

/// What one record does.
pub(super) struct Change {
    pub(super) table: usize,
    pub(super) id: i64,
    /// The number from which all values of the row are made, or `None` for a delete.
    pub(super) version: Option<i64>,
    is_new: bool,
}

pub(super) fn number(version: i64, column: usize) -> i64 {
    version * (column as i64 + 1)
}

pub(super) fn text(version: i64, column: usize) -> String {
    format!("text {column} of version {version}")
}

impl Layout {
    /// Returns how many columns of numbers and how many of texts follow the key `id`.
    pub(super) fn widths(self) -> (usize, usize) {
        if self == Self::Copy { (15, 14) } else { (4, 3) }
    }

    /// Returns the names of the columns apart from the key.
    pub(super) fn columns(self) -> Vec<String> {
        let (numbers, texts) = self.widths();
        (0..numbers).map(|nth| format!("n{nth}")).chain((0..texts).map(|nth| format!("s{nth}"))).collect()
    }

    pub(super) fn create_table(self, table: usize) -> String {
        let definition = |name: String| {
            format!(", {name} {}", if name.starts_with('n') { "bigint" } else { "varchar(60)" })
        };
        let columns = String::from_iter(self.columns().into_iter().map(definition));
        format!("CREATE TABLE t{table} (id bigint PRIMARY KEY{columns})")
    }

    pub(super) fn topic_count(self) -> usize {
        if self == Self::Copy { TABLES } else { 1 }
    }

    pub(super) fn topic_of(self, change: &Change) -> usize {
        change.table % self.topic_count()
    }

    pub(super) fn mappings(self, topics: &[String]) -> String {
        let copy =
            |(table, topic)| format!("tables.{topic} = {{ table = 't{table}', format = 'debezium' }}\n");
        match self {
            Self::Copy => topics.iter().enumerate().map(copy).collect(),
            Self::Pattern => "table.table = 't${value.type}'".to_owned(),
        }
    }

    /// Returns the same sequence of changes each time. Their tables and rows are chosen at random.
    pub(super) fn changes(self, count: usize) -> Vec<Change> {
        let mut state = 1_u64;
        let mut below = move |limit: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as usize % limit
        };

        let mut rows = vec![Vec::new(); TABLES];
        let change = |version: i64| {
            let (table, percent) = (below(TABLES), below(100));
            let ids = &mut rows[table];

            if self == Self::Pattern || percent < 33 || ids.is_empty() {
                ids.push(version);
                return Change { table, id: version, version: Some(version), is_new: true };
            }
            match (below(ids.len()), percent < 95) {
                (nth, true) => Change { table, id: ids[nth], version: Some(version), is_new: false },
                (nth, false) => Change { table, id: ids.swap_remove(nth), version: None, is_new: false },
            }
        };
        (1..=count as i64).map(change).collect()
    }

    pub(super) fn record(self, &Change { table, id, version, is_new }: &Change) -> Record {
        let key = format!(r#"{{"id":{id}}}"#);
        let fields = |version| {
            let (numbers, texts) = self.widths();
            let numbers = (0..numbers).map(|nth| format!(r#","n{nth}":{}"#, number(version, nth)));
            let texts = (0..texts).map(|nth| format!(r#","s{nth}":"{}""#, text(version, nth)));
            format!(r#""id":{id}{}"#, String::from_iter(numbers.chain(texts)))
        };

        let (before, after, operation) = match version {
            Some(version) if self == Self::Pattern => {
                return Record::to(0).value(format!(r#"{{"type":"{table}",{}}}"#, fields(version)));
            }
            Some(version) => ("null", format!("{{{}}}", fields(version)), if is_new { 'c' } else { 'u' }),
            None => (key.as_str(), "null".to_owned(), 'd'),
        };
        let source = format!(
            r#"{{"version":"3.7.1.Final","connector":"postgresql","name":"shop","snapshot":"false","db":"shop","schema":"public","table":"t{table}"}}"#
        );
        let event = format!(r#"{{"before":{before},"after":{after},"source":{source},"op":"{operation}"}}"#);
        Record::to(0).key(key).value(event)
    }
}
