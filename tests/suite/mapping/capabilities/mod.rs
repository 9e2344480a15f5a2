//! Checks each cell of the capability table on a real database, and generates the manual page from the table.

mod keys;
pub(crate) mod manual;
mod sample;
mod trial;
mod types;

/// One module for each database, with every part of the table.
macro_rules! on {
    ($($(#[$attribute:meta])? $module:ident $world:ident $target:ident),+ $(,)?) => { $(
        mod $module {
            use oncesink::plan::capability::Target;

            use crate::mapping::behaviour::$module::$world as World;

            #[tokio::test]
            $(#[$attribute])?
            async fn a_mode_holds_where_the_table_says_so() {
                super::keys::modes::<World>(Target::$target).await;
            }

            #[tokio::test]
            $(#[$attribute])?
            async fn a_key_of_the_file_holds_where_the_table_says_so() {
                super::keys::choices::<World>(Target::$target).await;
            }

            #[tokio::test]
            #[ignore = "slow"]
            async fn a_type_is_written_where_the_table_says_so() {
                super::types::written::<World>(Target::$target).await;
            }

            #[tokio::test]
            #[ignore = "slow"]
            async fn a_type_is_a_key_where_the_table_says_so() {
                super::types::as_key::<World>(Target::$target).await;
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
