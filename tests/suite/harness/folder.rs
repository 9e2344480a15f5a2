//! Runs shell commands in a working folder, as a new user does.

use std::fs;
use std::path::Path;

use oncesink_test_support::process::EMPTY_CA_BUNDLE;
use oncesink_test_support::programs::psql;

use crate::harness::PATIENCE;

/// A working folder for several commands, and the password that they get as `DATABASE_PASSWORD`.
pub(crate) struct Folder(tempfile::TempDir, String);

impl Folder {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().expect("a folder"), String::new())
    }

    /// Creates a folder whose commands get the URL's password, if it has one.
    pub(crate) fn with_password_of(url: &str) -> Self {
        let password = url.split_once('@').and_then(|(user, _)| user.splitn(3, ':').nth(2));
        Self(Self::new().0, password.unwrap_or_default().to_owned())
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> &Self {
        fs::write(self.0.path().join(name), content).expect(name);
        self
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).expect(name)
    }

    pub(crate) fn files(&self) -> usize {
        fs::read_dir(&self.0).expect("the folder").count()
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
            .current_dir(&self.0)
            .env("PATH", path)
            .envs([EMPTY_CA_BUNDLE])
            .env("DATABASE_PASSWORD", &self.1)
            .kill_on_drop(true);
        let ended = tokio::time::timeout(PATIENCE, shell.output()).await.expect(line).expect("a shell");
        (
            ended.status.code().expect(line),
            String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned(),
        )
    }

    /// Runs a line, and asserts its exit code and that its output contains `words`.
    pub(crate) async fn says(&self, line: &str, code: i32, words: &str) -> String {
        let (ended, said) = self.run(line).await;
        assert!(ended == code && said.contains(words), "{line}: {ended}, not {code} with {words:?}:\n{said}");
        said
    }
}
