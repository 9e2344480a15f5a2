//! Lays out text for a terminal: wrapping at word boundaries, tables and colour.
//!
//! Output that goes to a pipe or a file is not wrapped or coloured, so that each result stays on one line.

use std::io::IsTerminal;

use console::measure_text_width;
use oncesink::internal::command_hints;

/// The width of a terminal that does not report one.
const DEFAULT_WIDTH: usize = 80;
/// If less room than this is left for the last column of a table, its text starts on a new line.
const LAST_COLUMN_MIN: usize = 30;
/// The indentation of lines that continue a table row.
const ROW_INDENT: usize = 4;

/// The colour of a verdict or a log level.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Colour {
    Red = 31,
    Green = 32,
    Yellow = 33,
}

/// What an output stream can display. The default describes a pipe.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Terminal {
    width: Option<usize>,
    has_colour: bool,
}

impl Terminal {
    pub(crate) fn stdout() -> Self {
        Self::detect(&std::io::stdout())
    }

    pub(crate) fn stderr() -> Self {
        Self::detect(&std::io::stderr())
    }

    fn detect(stream: &(impl IsTerminal + std::os::fd::AsFd)) -> Self {
        if !stream.is_terminal() {
            return Self::default();
        }
        let variable = |name| std::env::var_os(name).unwrap_or_default();
        let width = terminal_size::terminal_size_of(stream).map(|(width, _)| usize::from(width.0));
        Self {
            width: Some(width.unwrap_or(DEFAULT_WIDTH)),
            has_colour: variable("NO_COLOR").is_empty() && variable("TERM") != "dumb",
        }
    }

    /// Returns the number of columns, or `None` for a pipe or a file.
    pub(crate) fn width(self) -> Option<usize> {
        self.width
    }

    /// Returns the text in a colour, if the stream displays colours.
    pub(crate) fn paint(self, colour: Colour, text: &str) -> String {
        if self.has_colour { format!("\x1b[{}m{text}\x1b[0m", colour as u8) } else { text.to_owned() }
    }

    /// Wraps each line of the text. Continuation lines are indented by two more columns than their line.
    pub(crate) fn wrap(self, text: &str) -> String {
        let Some(width) = self.width else { return text.to_owned() };
        let wrap_line = |line: &str| {
            let indent = line.len() - line.trim_start_matches(' ').len();
            fill(&line[..indent], words(&line[indent..]), indent + 2, width)
        };
        text.split('\n').map(wrap_line).collect::<Vec<_>>().join("\n")
    }

    /// Aligns rows in columns. On a terminal, the text of the last column is wrapped.
    pub(crate) fn table(self, rows: &[Vec<String>]) -> String {
        let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
        let widest = |column: usize| {
            rows.iter()
                .filter_map(|row| row.get(column))
                .map(|cell| measure_text_width(cell))
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = (0..columns).map(widest).collect();
        rows.iter().map(|row| format!("{}\n", self.row(row, &widths).trim_end())).collect()
    }

    fn row(self, row: &[String], widths: &[usize]) -> String {
        let Some((last, leading)) = row.split_last() else { return String::new() };
        let pad = |(cell, width): (&String, &usize)| {
            format!("{cell}{}", " ".repeat(width - measure_text_width(cell) + 2))
        };
        let cells: Vec<String> = leading.iter().zip(widths).map(pad).collect();
        let (start, column) =
            (cells.concat(), cells.iter().map(|cell| measure_text_width(cell)).sum::<usize>());
        match self.width {
            Some(width) if column + LAST_COLUMN_MIN <= width => fill(&start, words(last), column, width),
            Some(width) if column + measure_text_width(last) > width => {
                let start = fill("", cells.iter().map(String::as_str), ROW_INDENT, width);
                format!("{start}\n{}", fill(&" ".repeat(ROW_INDENT), words(last), ROW_INDENT, width))
            }
            _ => start + last,
        }
    }
}

/// Appends words to `start`, and begins an indented line whenever the next word does not fit.
fn fill<'w>(start: &str, words: impl IntoIterator<Item = &'w str>, indent: usize, width: usize) -> String {
    let (mut text, mut column) = (start.to_owned(), measure_text_width(start));
    for word in words {
        if column > indent && column + measure_text_width(word.trim_end()) > width {
            text.truncate(text.trim_end().len());
            text += &format!("\n{}", " ".repeat(indent));
            column = indent;
        }
        text += word;
        column += measure_text_width(word);
    }
    text.trim_end().to_owned()
}

/// Splits text after each space. A suggested command counts as one word, because a command that contains a
/// line break cannot be pasted into a shell. So does SQL at the end, whose quoted names may contain spaces.
fn words(text: &str) -> Vec<&str> {
    let (mut rest, sql) = command_hints::split_at_sql(text);
    let mut words = Vec::<&str>::new();
    while !rest.is_empty() {
        let is_command =
            words.last().is_none_or(|word| word.ends_with(": ")) && command_hints::begins_with_command(rest);
        let ends: &[&str] = if is_command { &[". ", "; ", ", ", " ("] } else { &[" "] };
        let after_space = |end: &&str| Some(rest.find(end)? + end.find(' ')? + 1);
        let (word, after) = rest.split_at(ends.iter().filter_map(after_space).min().unwrap_or(rest.len()));
        words.push(word);
        rest = after;
    }

    words.extend(Some(sql).filter(|sql| !sql.is_empty()));
    words
}

