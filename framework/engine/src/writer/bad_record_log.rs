//! The log lines of bad records that were set aside: a few a second for a whole sink, then one line that says how many more there were; and remarks on records that are not
//! bad, each once.
//!
//! Must not: bear anything of a record but its coordinates. A line is written when its record was passed over for good, not when it was found.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::config::OnBadRecord;
use crate::error::BadRecord;

/// Lines within a window.
const LINES_MAX: usize = 5;
const WINDOW: Duration = Duration::from_secs(1);

/// How often records that are not bad are looked at.
const REMARKS_EVERY: Duration = Duration::from_secs(10);

/// Fields that go nowhere are named up to here: records may have names without end.
const FIELDS_MAX: usize = 100;

/// What was told, shared by the writers of a sink.
#[derive(Debug, Default)]
pub(crate) struct BadRecordLog(Mutex<Window>, Mutex<Remarks>);

/// What was remarked on, and when records were last looked at for it.
#[derive(Debug, Default)]
struct Remarks {
    /// At few and at many: the look at one record must not keep off that at a batch, of which more follows.
    looked: [Option<Instant>; 2],
    told: BTreeSet<String>,
    fields: BTreeSet<String>,
}

impl BadRecordLog {
    /// Records were set aside.
    pub(crate) fn aside<'b>(
        &self,
        policy: OnBadRecord,
        records: impl Iterator<Item = &'b BadRecord>,
        now: Instant,
    ) {
        let mut window = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for bad in records {
            window.rest(now);
            if window.takes(now) {
                line(policy, bad);
            }
        }
    }

    /// Whether it is time to look at records again.
    pub(crate) fn looks(&self, at_many: bool, now: Instant) -> bool {
        let mut remarks = self.1.lock().unwrap_or_else(PoisonError::into_inner);
        let looked = &mut remarks.looked[usize::from(at_many)];
        let due = looked.is_none_or(|last| now.saturating_duration_since(last) >= REMARKS_EVERY);
        if due {
            *looked = Some(now);
        }
        due
    }

    /// Whether this field of a topic, which goes nowhere, is still to be named.
    pub(crate) fn is_new_field(&self, topic: &str, field: &str) -> bool {
        let fields = &mut self.1.lock().unwrap_or_else(PoisonError::into_inner).fields;
        fields.len() < FIELDS_MAX && fields.insert(format!("{topic} {field}"))
    }

    /// Tells a remark on a topic's records, unless one of its name was told before.
    pub(crate) fn remark(&self, topic: &str, name: &str, text: &str) {
        let is_news =
            self.1.lock().unwrap_or_else(PoisonError::into_inner).told.insert(format!("{topic} {name}"));
        if is_news {
            tracing::warn!(topic, "{topic}: {text}");
        }
    }

    /// Says what was left out, when its time has come. Called often.
    pub(crate) fn rest(&self, now: Instant) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).rest(now);
    }
}

impl Drop for BadRecordLog {
    fn drop(&mut self) {
        self.0.get_mut().unwrap_or_else(PoisonError::into_inner).close();
    }
}

fn line(policy: OnBadRecord, bad: &BadRecord) {
    let what = match policy {
        OnBadRecord::Skip => "skipped",
        OnBadRecord::Stop | OnBadRecord::DeadLetter => "dead-lettered",
    };
    tracing::warn!(
        topic = &*bad.place.topic,
        partition = bad.place.partition,
        offset = bad.offset,
        reason = bad.code(),
        table = bad.table.as_deref(),
        column = bad.column.as_deref(),
        "{}@{} {what}: {}",
        bad.place,
        bad.offset,
        bad.message
    );
}

#[derive(Debug, Default)]
struct Window {
    began: Option<Instant>,
    lines: usize,
    left_out: usize,
}

impl Window {
    /// Whether there is room for a line.
    fn takes(&mut self, now: Instant) -> bool {
        self.began.get_or_insert(now);
        let room = self.lines < LINES_MAX;
        if room {
            self.lines += 1;
        } else {
            self.left_out += 1;
        }
        room
    }

    /// Ends a window that is over; answers how many records it left out.
    fn rest(&mut self, now: Instant) -> usize {
        if self.began.is_some_and(|began| now.saturating_duration_since(began) >= WINDOW) {
            self.close()
        } else {
            0
        }
    }

    fn close(&mut self) -> usize {
        let left_out = self.left_out;
        if left_out > 0 {
            tracing::warn!("{left_out} more bad records were skipped or dead-lettered in the same second");
        }
        *self = Self::default();
        left_out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_looked_at_now_and_then() {
        let (told, began) = (BadRecordLog::default(), Instant::now());
        for at_many in [false, true] {
            let looks = |after| told.looks(at_many, began + after);
            assert!(looks(Duration::ZERO) && !looks(Duration::ZERO) && !looks(REMARKS_EVERY / 2));
            assert!(looks(REMARKS_EVERY));
        }
        assert!(told.is_new_field("t", "a") && !told.is_new_field("t", "a"));
        assert_eq!((0..999).filter(|n| told.is_new_field("u", &n.to_string())).count(), FIELDS_MAX - 1);
        told.remark("t", "a", "one");
        told.remark("t", "a", "another");
        assert_eq!(told.1.lock().unwrap().told.len(), 1);
    }

    #[test]
    fn a_few_lines_a_second_and_then_how_many_more_there_were() {
        let (mut window, began) = (Window::default(), Instant::now());
        let lines = (0..100).filter(|_| window.takes(began)).count();
        assert_eq!(lines, LINES_MAX);
        assert_eq!(window.rest(began + WINDOW / 2), 0, "not yet");
        assert_eq!(window.rest(began + WINDOW), 100 - LINES_MAX);
        assert_eq!(window.rest(began + WINDOW), 0, "told once");
        assert!(window.takes(began + WINDOW));
        assert_eq!(window.rest(began + 3 * WINDOW), 0, "nothing was left out");
    }
}
