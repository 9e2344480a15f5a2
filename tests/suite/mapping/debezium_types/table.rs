//! Reads `types.toml`, whose header explains its keys.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The target databases, as indexes into [`Case::targets`] and [`Form::stored`].
pub(super) const POSTGRES: usize = 0;
pub(super) const MYSQL: usize = 1;
pub(super) const SQLITE: usize = 2;

pub(super) const SOURCES: [Source; 5] = [
    Source { key: "postgres", title: "Postgres", connector: Some("postgresql") },
    Source { key: "mysql", title: "MySQL", connector: Some("mysql") },
    Source { key: "sqlserver", title: "SQL Server", connector: Some("sqlserver") },
    Source { key: "oracle", title: "Oracle", connector: Some("oracle") },
    Source { key: "mongodb", title: "MongoDB", connector: None },
];

#[derive(Clone, Copy)]
pub(super) struct Source {
    pub(super) key: &'static str,
    pub(super) title: &'static str,
    /// The value of `source.connector`. MongoDB's events are flattened and have none.
    pub(super) connector: Option<&'static str>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Table {
    settings: BTreeMap<String, Vec<String>>,
    schemas: BTreeMap<String, String>,
    pub(super) cases: Vec<Case>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Case {
    pub(super) types: BTreeMap<String, Vec<String>>,
    pub(super) value: String,
    pub(super) setting: Option<String>,
    pub(super) note: Option<String>,
    postgres: Declared,
    mysql: Declared,
    sqlite: Declared,
    pub(super) sends: Vec<Form>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Declared {
    Column(String),
    Target(Target),
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Target {
    pub(super) column: String,
    pub(super) stored: Option<String>,
    pub(super) rejected: Option<String>,
    pub(super) extension: Option<String>,
    pub(super) needs: Vec<String>,
    pub(super) with_schema: Vec<String>,
    pub(super) undetected: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Form {
    modes: Option<String>,
    pub(super) when: Option<String>,
    pub(super) schema: String,
    pub(super) json: String,
    pub(super) previous: Option<String>,
    pub(super) null: Option<String>,
    pub(super) lost: Option<String>,
    pub(super) stored: Option<[String; 3]>,
    pub(super) schemaless_stored: Option<[String; 3]>,
    needs: Vec<String>,
    with_schema: Vec<String>,
    schemaless: Vec<String>,
    pub(super) undetected: bool,
}

impl Table {
    pub(super) fn read() -> Self {
        toml::from_str(include_str!("types.toml")).unwrap_or_else(|error| panic!("types.toml: {error}"))
    }

    /// Returns the Connect schema with this name.
    pub(super) fn schema(&self, name: &str) -> serde_json::Value {
        match name.strip_suffix("[]") {
            Some(element) => serde_json::json!({ "type": "array", "items": self.schema(element) }),
            None => serde_json::from_str(self.schemas.get(name).expect(name)).expect(name),
        }
    }

    /// Returns the modes that a source has for the setting of a case.
    fn all_modes(&self, case: &Case, source: Source) -> Vec<&str> {
        let modes = case.setting.iter().flat_map(|setting| &self.settings[setting]).map(String::as_str);
        // The MySQL connector refuses to start in this mode.
        modes.filter(|mode| (source.key, *mode) != ("mysql", "adaptive")).collect()
    }

    /// Returns the modes in which a source sends this form.
    pub(super) fn modes(&self, case: &Case, form: &Form, source: Source) -> Vec<&str> {
        let names =
            |form: &Form, mode| form.modes.iter().flat_map(|all| all.split(' ')).any(|one| one == mode);
        let mut modes = self.all_modes(case, source);
        modes.retain(|mode| match form.modes.as_deref() {
            Some("others") => !case.sends.iter().any(|other| names(other, *mode)),
            _ => names(form, *mode),
        });
        modes
    }
}

impl Case {
    pub(super) fn targets(&self) -> [Target; 3] {
        [&self.postgres, &self.mysql, &self.sqlite].map(|declared| match declared {
            Declared::Column(column) => Target { column: column.clone(), ..Target::default() },
            Declared::Target(target) => target.clone(),
        })
    }

    pub(super) fn sources(&self) -> impl Iterator<Item = Source> {
        SOURCES.into_iter().filter(|source| self.types.contains_key(source.key))
    }
}

impl Form {
    /// Returns the options that this form needs on every database.
    pub(super) fn options(&self, has_schema: bool) -> Vec<String> {
        [&self.needs[..], if has_schema { &self.with_schema } else { &self.schemaless }].concat()
    }
}

#[test]
fn each_case_says_once_what_is_sent_in_each_mode() {
    let table = Table::read();
    for case in &table.cases {
        assert_eq!(case.sources().count(), case.types.len(), "{:?} has an unknown source", case.types);
        for source in case.sources() {
            let usual = case.sends.iter().filter(|form| form.when.is_none());
            let mut covered: Vec<&str> = usual.flat_map(|form| table.modes(case, form, source)).collect();
            let mut all = table.all_modes(case, source);
            covered.sort_unstable();
            all.sort_unstable();
            assert_eq!(covered, all, "{:?} {}", case.types, case.value);
        }
    }
}
