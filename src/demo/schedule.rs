//! Decides when the demo kills a consumer. The planned kills are spread over the whole topic, and more follow
//! until the run has proved its point.

use serde::Serialize;

/// The fewest kills, and the fewest kills inside a transaction, with which a run counts as proof.
pub(crate) const KILLS_MIN: u32 = 5;
pub(super) const INSIDE_MIN: u32 = 2;
/// The interval between additional kills is the planned interval divided by this number.
const EXTRA_KILLS_DIVISOR: i64 = 10;

/// How often a consumer has been killed so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct KillCounts {
    /// The number of times that it was killed with SIGKILL.
    pub(super) kills: u32,
    /// The number of kills that happened while a transaction was open.
    pub(super) inside: u32,
}

/// The number of records and of planned kills. Both consumers follow the same schedule.
#[derive(Clone, Copy, Debug)]
pub(super) struct KillSchedule {
    pub(super) orders: i64,
    pub(super) kills: u32,
}

impl KillSchedule {
    pub(super) fn new(orders: i64, kills: u32) -> Self {
        Self { orders, kills: kills.max(KILLS_MIN) }
    }

    /// Returns how many more rows the consumer may write before the next kill. Returns `None` if the planned
    /// kills are done and `shown` says that the run has proved its point.
    pub(super) fn next(&self, killed: KillCounts, shown: bool) -> Option<i64> {
        let step = self.orders / (i64::from(self.kills) + 1);
        if killed.kills >= self.kills {
            return (!shown).then_some((step / EXTRA_KILLS_DIVISOR).max(1));
        }
        // Vary the intervals. Otherwise, every kill might come exactly at the end of a fetch.
        let percent = 75 + i64::from(killed.kills) * 37 % 50;
        Some((step * percent / 100).max(1))
    }

    /// Returns whether the next kill must interrupt a transaction. Three of four kills must, and the others
    /// happen at an arbitrary moment.
    pub(super) fn must_be_inside(killed: KillCounts) -> bool {
        killed.kills % 4 != 3 || (killed.kills >= KILLS_MIN && killed.inside < INSIDE_MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kills_are_spread_over_the_load_and_continue_until_conclusive() {
        let killed = |kills| KillCounts { kills, inside: 9 };
        for kills in KILLS_MIN..=50 {
            let schedule = KillSchedule::new(60_000, kills);
            let next = |done| {
                schedule
                    .next(killed(done), true)
                    .expect("planned kills should happen even after a conclusive result")
            };
            let steps: Vec<i64> = (0..kills).map(next).collect();
            let way: i64 = steps.iter().sum();
            assert!((45_000..60_000).contains(&way), "{kills}: {steps:?}");
            assert!(steps.windows(2).all(|pair| pair[0] != pair[1]), "{steps:?}");
        }
        let schedule = KillSchedule::new(60_000, 9);
        assert_eq!(schedule.next(killed(9), true), None);
        assert_eq!(schedule.next(killed(9), false), Some(600));
        assert_eq!(KillSchedule::new(60_000, 0).kills, KILLS_MIN);
    }

    #[test]
    fn three_in_four_kills_must_hit_a_transaction_and_all_if_too_few_did() {
        let must = |kills, inside| KillSchedule::must_be_inside(KillCounts { kills, inside });
        let of_nine = (0..9).filter(|kills| must(*kills, *kills)).count();
        assert_eq!(of_nine, 7);
        assert!(!must(7, 2) && must(7, 1));
    }
}
