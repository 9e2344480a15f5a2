//! Reports the known bugs of the SQLite library that the program was built with.

use std::sync::Once;

use super::ffi::library_version;

/// Logs the warning once in a process. A program that embeds a sink may never run `check`.
pub(super) fn log_warning() {
    static LOGGED: Once = Once::new();

    if let Some(warning) = warning() {
        LOGGED.call_once(|| tracing::warn!("{warning}"));
    }
}

/// Returns a warning if the linked library has the WAL-reset bug.
pub(super) fn warning() -> Option<String> {
    warning_for(library_version())
}

fn warning_for(version: i32) -> Option<String> {
    // The fix was also backported to two older branches.
    if matches!(version, 3_044_006..3_045_000 | 3_050_007..3_051_000 | 3_051_003..) {
        return None;
    }

    Some(format!(
        "this program was built with SQLite {}.{}.{}, which has the WAL-reset bug. In rare cases, it loses \
         commits or corrupts the file if two connections write or run a checkpoint at the same moment. Link \
         SQLite 3.51.3 or later, such as the one that libsqlite3-sys bundles",
        version / 1_000_000,
        version / 1_000 % 1_000,
        version % 1_000
    ))
}

#[cfg(test)]
mod tests {
    use sqlx::{Connection, SqliteConnection};

    use super::*;

    /// A change would alter what the triggers and generated columns of existing databases compute.
    #[tokio::test]
    async fn locked_library_converts_a_real_to_text_with_15_digits() {
        let mut connection = SqliteConnection::connect(":memory:").await.unwrap();
        let query = sqlx::query_scalar::<_, String>("SELECT CAST(0.1 + 0.2 AS TEXT)");

        assert_eq!(query.fetch_one(&mut connection).await.unwrap(), "0.3");
    }

    #[test]
    fn only_affected_versions_get_a_warning() {
        assert!(warning_for(3_046_000).unwrap().contains("SQLite 3.46.0, which has the WAL-reset bug"));
        for affected in [3_044_005, 3_045_000, 3_050_006, 3_051_000, 3_051_002] {
            assert!(warning_for(affected).is_some(), "{affected}");
        }
        for fixed in [3_044_006, 3_050_007, 3_051_003, 3_055_000] {
            assert_eq!(warning_for(fixed), None);
        }
    }

    #[test]
    fn workspace_links_a_fixed_library() {
        assert_eq!(warning(), None);
    }
}
