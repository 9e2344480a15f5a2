//! Reads the prose, code blocks and commands of the repository's Markdown pages.

use std::fs;
use std::path::{Path, PathBuf};

/// The folders that contain pages, relative to the repository root.
const FOLDERS: [&str; 14] = [
    "",
    "docs",
    "docs/concepts",
    "docs/contributing",
    "docs/guides",
    "docs/operations",
    "docs/reference",
    "docs/start",
    "examples",
    "migrations",
    "scripts",
    "tests",
    "tests/compatibility",
    "tests/mutants",
];

/// A Markdown file.
#[derive(Debug)]
pub struct Page {
    /// The path relative to the repository root.
    pub name: String,
    /// The whole text.
    pub text: String,
}

/// Returns the root of the repository.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Returns all pages that users and authors read.
pub fn pages() -> Vec<Page> {
    let connectors = names(&root().join("connectors"));
    let folders = connectors.iter().map(|name| format!("connectors/{name}"));
    let folders = FOLDERS.into_iter().map(ToOwned::to_owned).chain(folders);

    let pages = folders.flat_map(|folder| {
        let below = if folder.is_empty() { folder } else { format!("{folder}/") };
        let names = names(&root().join(&below)).into_iter().filter(|name| name.ends_with(".md"));
        names.map(|name| Page::read(&format!("{below}{name}"))).collect::<Vec<_>>()
    });
    pages.collect()
}

fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok);
    let mut names: Vec<String> =
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

impl Page {
    /// Reads the page at this path, relative to the repository root.
    pub fn read(name: &str) -> Self {
        let text = fs::read_to_string(root().join(name)).unwrap_or_else(|error| panic!("{name}: {error}"));
        Self { name: name.to_owned(), text }
    }

    /// Returns the fenced blocks of a language, without their fences.
    pub fn blocks(&self, language: &str) -> Vec<&str> {
        let fence = format!("```{language}\n");
        let blocks = self.text.split(&*fence).skip(1);
        blocks.map(|rest| rest.split("```").next().unwrap_or_default()).collect()
    }

    /// Returns the lines outside of fenced blocks, with their numbers.
    pub fn prose(&self) -> Vec<(usize, &str)> {
        let mut is_fenced = false;
        let lines = (1..).zip(self.text.lines());
        let prose = lines.filter(|(_, line)| {
            let is_fence = line.trim_start().starts_with("```");
            is_fenced ^= is_fence;
            !is_fenced && !is_fence
        });
        prose.collect()
    }

    /// Returns the commands in backticks or after a `$`, each split into words as a shell would split it.
    pub fn commands(&self) -> Vec<Vec<String>> {
        let prose: Vec<&str> = self.prose().into_iter().map(|(_, line)| line).collect();
        let prose = prose.join("\n");
        let inline = prose.split('`').skip(1).step_by(2);
        let typed = self.blocks("console").into_iter().flat_map(str::lines);

        let lines = inline.chain(typed.filter_map(|line| line.strip_prefix("$ ")));
        let commands = lines.flat_map(|line| line.split([';', '|'])).flat_map(|part| part.split("&&"));
        commands.map(words).filter(|words| !words.is_empty()).collect()
    }
}

/// Splits at spaces and removes quotes. A `#` at the start of a word begins a comment.
fn words(command: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut word: Option<String> = None;
    let mut quote: Option<char> = None;

    for letter in command.chars() {
        match quote {
            Some(end) if letter == end => quote = None,
            None if matches!(letter, '"' | '\'') => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            None if letter.is_whitespace() => words.extend(word.take()),
            None if letter == '#' && word.is_none() => break,
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}
