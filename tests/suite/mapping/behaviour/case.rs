//! A case consists of tables, options, records and the expected result. On databases with schemas, `{schema}`
//! stands for the schema in which the case runs.

/// A database on which the cases run.
pub(crate) use oncesink::plan::capability::Target as Database;

/// A record. Its offset is its index among the records and gaps of its partition.
#[derive(Clone, Debug)]
pub(crate) struct Rec {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) headers: Vec<(String, Option<Vec<u8>>)>,
    pub(crate) timestamp: i64,
    pub(crate) follows_gap: bool,
}

impl Rec {
    pub(crate) fn at(mut self, topic: &str, partition: i32) -> Self {
        self.topic = topic.to_owned();
        self.partition = partition;
        self
    }

    /// Leaves the offset before this record out, as compaction or the marker of a transaction does.
    pub(crate) fn after_gap(mut self) -> Self {
        self.follows_gap = true;
        self
    }

    pub(crate) fn header(mut self, name: &str, value: Option<&str>) -> Self {
        self.headers.push((name.to_owned(), value.map(|value| value.as_bytes().to_vec())));
        self
    }

    pub(crate) fn timestamp(mut self, milliseconds: i64) -> Self {
        self.timestamp = milliseconds;
        self
    }
}

/// Returns a record for partition 0 of the topic `t`.
fn rec(key: Option<&[u8]>, value: Option<&[u8]>) -> Rec {
    Rec {
        topic: "t".to_owned(),
        partition: 0,
        key: key.map(<[u8]>::to_vec),
        value: value.map(<[u8]>::to_vec),
        headers: Vec::new(),
        timestamp: 0,
        follows_gap: false,
    }
}

/// Returns a record with a value and no key.
pub(crate) fn v(value: &str) -> Rec {
    rec(None, Some(value.as_bytes()))
}

/// Returns a record with a key and a value.
pub(crate) fn kv(key: &str, value: &str) -> Rec {
    rec(Some(key.as_bytes()), Some(value.as_bytes()))
}

/// Returns a tombstone.
pub(crate) fn tombstone(key: &str) -> Rec {
    rec(Some(key.as_bytes()), None)
}

/// The topic, partition, offset, reason code and column of a bad record.
pub(crate) type BadAt = (&'static str, i32, i64, &'static str, Option<&'static str>);

/// The record counts of a case that is written in one batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecordCounts {
    pub(crate) read: usize,
    pub(crate) written: usize,
    pub(crate) collapsed: usize,
    pub(crate) deleted: usize,
    pub(crate) skipped: usize,
    pub(crate) bad: usize,
}

/// The expected result of a case.
#[derive(Clone, Debug, Default)]
pub(crate) struct Expected {
    pub(crate) rows: Vec<(String, Vec<String>)>,
    pub(crate) bad: Vec<BadAt>,
    /// Texts of which each must be in the message of some bad record.
    pub(crate) advice: Vec<&'static str>,
    pub(crate) counts: Option<RecordCounts>,
}

/// A different expected result for one database, and its reason.
#[derive(Clone, Debug)]
pub(crate) struct Differs {
    pub(crate) database: Database,
    pub(crate) why: &'static str,
    pub(crate) expected: Expected,
}

/// Tables, their mappings, some records and the expected result.
#[derive(Clone, Debug, Default)]
pub(crate) struct Case {
    ddl: Vec<(Option<Database>, String)>,
    /// The sink's options as JSON, in the form `{"table":{...},"tables":{...}}`.
    pub(crate) keys: String,
    pub(crate) records: Vec<Rec>,
    /// The schemas to which the records refer.
    pub(crate) schemas: oncesink::schemas::Schemas,
    expected: Expected,
    differs: Vec<Differs>,
    /// Templates for records that enlarge a batch. `{n}` is replaced with a number.
    pub(crate) fillers: Vec<Rec>,
    /// The statement that deletes the rows of those records.
    pub(crate) delete_fillers: String,
    /// A required column type that some servers lack.
    pub(crate) needs: Option<&'static str>,
    /// Whether the records are too many to be written one by one, and are written in halves instead.
    pub(crate) whole: bool,
}

