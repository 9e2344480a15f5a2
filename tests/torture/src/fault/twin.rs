//! Starts a replacement with the `group.instance.id` of an instance that is still running.
//!
//! The group gives the partitions to the new instance immediately. The old one learns of this at its next
//! heartbeat, and until then only the fence stops it.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;

use super::{Fault, Kind, StepError};
use crate::run::{Protocol, Target};
use crate::testbed::{STEP_TIMEOUT, Testbed};

/// With KIP-848, the group rejects the new instance instead.
pub(crate) const KIND: Kind = Kind::new("twin", 12, |random| Box::new(Twin { random, twins: None }))
    .on_targets(&[Target::Postgres, Target::Mysql, Target::Kafka])
    .with_protocols(&[Protocol::Cooperative]);

struct Twin {
    random: SeededRandom,
    /// The indices of the old and the new instance.
    twins: Option<(usize, usize)>,
}

#[async_trait(?Send)]
impl Fault for Twin {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let running = testbed.instances.running.iter().enumerate();
        let named: Vec<usize> =
            running.filter(|(_, one)| !one.name.is_empty()).map(|(place, _)| place).collect();
        let old = self.random.choose(&named);
        testbed.wait_for_assignment(old).await?;

        let name = testbed.instances.running[old].name;
        testbed.log(&format!("a second instance called {name}"));
        self.twins = Some((old, testbed.instances.start(name)));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some((old, new)) = self.twins else { return Ok(()) };
        testbed.wait_for_assignment(new).await?;
        match testbed.instances.running[old].process.wait_exit(STEP_TIMEOUT).await {
            4 => Ok(()),
            code => Err(StepError(format!("the replaced instance exited with {code}, not with 4"))),
        }
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some((old, _)) = self.twins else { return Ok(()) };
        // Removing the old instance changes the indices, but not the names.
        testbed.instances.running[old].process.kill9();
        testbed.instances.remove_exited(old);
        testbed.wait_until_all_owned().await
    }
}
