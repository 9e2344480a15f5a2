//! Describes and classifies the triggers of a table.
//!
//! A *timestamp trigger* only sets columns of the new row to the current time. Every other trigger is
//! *unknown code*. This one answer decides whether records are merged and sorted by key, and whether sinks
//! share a session. Only `UPDATE OF` also keeps the records of a timestamp trigger from being merged.
//!
//! Invariant: code is recognized only if all of it matches one of its database's [`TriggerForms`]. The
//! absence of certain words proves nothing, because any function can have side effects.

use crate::dialect::SqlDialect;
use crate::dialect::tokens::{SqlToken, SqlTokenKind, is_name_char};

/// Longer code matches no form. This bounds the time and the depth of the matching.
const WORDS_MAX: usize = 300;

/// A trigger that fires in our sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Trigger {
    /// The name for messages.
    pub name: String,
    /// The [words](SqlDialect::trigger_words) of its code, in which the new row is called NEW.
    pub code: Vec<String>,
    /// The words of a WHEN clause that is not part of `code`.
    pub condition: Vec<String>,
    /// The arguments of its function in hexadecimal, each followed by a zero byte.
    pub arguments: String,
    /// Whether replica mode would turn it off.
    pub is_off_in_replica_mode: bool,
    /// Whether it runs before its event.
    pub is_before: bool,
    /// Whether it runs for each row, and not for each statement.
    pub is_for_each_row: bool,
    /// Whether an INSERT fires it.
    pub on_insert: bool,
    /// Whether an UPDATE fires it.
    pub on_update: bool,
    /// Whether a DELETE fires it.
    pub on_delete: bool,
    /// The columns of `UPDATE OF`, in lower case.
    pub update_columns: Vec<String>,
    /// Whether it is a timestamp trigger.
    pub is_timestamp: bool,
    /// Whether the code may read columns of the new row without naming them.
    pub reads_whole_row: bool,
    /// Whether the code may do something for an INSERT that it does not do for an UPDATE.
    pub may_single_out_inserts: bool,
}

impl Trigger {
    /// Returns whether a timestamp trigger sets this column. `moddatetime` receives the name as its argument.
    pub(crate) fn sets(&self, column: &str) -> bool {
        let name = column.to_lowercase();
        (0..self.code.len()).any(|at| self.code[at] == name && is_assigned(&self.code, at))
            || self.arguments.strip_suffix("00") == Some(hex::encode(column).as_str())
    }

    /// Returns the words of each value that a timestamp trigger assigns to this column.
    pub(crate) fn values_of(&self, column: &str) -> Vec<&[String]> {
        let name = column.to_lowercase();
        let assignments =
            (0..self.code.len()).filter(|at| self.code[*at] == name && is_assigned(&self.code, *at));

        let values = Vec::from_iter(assignments.map(|at| {
            let rest = &self.code[at + 1..];
            let mut depth = 0;
            let is_end = |word: &String| {
                depth += i32::from(word == "(") - i32::from(word == ")");
                word == ";" || (word == "," && depth == 0)
            };
            &rest[..rest.iter().position(is_end).unwrap_or(rest.len())]
        }));
        if values.is_empty() && self.sets(column) { vec![&self.code] } else { values }
    }
}

impl SqlDialect {
    /// Splits code into words, without its comments. Everything except strings is in lower case.
    pub fn trigger_words(&self, code: &str) -> Vec<String> {
        let tokens = self.tokens(code).filter(|token| !is_certainly_blank(token));
        tokens.map(|token| normalize(token.text)).collect()
    }
}

/// The server may execute a comment, or end it in another place than we do. Such a comment stays as a word.
fn is_certainly_blank(token: &SqlToken<'_>) -> bool {
    token.kind == SqlTokenKind::Blank
        && match token.text.strip_prefix("/*") {
            Some(comment) => !comment.starts_with("M!") && !comment.contains("/*"),
            None => !token.text.trim_end().contains('\r'),
        }
}