impl Case {
    /// Creates a case from the DDL for all databases and the options of `[sinks.x.table]`.
    pub(crate) fn new(ddl: &str, table: &str) -> Self {
        Self {
            ddl: vec![(None, ddl.to_owned())],
            keys: format!(r#"{{"table":{{{table}}}}}"#),
            ..Self::default()
        }
    }

    /// Creates a case in which several configurations get the same records. Each variant has a name for its
    /// topic and its table, and its mappings as inline tables of TOML. `{t}` stands for that name.
    pub(crate) fn variants(ddl: &str, variants: &[(&str, &str)], records: &[Rec]) -> Self {
        let (mut all_ddl, mut tables, mut all_records) = (String::new(), String::new(), Vec::new());
        for (name, mappings) in variants {
            all_ddl += &format!("{};", ddl.replace("{t}", name));
            tables += &format!("tables.{name} = [{}]\n", mappings.replace("{t}", name));
            all_records.extend(records.iter().map(|record| record.clone().at(name, 0)));
        }

        let keys = toml::from_str::<serde_json::Value>(&tables).expect(&tables).to_string();
        Self { keys, ..Self::new(&all_ddl, "") }.records(all_records)
    }

    /// Adds statements for one database, which run after the common ones.
    pub(crate) fn then_on(mut self, database: Database, ddl: &str) -> Self {
        self.ddl.push((Some(database), ddl.to_owned()));
        self
    }

    /// Replaces the common mapping with one for each topic.
    pub(crate) fn tables(mut self, tables: &str) -> Self {
        self.keys = format!(r#"{{"tables":{{{tables}}}}}"#);
        self
    }

    /// Skips the case on servers that lack this type.
    pub(crate) fn needs(mut self, type_name: &'static str) -> Self {
        self.needs = Some(type_name);
        self
    }

    /// Marks the case as too large to be written one record at a time.
    pub(crate) fn whole(mut self) -> Self {
        self.whole = true;
        self
    }

    pub(crate) fn records(mut self, records: impl IntoIterator<Item = Rec>) -> Self {
        self.records.extend(records);
        self
    }

    /// Expects these rows from a query, with `|` between their columns.
    pub(crate) fn rows<const N: usize>(mut self, query: &str, rows: [&str; N]) -> Self {
        self.expected.rows.push((query.to_owned(), rows.map(str::to_owned).to_vec()));
        self
    }

    pub(crate) fn bad<const N: usize>(mut self, bad: [BadAt; N]) -> Self {
        self.expected.bad = bad.to_vec();
        self
    }

    /// Expects each of these texts in the message of a bad record.
    pub(crate) fn advice<const N: usize>(mut self, advice: [&'static str; N]) -> Self {
        self.expected.advice = advice.to_vec();
        self
    }

    /// Expects these counts when all records are written in one batch.
    pub(crate) fn counts(mut self, [written, collapsed, deleted, skipped]: [usize; 4]) -> Self {
        self.expected.counts =
            Some(RecordCounts { written, collapsed, deleted, skipped, ..RecordCounts::default() });
        self
    }

    /// Expects a different result on one database, for the given reason.
    pub(crate) fn differs(
        mut self,
        database: Database,
        why: &'static str,
        change: impl FnOnce(Self) -> Self,
    ) -> Self {
        let other = change(Self { expected: self.expected.clone(), ..Self::default() });
        self.differs.push(Differs { database, why, expected: other.expected });
        self
    }

    /// Clears the expected rows, for use inside [`Case::differs`].
    pub(crate) fn no_rows(mut self) -> Self {
        self.expected.rows.clear();
        self
    }

    /// Adds templates for filler records, and the statement that deletes their rows. `{n}` is replaced with
    /// numbers from 1,000 upwards.
    pub(crate) fn fillers(mut self, fillers: impl IntoIterator<Item = Rec>, delete_fillers: &str) -> Self {
        self.fillers.extend(fillers);
        self.delete_fillers = delete_fillers.to_owned();
        self
    }

    /// Returns whether a record may be a lone tombstone, a flattened delete, a changed key or a removal.
    pub(crate) fn may_infer_deletes(&self) -> bool {
        self.keys.contains("moved_rows")
            || self.records.iter().any(|record| {
                let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
                record.follows_gap || value.contains(r#""__deleted""#) || value.contains(r#""old":"#)
            })
    }

    pub(crate) fn ddl_on(&self, database: Database) -> impl Iterator<Item = &str> {
        let here = move |on: &Option<Database>| on.is_none_or(|on| on == database);
        self.ddl.iter().filter(move |(on, _)| here(on)).map(|(_, sql)| sql.as_str())
    }

    /// Returns the expected result on a database, with all counts filled in.
    pub(crate) fn expected_on(&self, database: Database) -> Expected {
        let differs = self.differs.iter().find(|differs| differs.database == database);
        if let Some(differs) = differs {
            assert!(!differs.why.is_empty(), "a difference without a reason");
        }
        let mut expected = differs.map_or(&self.expected, |differs| &differs.expected).clone();
        if let Some(counts) = &mut expected.counts {
            counts.read = self.records.len();
            counts.bad = expected.bad.len();
            let total = counts.written + counts.collapsed + counts.deleted + counts.skipped + counts.bad;
            assert_eq!(total, counts.read, "the expected counts do not add up: {counts:?}");
        }
        expected.bad.sort_unstable();
        expected
    }
}
