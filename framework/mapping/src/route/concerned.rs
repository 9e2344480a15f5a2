//! Finds the tables on whose definitions it depends what becomes of some records.

use std::collections::BTreeSet;

use oncesink_engine::Record;

use super::router::RecordRouter;
use super::topic::TopicRoutes;
use crate::decode::arena::RecordArena;

impl TopicRoutes {
    /// Returns the names of the tables that these records write, or in which they may have a row.
    pub(crate) fn tables_of(&self, records: &[Record<'_>]) -> BTreeSet<String> {
        let all = || BTreeSet::from_iter(self.mappings().map(|mapping| mapping.table.display()));
        if self.mappings().nth(1).is_none() {
            return all();
        }

        let (mut sections, mut tables) = (BTreeSet::new(), BTreeSet::new());
        let mut records = records.iter().peekable();
        while records.peek().is_some() {
            let arena = RecordArena::default();
            let mut router = RecordRouter::new(self, &arena);

            while let Some(record) = records.next_if(|_| !arena.is_full()) {
                let routed = router.route_values(record, &mut |value| {
                    sections.extend(value.matched.iter().copied());
                    sections.extend(value.misses.iter().map(|miss| miss.section));
                    Ok(())
                });

                // A decision can rest on any table of the topic, whereas other errors name their table.
                match routed.err().or_else(|| router.take_doubt()) {
                    Some(bad) if bad.table.is_none() && bad.decision.is_some() => return all(),
                    Some(bad) => tables.extend(bad.table),
                    None => {}
                }
            }
        }

        let mappings = sections.into_iter().filter_map(|section| self.sections[section].mapping());
        tables.extend(mappings.map(|mapping| mapping.table.display()));
        tables
    }
}
