//! Provides the exit code and the output of a finished command, with assertions on them.

use oncesink_test_support::process::{Line, Stream};

/// The exit code, standard output and standard error of a command.
pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

/// Splits the lines of a finished command into standard output and standard error.
pub(crate) fn command_output((code, lines): (i32, Vec<Line>)) -> CommandOutput {
    let text_of = |stream| {
        let texts = lines.iter().filter(|line| line.stream == stream).map(|line| line.text.as_str());
        texts.collect::<Vec<_>>().join("\n")
    };
    CommandOutput { code, out: text_of(Stream::Out), err: text_of(Stream::Err) }
}

impl CommandOutput {
    /// Asserts that the command succeeded, and returns its standard output.
    pub(crate) fn assert_success(self) -> String {
        assert_eq!(self.code, 0, "{}\n{}", self.out, self.err);
        self.out
    }

    /// Asserts the exit code, and that the output contains a text.
    pub(crate) fn assert_failure(self, code: i32, expected: &str) {
        let output = format!("{}\n{}", self.out, self.err);
        assert_eq!(self.code, code, "{output}");
        assert!(output.contains(expected), "expected: {expected}\nfound: {output}");
    }
}
