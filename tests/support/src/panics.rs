//! Lets `scripts/test` show why a test has failed while the other tests are still running.
//!
//! The test harness holds back all messages until the whole binary has ended. Each panic is therefore also
//! written to a file that is named after its thread, which has the name of the test.

use std::path::Path;
use std::sync::Once;
use std::{env, fs, panic, thread};

/// The variable that names the folder for the files.
const FOLDER_VARIABLE: &str = "ONCESINK_TEST_PANICS";

/// Starts to record the panics of this process, if the variable is set.
pub(crate) fn record() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let Some(folder) = env::var_os(FOLDER_VARIABLE) else { return };

        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if let Some(test) = thread::current().name() {
                // If this fails, the harness still prints the message at the end.
                let _ = fs::write(Path::new(&folder).join(test), format!("{info}\n"));
            }
            previous(info);
        }));
    });
}
