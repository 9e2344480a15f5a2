//! The server aborts transactions with a serialization failure or a statement timeout.
//!
//! A trigger causes a fixed number of these errors. It counts them with a sequence, which a rollback does not
//! reset.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::{Direction, Target};
use crate::testbed::{TOPIC, Testbed};

pub(crate) const SERIALIZATION: Kind = Kind::new("serialization_failure", 8, |_| {
    Box::new(Refused {
        class: "transient",
        times: 5,
        statement: "RAISE EXCEPTION ''could not serialize access'' USING ERRCODE = ''40001'';",
        before: 0.0,
    })
})
.at_least_minutes(10)
.in_directions(Direction::TO_TABLES)
.on_targets(&[Target::Postgres]);

/// The command's timeout is ten seconds in these runs.
pub(crate) const TIMEOUT: Kind = Kind::new("statement_timeout", 20, |_| {
    Box::new(Refused { class: "timeout", times: 1, statement: "PERFORM pg_sleep(15);", before: 0.0 })
})
.at_least_minutes(10)
.in_directions(Direction::TO_TABLES)
.on_targets(&[Target::Postgres]);

struct Refused {
    /// The error class under which the command counts the retries.
    class: &'static str,
    times: u32,
    statement: &'static str,
    before: f64,
}

#[async_trait(?Send)]
impl Fault for Refused {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.before = testbed.retries(self.class).await;
        let Self { times, statement, .. } = self;
        let trigger = format!(
            "CREATE SEQUENCE refusals;
             CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
                 'BEGIN IF nextval(''refusals'') <= {times} THEN {statement} END IF; RETURN NULL; END';
             CREATE TRIGGER refuse AFTER INSERT ON {TOPIC} FOR EACH STATEMENT EXECUTE FUNCTION refuse()"
        );
        testbed.database().execute(&trigger).await;
        testbed.log(&format!("{} for {times} statements", self.class));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let what = format!("instances tried again for {}", self.class);
        let has_retried = async || testbed.retries(self.class).await >= self.before + f64::from(self.times);
        testbed.wait_until(&what, has_retried).await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        testbed
            .database()
            .execute("DROP FUNCTION IF EXISTS refuse CASCADE; DROP SEQUENCE IF EXISTS refusals")
            .await;
        Ok(())
    }
}
