//! Checks each cell of the capability table on a real database, and generates the manual page from the table.

mod awkward_keys;
mod keys;
pub(crate) mod manual;
mod sample;
mod trial;
mod types;

/// Defines a module for each database, which tests every part of the capability table.
macro_rules! on {
    ($($(#[$attribute:meta])? $module:ident $db:ident $target:ident),+ $(,)?) => { $(
        mod $module {
            use oncesink::plan::capability::Target;

            use crate::mapping::behaviour::$module::$db as CaseDatabase;

            #[tokio::test]
            $(#[$attribute])?
            async fn modes_are_supported_as_listed() {
                super::keys::modes::<CaseDatabase>(Target::$target).await;
            }

            #[tokio::test]
            $(#[$attribute])?
            async fn options_are_supported_as_listed() {
                super::keys::choices::<CaseDatabase>(Target::$target).await;
            }

            #[tokio::test]
            #[ignore = "slow"]
            async fn column_types_are_supported_as_listed() {
                super::types::written::<CaseDatabase>(Target::$target).await;
            }

            #[tokio::test]
            #[ignore = "slow"]
            async fn key_types_are_supported_as_listed() {
                super::types::as_key::<CaseDatabase>(Target::$target).await;
            }
        }
    )+ };
}

on!(
    postgres Postgres Postgres,
    #[ignore = "slow"]
    mysql Mysql Mysql,
    sqlite Sqlite Sqlite,
);
