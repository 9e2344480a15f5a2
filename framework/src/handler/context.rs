//! What the functions that a handler calls know about its transaction.

use std::cell::RefCell;
use std::sync::Arc;

use oncesink_engine::internal::custom_sink::AfterCommit;
use tracing::Instrument;

tokio::task_local! {
    static AFTER_COMMIT: RefCell<Vec<AfterCommit>>;
    /// The name of the outbox, if it must be qualified.
    pub(super) static QUALIFIED_OUTBOX: Option<Arc<str>>;
}

/// Runs the calls of one transaction, and returns the work that they have registered if all of them succeed.
pub(super) async fn run_calls<E>(
    outbox: Option<Arc<str>>,
    calls: impl Future<Output = Result<(), E>>,
) -> Result<Vec<AfterCommit>, E> {
    let collecting = async {
        calls.await?;
        Ok(AFTER_COMMIT.with(RefCell::take))
    };
    QUALIFIED_OUTBOX.scope(outbox, AFTER_COMMIT.scope(RefCell::default(), collecting)).await
}

/// Registers work that runs after the handler's transaction has committed, such as clearing a cache.
///
/// The work runs at most once, and never for a call that was rolled back. A crash can omit it, so use `emit`
/// for anything that must happen. It runs concurrently with other such work and with later records. An error,
/// a panic or the end of the option `timeout` is only logged.
///
/// Call this in the handler's own task. Anywhere else, it logs a warning and drops the work.
///
/// ```
/// use oncesink::handler::standard::after_commit;
/// use oncesink::sqlx::{self, PgConnection};
///
/// # async fn remove_from_cache(_: i64) -> anyhow::Result<()> { Ok(()) }
/// async fn delete(db: &mut PgConnection, id: i64) -> anyhow::Result<()> {
///     sqlx::query("DELETE FROM products WHERE id = $1").bind(id).execute(db).await?;
///     after_commit(async move { remove_from_cache(id).await });
///     Ok(())
/// }
/// ```
pub fn after_commit(work: impl Future<Output = anyhow::Result<()>> + Send + 'static) {
    let work = async { work.await.map_err(|error| format!("{error:#}")) };
    let work = Box::pin(work.in_current_span());

    if AFTER_COMMIT.try_with(|all| all.borrow_mut().push(work)).is_err() {
        tracing::warn!("after_commit was called outside the task of a handler, so its work will not run");
    }
}
