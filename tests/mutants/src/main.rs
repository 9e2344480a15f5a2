//! `weave TREE WOVEN PATCH...`: weaves patches into the sources of a tree, for `scripts/mutants`.
//!
//! A file that patches change goes into the folder WOVEN, under its path in TREE, as one that does what each of them makes of it: which one, the variable
//! `ONCESINK_MUTANT` says when the program runs. Patches of which this cannot be, since they change more than what functions do, are left out. Prints the names of
//! those that are woven. TREE stays as it is.

mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use source::{Change, Source, weave};

type Result<T> = std::result::Result<T, Box<dyn Error>>;
/// By file.
type Changes = BTreeMap<PathBuf, Vec<Change>>;

fn main() -> ExitCode {
    let arguments: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [tree, woven, patches @ ..] = arguments.as_slice() else {
        eprintln!("usage: weave TREE WOVEN PATCH...");
        return ExitCode::from(2);
    };
    match all(tree, woven, patches) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("oncesink-mutants: {error}");
            ExitCode::FAILURE
        }
    }
}

fn all(tree: &Path, woven: &Path, patches: &[PathBuf]) -> Result<()> {
    // Of two patches of one name the later one counts.
    let patches: BTreeMap<&str, &Path> =
        patches.iter().filter_map(|patch| Some((patch.file_stem()?.to_str()?, patch.as_path()))).collect();
    let mut sources = BTreeMap::new();
    let mut changes = Changes::new();
    for (name, patch) in patches {
        let Some(made) = changes_of(tree, name, patch, &mut sources)? else { continue };
        for (file, made) in made {
            changes.entry(file).or_default().extend(made);
        }
        writeln!(io::stdout(), "{name}")?;
    }
    for (file, changes) in changes {
        let Some(source) = sources.get(&file) else { continue };
        let file = woven.join(file);
        fs::create_dir_all(file.parent().unwrap_or(woven))?;
        fs::write(file, weave(source, &changes))?;
    }
    Ok(())
}

/// What a patch changes; nothing when it does not apply, or changes more than what functions do.
fn changes_of(
    tree: &Path,
    name: &str,
    patch: &Path,
    sources: &mut BTreeMap<PathBuf, Source>,
) -> Result<Option<Changes>> {
    let files: BTreeSet<PathBuf> = fs::read_to_string(patch)?
        .lines()
        .filter_map(|line| line.strip_prefix("--- a/").or_else(|| line.strip_prefix("+++ b/")))
        .map(PathBuf::from)
        .collect();
    if files.iter().any(|file| file.extension().is_none_or(|kind| kind != "rs") || !tree.join(file).is_file())
    {
        return Ok(None);
    }
    let patched = tempfile::tempdir()?;
    for file in &files {
        let copy = patched.path().join(file);
        fs::create_dir_all(copy.parent().unwrap_or(patched.path()))?;
        fs::copy(tree.join(file), copy)?;
    }
    // Outside of any repository, as the copy must be to git apply.
    let applied = Command::new("git")
        .args(["apply", "--quiet"])
        .arg(fs::canonicalize(patch)?)
        .current_dir(patched.path())
        .env("GIT_CEILING_DIRECTORIES", patched.path().parent().unwrap_or(Path::new("/")))
        .status()?;
    let mut made = Changes::new();
    for file in files {
        let text = match fs::read_to_string(patched.path().join(&file)) {
            Ok(text) if applied.success() => text,
            _ => return Ok(None),
        };
        if !sources.contains_key(&file) {
            let source = Source::new(fs::read_to_string(tree.join(&file))?);
            sources.insert(file.clone(), source.map_err(|error| format!("{}: {error}", file.display()))?);
        }
        // What is no Rust is built alone, and said to be broken by the compiler.
        let (Some(source), Ok(patched)) = (sources.get(&file), Source::new(text)) else { return Ok(None) };
        let Some(changes) = source.changes(name, &patched) else { return Ok(None) };
        made.insert(file, changes);
    }
    Ok(Some(made))
}
