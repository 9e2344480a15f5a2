//! `config`: prints the effective configuration, or the JSON Schema of the configuration file.

use oncesink::internal::config::{ResolvedConfig, ResolvedOption};
use serde::Serialize;

use crate::exit::{CliError, Exit};
use crate::output::ResultPrinter;

/// One configuration option in the JSON output of `config`.
#[derive(Debug, Serialize)]
struct ResolvedOptionJson<'r> {
    path: &'r [String],
    value: &'r serde_json::Value,
    from: &'r str,
}

impl<'r> ResolvedOptionJson<'r> {
    fn new(key: &'r ResolvedOption) -> Self {
        Self { path: &key.path, value: &key.value, from: &key.from }
    }
}

pub(crate) fn run(resolved: &ResolvedConfig, output: ResultPrinter) -> Result<Exit, CliError> {
    let keys: Vec<ResolvedOptionJson<'_>> = resolved.keys().iter().map(ResolvedOptionJson::new).collect();
    output.print(&keys, &resolved.toml())?;
    Ok(Exit::Done)
}

pub(crate) fn schema(output: ResultPrinter) -> Result<Exit, CliError> {
    let schema = crate::options::schema::schema()?;
    output.print(&schema, &format!("{schema:#}"))?;
    Ok(Exit::Done)
}
