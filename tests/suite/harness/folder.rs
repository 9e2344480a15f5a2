//! Runs shell commands in a working folder, as a new user does.

use std::fs;
use std::path::Path;

use oncesink_test_support::process::EMPTY_CA_BUNDLE;
use oncesink_test_support::programs::psql;

use crate::harness::TIMEOUT;

/// A working folder for several commands, and the password that they get as `DATABASE_PASSWORD`.
pub(crate) struct Folder {
    directory: tempfile::TempDir,
    password: String,
}

impl Folder {
    pub(crate) fn new() -> Self {
        Self { directory: tempfile::tempdir().expect("a folder"), password: String::new() }
    }

    /// Creates a folder whose commands get the URL's password, if it has one.
    pub(crate) fn with_password_of(url: &str) -> Self {
        let password = url.split_once('@').and_then(|(user, _)| user.splitn(3, ':').nth(2));
        Self { directory: Self::new().directory, password: password.unwrap_or_default().to_owned() }
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> &Self {
        fs::write(self.directory.path().join(name), content).expect(name);
        self
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.directory.path().join(name)).expect(name)
    }

    /// Returns the number of entries in the folder.
    pub(crate) fn file_count(&self) -> usize {
        fs::read_dir(&self.directory).expect("the folder").count()
    }

    /// Runs a line in a shell, and returns its exit code and all of its output.
    pub(crate) async fn run(&self, line: &str) -> (i32, String) {
        let programs = Path::new(env!("CARGO_BIN_EXE_oncesink")).parent().expect("its folder");
        let mut path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap_or_default());
        if line.contains("psql ") {
            path = format!("{path}:{}", psql().parent().expect("the folder of psql").display());
        }

        let mut shell = tokio::process::Command::new("bash");
        shell
            .args(["-c", line])
            .current_dir(&self.directory)
            .env("PATH", path)
            .envs([EMPTY_CA_BUNDLE])
            .env("DATABASE_PASSWORD", &self.password)
            .kill_on_drop(true);

        let output = tokio::time::timeout(TIMEOUT, shell.output()).await.expect(line).expect("a shell");
        (
            output.status.code().expect(line),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    }

    /// Runs a line, and asserts its exit code and that its output contains `expected`.
    pub(crate) async fn assert_output(&self, line: &str, code: i32, expected: &str) -> String {
        let (exit_code, output) = self.run(line).await;
        assert!(
            exit_code == code && output.contains(expected),
            "{line}: {exit_code}, not {code} with {expected:?}:\n{output}"
        );
        output
    }
}
