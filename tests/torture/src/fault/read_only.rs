//! The database may only be read for a while.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::{Direction, Target};
use crate::watch::Excuse;

pub(crate) const KIND: Kind =
    Kind::new("read_only", 10, |_| Box::new(ReadOnly { excuse: None, before: 0.0 }))
        .at_least_minutes(10)
        .going(Direction::TO_TABLES)
        .on(&[Target::Postgres, Target::Mysql]);

struct ReadOnly {
    excuse: Option<Excuse>,
    before: f64,
}

/// Our own session may change it back, whatever the default is.
fn order(target: Target, read_only: bool) -> Vec<String> {
    if target == Target::Mysql {
        return vec![format!("SET GLOBAL read_only = {}", i32::from(read_only))];
    }
    let value = if read_only { "on" } else { "off" };
    let set = format!("ALTER SYSTEM SET default_transaction_read_only = {value}");
    vec!["SET default_transaction_read_only = off".into(), set, "SELECT pg_reload_conf()".into()]
}

async fn tell(arena: &Arena, read_only: bool) -> Result<(), StepError> {
    let mut session = arena.foreign().await?;
    for statement in order(arena.run.target, read_only) {
        session.execute(&statement).await.map_err(|error| StepError(format!("{statement}: {error}")))?;
    }
    Ok(())
}

#[async_trait(?Send)]
impl Fault for ReadOnly {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.before = arena.retries("wrong_server").await;
        self.excuse = Some(arena.watch.excuse());
        arena.say("the database may only be read");
        tell(arena, true).await
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let left = async || arena.retries("wrong_server").await >= self.before + 2.0;
        arena.until("instances have left a server that may not be written", left).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        tell(arena, false).await?;
        self.excuse = None;
        Ok(())
    }
}
