//! Faults that hit at a chosen moment. Each function confirms that its fault has really happened.

use std::path::Path;
use std::time::Duration;

use super::{StepError, until};
use crate::process::Process;
use crate::proxy::{Action, Point, Proxy};

/// Arms a fault that cuts, stalls or holds a session, and waits until it has happened. The proxy is disarmed
/// afterwards.
pub async fn inject(proxy: &Proxy, point: Point, action: Action) -> Result<(), StepError> {
    let what = format!("{action:?} at {point:?}");
    let count = || match action {
        Action::CutBefore | Action::CutAfter => proxy.seen().cuts,
        Action::StallBefore | Action::StallMidway | Action::StallAfter => proxy.seen().stalls,
        Action::Hold | Action::HoldAlive | Action::Delay(_) => proxy.seen().held,
        Action::Count => proxy.seen().counted,
        Action::ReplaceText(..) => panic!("the proxy does not count {action:?}"),
    };

    let before = count();
    proxy.arm(point, action);
    let happened = until(&what, Duration::from_millis(10), async || count() > before).await;
    proxy.disarm();
    happened
}

/// Suspends a process during a transaction. `is_in_transaction` is called again once the process has stopped,
/// so that the transaction cannot end before the next fault.
pub async fn freeze_in_transaction(
    process: &Process,
    mut is_in_transaction: impl AsyncFnMut() -> bool,
) -> Result<(), StepError> {
    let attempt = async || {
        if !is_in_transaction().await {
            return false;
        }

        process.freeze();
        let stopped =
            until("the process stops", Duration::from_millis(1), async || has_stopped(process)).await;
        if stopped.is_ok() && is_in_transaction().await {
            return true;
        }

        process.thaw();
        false
    };
    until("an instance is suspended in a transaction", Duration::from_millis(5), attempt).await
}

/// Returns whether all threads have stopped. Each does so a little after SIGSTOP was sent.
fn has_stopped(process: &Process) -> bool {
    let folder = Path::new("/proc").join(process.pid().to_string()).join("task");
    let mut threads = std::fs::read_dir(folder).expect("the threads of a process").filter_map(Result::ok);
    threads.all(|thread| {
        // A thread that has exited meanwhile counts as stopped.
        let stat = std::fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        stat.rsplit_once(") ").is_none_or(|(_, state)| state.starts_with('T'))
    })
}
