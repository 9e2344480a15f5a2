//! Reads the folders in `deployments`. The README of this package describes their files.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::num::{NonZeroU16, NonZeroUsize};
use std::path::{Path, PathBuf};

use oncesink_test_support::workloads::{self, Workload};
use serde::Deserialize;

use crate::differences::Limit;
use crate::production::Production;
use crate::records::{Phase, Records};

/// The placeholder for the number of a copy.
pub(crate) const COPY: &str = "<<copy>>";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    Postgres,
    Mysql,
}

impl Kind {
    pub(crate) fn name(self) -> &'static str {
        self.choose("postgres", "mysql")
    }

    pub(crate) fn choose<T>(self, postgres: T, mysql: T) -> T {
        match self {
            Self::Postgres => postgres,
            Self::Mysql => mysql,
        }
    }
}

/// The contents of `deployment.toml`.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Settings {
    databases: Vec<Kind>,
    copies: Option<NonZeroUsize>,
    partitions: Option<NonZeroU16>,
    pub(crate) role_for_each_copy: bool,
    replicas: Option<NonZeroUsize>,
    pub(crate) static_members: bool,
    pub(crate) rolling_restart: bool,
    pub(crate) pooler: Option<PoolerSettings>,
    pub(crate) connection_limit: Option<NonZeroU16>,
    pub(crate) stall_seconds: Option<u64>,
    pub(crate) database_delay_ms: u64,
    pub(crate) broker_delay_ms: u64,
    pub(crate) broker_request_ms: u64,
    pub(crate) init: Option<Vec<String>>,
    pub(crate) upgrade: bool,
    workload: Option<WorkloadChoice>,
    pub(crate) records: Vec<Records>,
    volatile_columns: Vec<String>,
    pub(crate) counted_tables: Vec<String>,
    pub(crate) summarized_tables: Vec<String>,
    pub(crate) stopped_partitions: usize,
    pub(crate) ignore_live_costs: bool,
    pub(crate) counts_retries: bool,
    pub(crate) production: Option<Production>,
    /// The limits by the name of their cost.
    pub(crate) limits: BTreeMap<String, Limit>,
    intended: Vec<Intended>,
}

/// The PgBouncer in front of Postgres.
#[derive(Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PoolerSettings {
    pub(crate) mode: PoolMode,
    pub(crate) sessions: NonZeroU16,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum PoolMode {
    Session,
    Transaction,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct WorkloadChoice {
    name: String,
    count: usize,
}

/// A difference from some releases that is not a fault.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Intended {
    releases: Vec<String>,
    database: Option<Kind>,
    subjects: Vec<String>,
    reason: String,
}

/// A deployment on one kind of database.
pub(crate) struct Deployment {
    name: String,
    pub(crate) kind: Kind,
    pub(crate) settings: Settings,
    /// The workload and its number of records.
    pub(crate) workload: Option<(Workload, usize)>,
    pub(crate) schema: Option<String>,
    pub(crate) grants: Option<String>,
    /// The configuration file of each copy.
    pub(crate) configs: Vec<toml::Table>,
}

