//! Displays the progress of the demo: two bars on a terminal, and two plain lines elsewhere.

use std::io::{IsTerminal, Write};
use std::sync::atomic::{AtomicI64, AtomicU32, Ordering};
use std::time::Duration;

use super::schedule::{KillCounts, KillSchedule};
use crate::output::grouped;

const DRAW_INTERVAL: Duration = Duration::from_millis(100);
const CELLS: i64 = 20;

/// The progress of one consumer. The thread that controls the consumer updates it.
#[derive(Debug, Default)]
pub(super) struct ConsumerProgress {
    rows: AtomicI64,
    kills: AtomicU32,
    inside: AtomicU32,
}

impl ConsumerProgress {
    pub(super) fn rows(&self, rows: i64) {
        self.rows.store(rows, Ordering::Relaxed);
    }

    pub(super) fn killed(&self, killed: KillCounts) {
        self.kills.store(killed.kills, Ordering::Relaxed);
        self.inside.store(killed.inside, Ordering::Relaxed);
    }

    fn text(&self, name: &str, orders: i64, status: &str) -> String {
        let rows = self.rows.load(Ordering::Relaxed);
        let full = (rows * CELLS / orders.max(1)).clamp(0, CELLS);
        let cells: String = (0..CELLS).map(|cell| if cell < full { '█' } else { '░' }).collect();
        format!("{name:<9} {cells}  {}/{}   {status}", grouped(rows), grouped(orders))
    }
}

/// The progress bars of both consumers.
#[derive(Debug, Default)]
pub(super) struct ProgressDisplay {
    pub(super) once: ConsumerProgress,
    pub(super) naive: ConsumerProgress,
}

impl ProgressDisplay {
    /// Redraws the bars until `over` returns true. The last frame stays on the screen.
    pub(super) fn draw(&self, schedule: &KillSchedule, wanted: bool, over: impl Fn() -> bool) {
        let mut out = std::io::stdout();
        let terminal = wanted && out.is_terminal();
        let mut drawn = false;

        loop {
            let last = over();
            if terminal || (wanted && last) {
                // Move the cursor back and overwrite the bars. Wrapping is turned off, so the terminal
                // truncates a line that is too wide.
                let (back, clear) = match (terminal, drawn) {
                    (true, true) => ("\x1b[2A\r\x1b[?7l", "\x1b[K"),
                    (true, false) => ("\x1b[?7l", "\x1b[K"),
                    (false, _) => ("", ""),
                };
                let [once, naive] = self.lines(schedule);
                let wrap = if terminal { "\x1b[?7h" } else { "" };
                let _ = writeln!(out, "{back}{once}{clear}\n{naive}{clear}{wrap}").and_then(|()| out.flush());
                drawn = true;
            }

            if last {
                return;
            }
            std::thread::sleep(DRAW_INTERVAL);
        }
    }

    fn lines(&self, schedule: &KillSchedule) -> [String; 2] {
        let (kills, inside) =
            (self.once.kills.load(Ordering::Relaxed), self.once.inside.load(Ordering::Relaxed));
        let naive = match self.naive.kills.load(Ordering::Relaxed) {
            same if same == kills => "the same kills".to_owned(),
            other => format!("{other} kills"),
        };
        [
            self.once.text(
                "oncesink",
                schedule.orders,
                &format!("{kills} kills, {inside} inside a transaction"),
            ),
            self.naive.text("naive", schedule.orders, &format!("{naive}; offsets in Kafka")),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_bars_are_formatted() {
        let board = ProgressDisplay::default();
        let schedule = KillSchedule::new(60_000, 9);
        board.once.rows(60_000);
        board.once.killed(KillCounts { kills: 9, inside: 7 });
        board.naive.rows(30_000);
        board.naive.killed(KillCounts { kills: 9, inside: 3 });
        assert_eq!(
            board.lines(&schedule),
            [
                "oncesink  ████████████████████  60,000/60,000   9 kills, 7 inside a transaction",
                "naive     ██████████░░░░░░░░░░  30,000/60,000   the same kills; offsets in Kafka",
            ]
        );
    }
}
