//! Cuts the connection at a COMMIT, either before the server receives it or before its response arrives.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::driver::faults;
use oncesink_test_support::proxy::{Action, Point};

use super::{Fault, Kind, StepError};
use crate::run::Target;
use crate::testbed::Testbed;

pub(crate) const KIND: Kind =
    Kind::new("commit_cut", 8, |random| Box::new(CommitCut { random, place: 0, earlier_lines: 0 }))
        .on_targets(&[Target::Postgres, Target::Mysql]);

struct CommitCut {
    random: SeededRandom,
    place: usize,
    /// The number of lines that the instance had logged before the fault.
    earlier_lines: usize,
}

#[async_trait(?Send)]
impl Fault for CommitCut {
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        self.place = testbed.pick(&mut self.random).await?;
        let instance = &testbed.instances.running[self.place];
        let Some(proxy) = &instance.proxy else { return Err(StepError("SQLite has no proxy".into())) };

        let action = self.random.choose(&[Action::CutBefore, Action::CutAfter]);
        self.earlier_lines = instance.process.lines().len();
        faults::inject(proxy, Point::CommitOf(testbed.writing().into()), action).await?;
        testbed.log(&format!("{action:?} at a COMMIT of instance {}", self.place));
        Ok(())
    }

    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        let process = &testbed.instances.running[self.place].process;
        let is_in_doubt = async || {
            process.lines()[self.earlier_lines..].iter().any(|line| line.text.contains("in doubt: "))
        };
        testbed.wait_until("the instance is in doubt", is_in_doubt).await
    }

    async fn heal(&mut self, _: &mut Testbed) -> Result<(), StepError> {
        Ok(())
    }
}