impl Deployment {
    fn load(folder: &Path) -> Result<Vec<Self>, String> {
        let text = read(folder, "deployment.toml")?.ok_or("deployment.toml is missing")?;
        let settings: Settings =
            toml::from_str(&text).map_err(|error| format!("deployment.toml: {error}"))?;
        if settings.databases.is_empty() {
            return Err(r#"deployment.toml needs a line such as databases = ["postgres", "mysql"]"#.into());
        }
        if settings.records.iter().any(|records| records.values.is_empty()) {
            return Err("deployment.toml: each [[records]] needs at least one entry in values".into());
        }
        if settings.pooler.is_some() && settings.databases.contains(&Kind::Mysql) {
            return Err(r#"deployment.toml: pooler needs databases = ["postgres"]"#.into());
        }

        settings.databases.iter().map(|kind| Self::load_for(folder, *kind, settings.clone())).collect()
    }

    fn load_for(folder: &Path, kind: Kind, settings: Settings) -> Result<Self, String> {
        let sql = |stem: &str| -> Result<_, String> {
            Ok(read(folder, &format!("{stem}.{}.sql", kind.name()))?
                .or(read(folder, &format!("{stem}.sql"))?))
        };

        let config = match read(folder, "oncesink.toml")? {
            Some(text) => text,
            None if settings.init.is_some() => String::new(),
            None => return Err("oncesink.toml is missing; add it, or set init".into()),
        };
        let configs = (0..settings.copies.map_or(1, NonZeroUsize::get))
            .map(|copy| config.replace(COPY, &copy.to_string()).parse())
            .collect::<Result<_, _>>()
            .map_err(|error| format!("oncesink.toml: {error}"))?;

        let deployment = Self {
            name: folder.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            kind,
            workload: settings.workload.as_ref().map(WorkloadChoice::find).transpose()?,
            schema: sql("schema")?,
            grants: sql("grants")?,
            configs,
            settings,
        };

        if let Some(production) = &deployment.settings.production {
            production.validate(&deployment).map_err(|error| format!("deployment.toml: {error}"))?;
        }
        Ok(deployment)
    }

    pub(crate) fn label(&self) -> String {
        format!("{}/{}", self.name, self.kind.name())
    }

    pub(crate) fn copies(&self) -> usize {
        self.configs.len()
    }

    pub(crate) fn replicas(&self) -> usize {
        self.settings.replicas.map_or(1, NonZeroUsize::get)
    }

    pub(crate) fn partitions(&self) -> i32 {
        self.settings.partitions.map_or(2, |count| count.get().into())
    }

    pub(crate) fn has_live_records(&self) -> bool {
        self.settings.records.iter().any(|records| records.phase == Phase::Live)
    }

    pub(crate) fn has_session_pooler(&self) -> bool {
        self.settings.pooler.is_some_and(|pooler| matches!(pooler.mode, PoolMode::Session))
    }

    /// Returns whether the database server has a replica.
    pub(crate) fn is_replicated(&self) -> bool {
        self.kind == Kind::Mysql && self.settings.production.is_some()
    }

    /// Returns whether `table.column` is among the volatile columns of any copy.
    pub(crate) fn is_volatile(&self, column: &str) -> bool {
        let matches =
            |name: &String| (0..self.copies()).any(|copy| name.replace(COPY, &copy.to_string()) == column);
        self.settings.volatile_columns.iter().any(matches)
    }

    /// Returns the topics that have records or that a sink lists, with their numbers of partitions.
    pub(crate) fn topics(&self, prefix: &str) -> BTreeMap<String, i32> {
        let sinks = self.configs.iter().filter_map(|config| config.get("sinks")?.as_table()).flatten();
        let listed = sinks.filter_map(|(_, sink)| sink.get("topics")?.as_array()).flatten();
        let listed = listed.filter_map(|topic| Some(format!("{prefix}.{}", topic.as_str()?)));

        let filled = self.settings.records.iter().flat_map(|records| records.topics(prefix, self.copies()));
        listed.chain(filled).map(|topic| (topic, self.partitions())).collect()
    }

    /// Returns the declared reason for a difference from the release that prints this version.
    pub(crate) fn reason_for(&self, version: &str, subject: &str) -> Option<&str> {
        let intended = self.settings.intended.iter().find(|intended| {
            intended.releases.iter().any(|commit| version.contains(&format!("({commit}")))
                && intended.database.is_none_or(|kind| kind == self.kind)
                && intended.subjects.iter().any(|declared| declared == subject)
        })?;
        Some(&intended.reason)
    }
}

impl WorkloadChoice {
    fn find(&self) -> Result<(Workload, usize), String> {
        let workload = workloads::ALL.into_iter().find(|workload| workload.name == self.name);
        workload.map(|workload| (workload, self.count)).ok_or_else(|| {
            let names = workloads::ALL.map(|workload| workload.name).join(", ");
            format!("deployment.toml: there is no workload {:?}; choose from {names}", self.name)
        })
    }
}

fn read(folder: &Path, file: &str) -> Result<Option<String>, String> {
    match fs::read_to_string(folder.join(file)) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(format!("{file}: {error}")),
    }
}

/// Returns the deployments with these names or labels, or all of them if there is no name.
pub(crate) fn select(names: &[String]) -> Result<Vec<Deployment>, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("deployments");
    let mut folders: Vec<PathBuf> = fs::read_dir(&root)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect())
        .map_err(|error| format!("{}: {error}", root.display()))?;
    folders.sort();

    let mut all = Vec::new();
    for folder in folders {
        all.extend(Deployment::load(&folder).map_err(|error| format!("{}: {error}", folder.display()))?);
    }

    let is_named =
        |deployment: &Deployment, name: &str| deployment.name == name || deployment.label() == name;
    if let Some(name) = names.iter().find(|name| !all.iter().any(|deployment| is_named(deployment, name))) {
        let labels = Vec::from_iter(all.iter().map(Deployment::label)).join("\n  ");
        return Err(format!("there is no deployment {name:?}; choose from:\n  {labels}"));
    }

    all.retain(|deployment| names.is_empty() || names.iter().any(|name| is_named(deployment, name)));
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deployments_are_selected_by_name_or_label() {
        let labels = |name: &str| {
            select(&[name.to_owned()]).map(|found| Vec::from_iter(found.iter().map(Deployment::label)))
        };

        assert_eq!(labels("rails").unwrap(), ["rails/postgres", "rails/mysql"]);
        assert_eq!(labels("rails/mysql").unwrap(), ["rails/mysql"]);
        assert!(labels("rail").unwrap_err().contains("there is no deployment"));
    }

    #[test]
    fn intended_difference_covers_only_its_release_and_subject() {
        let mut deployment = select(&["init-null-field/mysql".to_owned()]).unwrap().remove(0);
        let declared =
            "releases = ['8137cd96']\nsubjects = ['columns of orders']\nreason = 'A column is new.'";
        deployment.settings.intended = vec![toml::from_str(declared).unwrap()];

        assert!(deployment.reason_for("oncesink 0.1.0 (8137cd960000)", "columns of orders").is_some());
        assert!(deployment.reason_for("oncesink 0.1.0 (8137cd960000)", "rows of orders").is_none());
        assert!(deployment.reason_for("oncesink 0.1.0 (0123456789ab)", "columns of orders").is_none());
    }
}
