//! Cuts the connection at a COMMIT, either before the server receives it or before its response arrives.

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::driver::faults;
use oncesink_test_support::proxy::{Action, Point};

use super::{Fault, Kind, StepError};
use crate::arena::Arena;
use crate::run::Target;

pub(crate) const KIND: Kind =
    Kind::new("commit_cut", 8, |dice| Box::new(CommitCut { dice, place: 0, earlier_lines: 0 }))
        .on(&[Target::Postgres, Target::Mysql]);

struct CommitCut {
    dice: SeededRandom,
    place: usize,
    /// Lines that the instance had written before.
    earlier_lines: usize,
}

#[async_trait(?Send)]
impl Fault for CommitCut {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        self.place = arena.pick(&mut self.dice).await?;
        let instance = &arena.crew.running[self.place];
        let Some(proxy) = &instance.proxy else { return Err(StepError("SQLite has no proxy".into())) };
        let action = self.dice.choose(&[Action::CutBefore, Action::CutAfter]);
        self.earlier_lines = instance.process.lines().len();
        faults::inject(proxy, Point::CommitOf(arena.writing().into()), action).await?;
        arena.say(&format!("{action:?} at a COMMIT of instance {}", self.place));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        let process = &arena.crew.running[self.place].process;
        let doubts = async || {
            process.lines()[self.earlier_lines..].iter().any(|line| line.text.contains("in doubt: "))
        };
        arena.until("the instance is in doubt", doubts).await
    }

    async fn heal(&mut self, _: &mut Arena) -> Result<(), StepError> {
        Ok(())
    }
}
