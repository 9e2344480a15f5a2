//! The exit code and the output of a command that has ended.

use oncesink_test_support::process::{Line, Stream};

pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

pub(crate) fn ended((code, lines): (i32, Vec<Line>)) -> CommandOutput {
    let of = |stream| {
        let texts = lines.iter().filter(|line| line.stream == stream).map(|line| line.text.as_str());
        texts.collect::<Vec<_>>().join("\n")
    };
    CommandOutput { code, out: of(Stream::Out), err: of(Stream::Err) }
}

impl CommandOutput {
    /// Asserts that the command succeeded, and returns its standard output.
    pub(crate) fn done(self) -> String {
        assert_eq!(self.code, 0, "{}\n{}", self.out, self.err);
        self.out
    }

    /// Asserts the exit code, and that the output contains a text.
    pub(crate) fn failed(self, code: i32, said: &str) {
        let all = format!("{}\n{}", self.out, self.err);
        assert_eq!(self.code, code, "{all}");
        assert!(all.contains(said), "expected: {said}\nfound: {all}");
    }
}
