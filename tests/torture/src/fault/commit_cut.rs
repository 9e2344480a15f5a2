//! The connection breaks at COMMIT: before the server hears of it, or after it is done and before the answer has come.

use async_trait::async_trait;
use oncesink_test_support::Dice;
use oncesink_test_support::proxy::{Action, Point};

use super::{Fault, Kind, Missed};
use crate::arena::Arena;
use crate::run::Target;

pub(crate) const KIND: Kind =
    Kind::new("commit_cut", 8, |dice| Box::new(CommitCut { dice, place: 0, said: 0 }))
        .on(&[Target::Postgres, Target::Mysql]);

struct CommitCut {
    dice: Dice,
    place: usize,
    /// Lines that the instance had written before.
    said: usize,
}

#[async_trait(?Send)]
impl Fault for CommitCut {
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), Missed> {
        self.place = arena.pick(&mut self.dice).await?;
        let instance = &arena.crew.running[self.place];
        let Some(proxy) = &instance.proxy else { return Err(Missed("no proxy stands before a file".into())) };
        let action = self.dice.of(&[Action::CutBefore, Action::CutAfter]);
        self.said = instance.process.lines().len();
        let before = proxy.seen();
        proxy.arm(Point::CommitOf(arena.writing().into()), action);
        arena.until("a COMMIT was cut", async || proxy.seen().cuts > before.cuts).await?;
        arena.say(&format!("{action:?} at a COMMIT of instance {}", self.place));
        Ok(())
    }

    async fn seen(&mut self, arena: &mut Arena) -> Result<(), Missed> {
        let process = &arena.crew.running[self.place].process;
        let doubts =
            async || process.lines()[self.said..].iter().any(|line| line.text.contains("in doubt: "));
        arena.until("the instance is in doubt", doubts).await
    }

    async fn heal(&mut self, arena: &mut Arena) -> Result<(), Missed> {
        if let Some(proxy) = &arena.crew.running[self.place].proxy {
            proxy.disarm();
        }
        Ok(())
    }
}
