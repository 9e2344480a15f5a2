//! Runs the steps of the fixture's records on our own driver, for comparison with the adapters.

use oncesink::mysql::{Mysql, SqlExecutor};
use oncesink::postgres::Postgres;
use oncesink::sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};

macro_rules! own_driver {
    ($database:ident, $store:ty, $connection:ty) => {
        pub(crate) mod $database {
            use anyhow::bail;
            use oncesink::handler::Consumer;
            use oncesink::handler::standard::reject;
            use tokio::time::timeout;

            use super::*;
            use crate::fixture::{Calls, Fixture, PATIENCE, cancel};

            async fn run_nested(db: &mut $connection, sql: &str) -> anyhow::Result<()> {
                let mut nested = db.begin().await?;
                (&mut *nested).execute(AssertSqlSafe(sql)).await?;
                Ok(nested.commit().await?)
            }

            async fn run_steps(db: &mut $connection, steps: Vec<String>) -> anyhow::Result<()> {
                for step in steps {
                    match step.split_once(": ") {
                        Some(("ignore", sql)) => drop(db.execute(AssertSqlSafe(sql)).await),
                        Some(("nested", sql)) => run_nested(db, sql).await?,
                        Some(("ignore nested", sql)) => drop(run_nested(db, sql).await),
                        Some(("abandon", sql)) => {
                            drop(timeout(PATIENCE, db.execute(AssertSqlSafe(sql))).await)
                        }
                        Some(("time out", sql)) => {
                            _ = timeout(PATIENCE, db.execute(AssertSqlSafe(sql))).await??
                        }
                        Some(("cancel", "begin")) => while !cancel(db.begin()).await {},
                        Some(("cancel", "commit")) => while !cancel(db.begin().await?.commit()).await {},
                        Some(("fail", "panic")) => panic!("on purpose"),
                        Some(("fail", _)) => bail!(reject("refused")),
                        _ => _ = db.execute(AssertSqlSafe(&*step)).await?,
                    }
                }
                Ok(())
            }

            pub(crate) fn consumer<A>(fixture: &Fixture<A>) -> Consumer<$store, Calls> {
                let consumer = Consumer::$database(&fixture.topic, fixture.kafka.bootstrap(), &fixture.url);
                consumer.state(Calls::default()).on(&fixture.topic, run_steps).migrate()
            }
        }
    };
}

own_driver!(postgres, Postgres, PgConnection);
own_driver!(mysql, Mysql, SqlExecutor);

/// Does the same as `on!` for a function that receives a way to create its consumer. `own_postgres` and
/// `own_mysql` stand for our own driver.
macro_rules! on_drivers {
    ($test:ident: $($driver:ident),+) => {
        mod $test {$(
            #[tokio::test(flavor = "multi_thread")]
            async fn $driver() {
                $crate::own_driver::on_drivers!(@$driver, $test);
            }
        )+}
    };
    (@own_postgres, $test:ident) => { $crate::own_driver::on_drivers!(@own postgres, sqlx_postgres, $test) };
    (@own_mysql, $test:ident) => { $crate::own_driver::on_drivers!(@own mysql, sqlx_mysql, $test) };
    (@own $database:ident, $adapter:ident, $test:ident) => {{
        type Fixture = $crate::fixture::Fixture<$crate::adapter::on!(@$adapter)>;
        super::$test(async |fixture: &Fixture| $crate::own_driver::$database::consumer(fixture)).await
    }};
    (@$adapter:ident, $test:ident) => {{
        type Fixture = $crate::fixture::Fixture<$crate::adapter::on!(@$adapter)>;
        super::$test(async |fixture: &Fixture| fixture.consumer().await).await
    }};
}
pub(crate) use on_drivers;
