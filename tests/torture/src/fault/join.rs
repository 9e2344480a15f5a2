//! An additional instance joins the group, receives partitions and leaves.

use async_trait::async_trait;

use super::{Fault, Kind, StepError};
use crate::run::Target;
use crate::testbed::Testbed;

pub(crate) const KIND: Kind = Kind::new("join_and_leave", 12, |_| Box::new(Join { added: None }))
    .on_targets(&[Target::Postgres, Target::Mysql, Target::Kafka])
    .brief();

struct Join {
    added: Option<usize>,
}

#[async_trait(?Send)]
impl Fault for Join {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.added = Some(testbed.instances.start(""));
        testbed.log("an additional instance joins");
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(added) = self.added else { return Ok(()) };
        testbed.wait_for_assignment(added).await?;
        testbed.wait_until_all_owned().await
    }

    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let Some(added) = self.added else { return Ok(()) };
        testbed.instances.stop(added).await?;
        testbed.instances.remove_exited(added);
        testbed.log("the additional instance has left");
        testbed.wait_until_all_owned().await
    }
}