/// Breaks a line that is longer than `width` between its sentences or clauses. Whatever may have to be pasted
/// stays whole: a single sentence, quoted text, and a line that has SQL.
pub(crate) fn break_at_sentences(line: &str, width: usize) -> String {
    let (_, sql) = command_hints::split_at_sql(line);
    if measure_text_width(line) <= width || !sql.is_empty() {
        return line.to_owned();
    }

    let (mut is_quoted, mut starts) = (false, vec![0]);
    for (index, next) in line.char_indices() {
        let (before, rest) = line.split_at(index);
        let begins_clause = before.ends_with("; ") || rest.starts_with("(if ");
        if !is_quoted && (before.ends_with(". ") || begins_clause) {
            starts.push(index);
        }
        is_quoted ^= matches!(next, '"' | '`') && !before.ends_with('\\');
    }

    starts.push(line.len());
    fill("", starts.windows(2).map(|range| &line[range[0]..range[1]]), ROW_INDENT, width)
}

/// Escapes control characters, so that text from a record or a server cannot control the terminal.
pub(crate) fn escaped(text: &str) -> String {
    let escape = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.to_string() };
    text.chars().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terminal(width: usize) -> Terminal {
        Terminal { width: Some(width), has_colour: true }
    }

    fn rows<const N: usize>(rows: &[[&str; N]]) -> Vec<Vec<String>> {
        rows.iter().map(|row| row.map(ToOwned::to_owned).to_vec()).collect()
    }

    #[test]
    fn a_long_line_is_broken_only_between_sentences() {
        let line = r#"It is bad. Set exclude = ["a. b", "c; d"]. See the manual"#;
        assert_eq!(break_at_sentences(line, 100), line);
        assert_eq!(
            break_at_sentences(line, 20),
            "It is bad.\n    Set exclude = [\"a. b\", \"c; d\"].\n    See the manual"
        );
    }

    #[test]
    fn the_statements_of_a_long_line_stay_together() {
        let line = "it lacks two policies; add them. Run: CREATE POLICY a; CREATE POLICY b;";
        assert_eq!(break_at_sentences(line, 25), line);

        let command = "it lacks a table; add it. Run: oncesink migrate. Then start it";
        assert_eq!(
            break_at_sentences(command, 25),
            "it lacks a table; add it.\n    Run: oncesink migrate.\n    Then start it"
        );
    }

    #[test]
    fn sql_is_not_wrapped_whatever_it_begins_or_ends_with() {
        for sql in ["ALTER TYPE t ADD VALUE 'a. b'", "alter table \"a b\" drop c;"] {
            assert_eq!(
                terminal(20).wrap(&format!("It fails. Run: {sql}")),
                format!("It fails. Run:\n  {sql}")
            );
        }
    }

    #[test]
    fn suggested_sql_stays_on_one_line() {
        let sql = "ALTER TABLE t DROP \"created at\";";
        assert_eq!(terminal(20).wrap(&format!("then run: {sql}")), format!("then run:\n  {sql}"));
    }

    #[test]
    fn columns_line_up_and_a_pipe_gets_neither_wrapping_nor_colour() {
        let pipe = Terminal::default();
        let table = pipe.table(&rows(&[["orders/0", "12", "running"], ["o/1", "1", ""]]));
        assert_eq!(table, "orders/0  12  running\no/1       1\n");
        let long = "word ".repeat(100);
        assert_eq!((pipe.wrap(&long), pipe.paint(Colour::Red, "FIX")), (long, "FIX".to_owned()));
    }

    #[test]
    fn the_last_column_wraps_below_itself_and_colour_takes_no_room() {
        let ok = terminal(40).paint(Colour::Green, "ok");
        let table = rows(&[[ok.as_str(), "one two three four five six seven eight"], ["WARN", "nine"]]);
        assert_eq!(
            terminal(40).table(&table),
            "\x1b[32mok\x1b[0m    one two three four five six seven\n      eight\nWARN  nine\n"
        );
    }

    #[test]
    fn a_narrow_terminal_moves_whole_cells_to_the_next_line() {
        let table = rows(&[["orders/0", "stopped", "host/1", "the field has no column"]]);
        assert_eq!(
            terminal(20).table(&table),
            "orders/0  stopped\n    host/1\n    the field has no\n    column\n"
        );
    }

    #[test]
    fn a_suggested_command_is_not_broken() {
        let text = "It stopped. To continue, run: oncesink skip orders/1 --reason \"...\". That is all";
        assert_eq!(
            terminal(30).wrap(text),
            "It stopped. To continue, run:\n  oncesink skip orders/1 --reason \"...\".\n  That is all"
        );
    }
}
