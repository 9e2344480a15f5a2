//! Finds risks in the connection settings, the privileges and our tables that do not prevent a start.

use oncesink_engine::Failure;
use oncesink_engine::entries::TargetCheck;
use oncesink_sql::internal::bookkeeping::{IDENTITY_COLUMNS, lost_identity_warning};
use oncesink_sql::internal::url_parameters::unused_note;
use sqlx::postgres::PgSslMode;

use super::control_transaction::ControlTransaction;
use super::tables::DIALECT;
use super::url_parameters::UNSUPPORTED;
use super::{Postgres, encryption, exposure, unnamed, url};

/// Lists those of some columns that need a value and get none, as their quoted table and their name. The outbox
/// can have stayed in the application's schema, so the search path counts too.
const WITHOUT_IDENTITY: &str = "
    SELECT format('%I.%I', n.nspname, c.relname), a.attname::text
    FROM UNNEST($2::text[], $3::text[]) AS wanted (relname, attname)
    JOIN pg_catalog.pg_class AS c ON c.relname = wanted.relname::name AND c.relkind IN ('r', 'p')
    JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
    JOIN pg_catalog.pg_attribute AS a ON a.attrelid = c.oid AND a.attname = wanted.attname::name
    WHERE (n.nspname = $1 OR c.relname = 'oncesink_outbox' AND pg_table_is_visible(c.oid))
      AND a.attnotnull AND a.attidentity = '' AND NOT a.atthasdef
    ORDER BY 1";

/// Returns the role, and whether it may use PL/pgSQL. The latter is NULL if the language is not installed.
const LANGUAGE: &str = "
    SELECT quote_ident(current_user),
           (SELECT has_language_privilege(l.oid, 'USAGE') FROM pg_catalog.pg_language AS l WHERE l.lanname = 'plpgsql')";

impl Postgres {
    /// Returns the warnings and notes that `check` prints. A sink logs the warnings when it starts.
    #[doc(hidden)]
    pub async fn advice(&self) -> Result<TargetCheck, Failure> {
        let mut found = TargetCheck::default();
        found.notes.extend(unused_note(&url::parse(&self.config)?.unused));
        if let Some(server) = url::servers(&self.config, self.group())?.first() {
            encryption::report_limits(server, &mut found);
        }
        found.warnings.extend(ignored_variables());
        let mut control = self.begin_control().await?;
        found.warnings.extend(exposure::warning(&mut control).await?);
        found.warnings.extend(lost_identities(&mut control).await?);
        found.warnings.extend(missing_language(&mut control).await?);
        control.rollback().await?.close().await;
        Ok(found)
    }
}

/// This is only a warning, because a sink can run for a long time without inserting into these tables.
async fn lost_identities(control: &mut ControlTransaction) -> Result<Vec<String>, Failure> {
    let names = control.names();
    let (tables, columns): (Vec<&str>, Vec<&str>) = IDENTITY_COLUMNS.into_iter().unzip();
    let query = unnamed::query_as(WITHOUT_IDENTITY).bind(&names.schema).bind(tables).bind(columns);
    let lost: Vec<(String, String)> = query.fetch_all(control.sql()).await?;

    // The transaction keeps a new row from getting a lower number than the existing ones.
    let warning = |(table, column): (String, String)| {
        let repair = format!(
            "BEGIN; ALTER TABLE {table} ALTER {column} ADD GENERATED ALWAYS AS IDENTITY; \
             SELECT setval(pg_get_serial_sequence({}, '{column}'), max({column})) FROM {table} \
             WHERE {column} > 0; COMMIT;",
            (DIALECT.text)(&table)
        );
        lost_identity_warning(&format!("{table}.{column}"), &repair)
    };
    Ok(lost.into_iter().map(warning).collect())
}

/// This is only a warning, because most sinks can do without the language.
async fn missing_language(control: &mut ControlTransaction) -> Result<Option<String>, Failure> {
    let (role, is_granted): (String, Option<bool>) =
        unnamed::query_as(LANGUAGE).fetch_one(control.sql()).await?;
    let fix = match is_granted {
        Some(true) => return Ok(None),
        Some(false) => format!("GRANT USAGE ON LANGUAGE plpgsql TO {role}"),
        None => "CREATE EXTENSION plpgsql".to_owned(),
    };
    Ok(Some(format!(
        "role {role} cannot use the language plpgsql. Without it, some tables are written much more slowly, and \
         a truncate or the option sql blocks its partition. Run: {fix}"
    )))
}

/// Describes the security settings in the environment that psql would apply and the driver does not.
fn ignored_variables() -> impl Iterator<Item = String> {
    let unsupported = UNSUPPORTED.into_iter().filter_map(|setting| {
        let value = std::env::var(setting.variable).ok()?;
        (!setting.is_harmless(&value)).then(|| {
            format!(
                "the database driver does not support the environment variable {}. Unset it, and {}",
                setting.variable, setting.alternative
            )
        })
    });
    let is_invalid = std::env::var("PGSSLMODE").is_ok_and(|mode| mode.parse::<PgSslMode>().is_err());
    unsupported.chain(is_invalid.then(|| {
        "the environment variable PGSSLMODE has an invalid value, and is ignored. Set it to verify-full"
            .to_owned()
    }))
}