fn normalize(token: &str) -> String {
    if token.starts_with('\'') {
        return token.to_owned();
    }

    let name = token.trim_matches(['"', '`', '[', ']']);
    if name.contains(is_name_char) { name.to_lowercase() } else { token.to_owned() }
}

/// A grammar for the code of triggers. Each rule has a name in capitals, and a list of alternative forms.
///
/// A form consists of symbols that are separated by spaces. A symbol is a word or the name of a rule. The
/// suffix
/// `?` makes it optional, and `*` repeats it any number of times. These rules are built in:
///
/// - `NAME`, `NUMBER` and `TEXT` match any name, any run of digits and any string.
/// - `STAMP` matches a column that the code assigns. A condition on any other column could depend on the
///   records.
#[derive(Clone, Copy, Debug)]
pub struct TriggerForms<'f> {
    rules: &'f [(&'f str, &'f [&'f str])],
}

impl<'f> TriggerForms<'f> {
    /// No rule may begin with itself.
    pub const fn new(rules: &'f [(&'f str, &'f [&'f str])]) -> Self {
        Self { rules }
    }

    /// Returns whether all of the code has this form.
    pub fn matches(self, form: &str, code: &[String]) -> bool {
        code.len() <= WORDS_MAX && self.form_ends(form, code, 0).contains(&code.len())
    }

    /// Returns the code without the passages that have this form.
    pub fn without<'c>(self, form: &str, mut code: &'c [String]) -> Vec<&'c str> {
        let mut kept = Vec::new();
        while let Some(first) = code.first() {
            let ends = self.form_ends(form, &code[..code.len().min(WORDS_MAX)], 0);
            let length = ends.last().copied().unwrap_or_default();
            if length == 0 {
                kept.push(first.as_str());
            }
            code = &code[length.max(1)..];
        }
        kept
    }

    /// Returns the ascending positions at which a form can end, if it begins at `start`.
    fn form_ends(self, form: &str, code: &[String], start: usize) -> Vec<usize> {
        let mut ends = vec![start];
        for symbol in form.split_whitespace() {
            let optional = symbol.strip_suffix(['?', '*']).filter(|symbol| !symbol.is_empty());
            let is_repeated = optional.is_some() && symbol.ends_with('*');

            let mut starts = if optional.is_some() { ends.clone() } else { std::mem::take(&mut ends) };
            while let Some(start) = starts.pop() {
                for end in self.symbol_ends(optional.unwrap_or(symbol), code, start) {
                    let Err(place) = ends.binary_search(&end) else { continue };
                    ends.insert(place, end);
                    starts.extend(is_repeated.then_some(end));
                }
            }
            if ends.is_empty() {
                break;
            }
        }
        ends
    }

    fn symbol_ends(self, symbol: &str, code: &[String], start: usize) -> Vec<usize> {
        if let Some((_, forms)) = self.rules.iter().find(|(name, _)| *name == symbol) {
            return forms.iter().flat_map(|form| self.form_ends(form, code, start)).collect();
        }

        let is_match = code.get(start).is_some_and(|word| match symbol {
            "NAME" => word.starts_with(is_name_char),
            "NUMBER" => word.bytes().all(|byte| byte.is_ascii_digit()),
            "TEXT" => word.starts_with('\'') && !word.contains('\\'),
            "STAMP" => (0..code.len()).any(|at| code[at] == *word && is_assigned(code, at)),
            _ => word.eq_ignore_ascii_case(symbol),
        });
        Vec::from_iter(is_match.then_some(start + 1))
    }
}

/// Returns whether the name at this position is the target of an assignment.
pub(super) fn is_assigned(code: &[String], at: usize) -> bool {
    let before = match &code[..at] {
        [before @ .., _row, dot] if dot == "." => before,
        before => before,
    };
    let count = |symbol: &str| before.iter().filter(|word| *word == symbol).count();

    let begins_assignment = before
        .last()
        .is_none_or(|word| [";", ",", "begin", "then", "else", "loop", "set"].contains(&word.as_str()));
    begins_assignment
        && code.get(at + 1).is_some_and(|word| word == ":" || word == "=")
        && count("(") == count(")")
}
