//! The records of a topic as steps with their cells: what encoding, previews and replays all go by.

use oncesink_engine::{Reason, Record};

use super::topic::{Action, Outcome, Step, Topic, Walker};
use crate::compat::column::Table;
use crate::decode::arena::Arena;
use crate::map::cell::RowCell;
use crate::map::row::RowReader;

/// How many times its own size a record may come to. Each row repeats what stands beside the rows, so that a megabyte could ask for gigabytes.
const GROWTH_MAX: usize = 100;

/// Reads the records of a topic, one after the other.
pub(crate) struct Records<'t, 'b, T> {
    walker: Walker<'t, 'b, T>,
    /// By section, once it has taken a record.
    rows: Vec<Option<RowReader<'b>>>,
}

impl<'t, 'b, T: Table> Records<'t, 'b, T> {
    pub(crate) fn new(topic: &'t Topic<T>, arena: &'b Arena) -> Self {
        Self { walker: Walker::new(topic, arena), rows: topic.sections.iter().map(|_| None).collect() }
    }

    /// Hands over each step of a record with its cells, up to the first fault.
    #[inline]
    pub(crate) fn read(
        &mut self,
        record: &Record<'b>,
        mut take: impl FnMut(&Step<'_, 'b, T>, &RowReader<'b>) -> Outcome,
    ) -> Outcome {
        let (mut weight, mut size) = (0, None);
        self.walker.walk(record, &mut |step| {
            if step.action == Action::Nothing {
                return Ok(());
            }
            if step.mapping.absent.is_some() {
                return step.without_table();
            }
            let row = self.rows[step.section].get_or_insert_with(|| RowReader::new(step.mapping));
            let nth = step.element.or(step.input.nth);
            if let Err(bad) = row.read(step).and_then(|()| take(step, row)) {
                let mut bad = if step.action == Action::Write {
                    row.with_others(step.mapping, record, bad)
                } else {
                    bad
                };
                bad.message.extend(nth.map(|nth| format!(" (in the row at index {nth})")));
                return Err(step.with_widening_hint(row, bad));
            }
            if nth.is_some_and(|nth| nth > 0) {
                // Key and headers are looked through for each of several values.
                let beside = record.key().map_or(0, <[u8]>::len) + record.headers().iter().size_hint().0;
                weight += beside + row.cells.iter().flatten().map(RowCell::bytes).sum::<usize>();
                if weight > GROWTH_MAX * *size.get_or_insert_with(|| beside + bytes_of_values(record)) {
                    return Err(Box::new(step.mapping.bad(record, Reason::TooLong, too_large(), None)));
                }
            }
            Ok(())
        })
    }
}

/// Of the record's own, and of those of its headers.
fn bytes_of_values(record: &Record<'_>) -> usize {
    record.headers().iter().map(|(_, value)| value).chain([record.value()]).flatten().map(<[u8]>::len).sum()
}

fn too_large() -> String {
    format!(
        "its rows add up to more than {GROWTH_MAX} times its size, because each row repeats fields from \
         outside the array; write those fields to a separate table"
    )
}
