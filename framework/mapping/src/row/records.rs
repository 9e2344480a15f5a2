//! [`RecordReader`], which turns records into steps with their rows. Encoding and previews both use it.

use oncesink_engine::{BadRecord, Reason, Record};

use crate::decode::arena::RecordArena;
use crate::route::router::RecordRouter;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::value::Value;

/// The rows of a record may have at most this many times its size. Each row repeats the values from outside
/// the array of rows, so one megabyte could otherwise expand to gigabytes.
const GROWTH_MAX: usize = 100;

/// Routes the records of one topic and builds their rows, one record after the other.
pub(crate) struct RecordReader<'t, 'b> {
    pub(super) router: RecordRouter<'t, 'b>,
    pub(super) arena: &'b RecordArena,
    /// The builder for each table mapping, once that has taken a record.
    pub(super) builders: Vec<Option<RowBuilder<'b>>>,
    /// Whether the advice in an error is composed only if its message is shown. The caller sets this.
    pub(crate) defers_advice: bool,
}

impl<'t, 'b> RecordReader<'t, 'b> {
    pub(crate) fn new(topic: &'t TopicRoutes, arena: &'b RecordArena) -> Self {
        Self {
            router: RecordRouter::new(topic, arena),
            arena,
            builders: topic.sections.iter().map(|_| None).collect(),
            defers_advice: false,
        }
    }

    /// Calls `take` with each step of a record and its row. Stops at the first error.
    #[inline]
    pub(crate) fn read(
        &mut self,
        record: &Record<'b>,
        mut take: impl FnMut(&RowStep<'_, 'b>, &RowBuilder<'b>) -> RecordResult,
    ) -> RecordResult {
        let (mut total_size, mut record_size) = (0, None);
        self.router.route_to_open_tables(record, &mut |step| {
            if step.action == RowAction::Nothing {
                return step.check_unread_fields(&[]);
            }
            if !step.mapping.is_open() {
                return step.without_table();
            }

            let row =
                self.builders[step.section].get_or_insert_with(|| RowBuilder::new(step.mapping, self.arena));
            row.build(step).map_err(|bad| complete_error(step, row, bad, self.defers_advice))?;
            step.check_unread_fields(row.partly_read())?;
            take(step, row).map_err(|bad| complete_error(step, row, bad, self.defers_advice))?;

            if step.element.or(step.input.nth).is_some_and(|nth| nth > 0) {
                // The key and the headers count too, because they are searched again for each of several
                // values.
                let headers = record.readable_headers().map_or(0, |headers| headers.iter().size_hint().0);
                let metadata = record.key().map_or(0, <[u8]>::len) + headers;
                total_size +=
                    metadata + row.cells.iter().flatten().map(Value::approximate_size).sum::<usize>();
                if total_size
                    > GROWTH_MAX * *record_size.get_or_insert_with(|| metadata + size_of_values(record))
                {
                    return Err(Box::new(step.mapping.bad_record(
                        record,
                        Reason::TooLong,
                        too_large(),
                        None,
                    )));
                }
            }
            Ok(())
        })?;

        self.router.take_doubt().map_or(Ok(()), Err)
    }
}

/// Adds to an error the other errors of its row, the position of the row, and the decision that has caused
/// it or what would make a value fit.
#[cold]
fn complete_error<'b>(
    step: &RowStep<'_, 'b>,
    row: &RowBuilder<'b>,
    mut bad: Box<BadRecord>,
    defers_advice: bool,
) -> Box<BadRecord> {
    let unfit =
        if step.action == RowAction::Write { row.add_other_errors(step, &mut bad) } else { Vec::new() };
    bad.message.extend(step.element.or(step.input.nth).map(|nth| format!(" (in the row at index {nth})")));

    let Some(doubt) = step.input.doubt.cause_of(&bad) else {
        return step.with_advice(row, bad, unfit, defers_advice);
    };
    bad.message += &format!(". This may follow from {}", doubt.message);
    bad.decision = bad.decision.or(doubt.decision);
    bad
}

/// Returns the total size of a record's value and the values of its headers.
fn size_of_values(record: &Record<'_>) -> usize {
    let headers = record.readable_headers().into_iter().flat_map(|headers| headers.bytes());
    headers.map(|(_, value)| value).chain([record.value()]).flatten().map(<[u8]>::len).sum()
}

fn too_large() -> String {
    format!(
        "its rows add up to more than {GROWTH_MAX} times its size, because each row repeats fields from \
         outside the array; write those fields to a separate table"
    )
}
