//! The server ends transactions by itself: with a serialization failure, or because a statement takes too long.
//!
//! A trigger plays the server's part, so many times; what it counts by no rollback undoes.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::arena::{Arena, TOPIC};
use crate::run::{Direction, Target};

pub(crate) const SERIALIZATION: Kind = Kind::new("serialization_failure", 8, |_| {
    Box::new(Refused {
        class: "transient",
        times: 5,
        does: "RAISE EXCEPTION ''could not serialize access'' USING ERRCODE = ''40001'';",
        before: 0.0,
    })
})
.at_least_minutes(10)
.going(Direction::TO_TABLES)
.on(&[Target::Postgres]);

/// The command gives a statement ten seconds.
pub(crate) const TIMEOUT: Kind = Kind::new("statement_timeout", 20, |_| {
    Box::new(Refused { class: "timeout", times: 1, does: "PERFORM pg_sleep(15);", before: 0.0 })
})
.at_least_minutes(10)
.going(Direction::TO_TABLES)
.on(&[Target::Postgres]);

struct Refused {
    /// By which the command counts it.
    class: &'static str,
    times: u32,
    does: &'static str,
    before: f64,
}

#[async_trait(?Send)]
impl Fault for Refused {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.before = arena.retries(self.class).await;
        let Self { times, does, .. } = self;
        let trigger = format!(
            "CREATE SEQUENCE refusals;
             CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
                 'BEGIN IF nextval(''refusals'') <= {times} THEN {does} END IF; RETURN NULL; END';
             CREATE TRIGGER refuse AFTER INSERT ON {TOPIC} FOR EACH STATEMENT EXECUTE FUNCTION refuse()"
        );
        arena.database().execute(&trigger).await;
        arena.say(&format!("{} for {times} statements", self.class));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let what = format!("instances tried again for {}", self.class);
        let tried = async || arena.retries(self.class).await >= self.before + f64::from(self.times);
        arena.until(&what, tried).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        arena
            .database()
            .execute("DROP FUNCTION IF EXISTS refuse CASCADE; DROP SEQUENCE IF EXISTS refusals")
            .await;
        Ok(())
    }
}
