//! Reads the newest manifest in the directory, and creates the next one.
//!
//! Invariant: manifest N+1 is derived only from manifest N. It is created only if no N+1 exists, and only
//! after every file that it names has been synced. A writer that was overtaken therefore finds the number
//! taken and reads again, no matter where or how long it was frozen.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use oncesink::{Class, Failure, Uuid, command_hints};

use super::disk::Disk;
use super::manifest::{Manifest, ManifestAdditions};

/// A directory of manifests and data files.
pub(super) struct Directory {
    path: PathBuf,
    pub(super) disk: Disk,
    /// The newest manifest read so far, or `None` before the first read. The lock is held during an update,
    /// so the updates of one process run one at a time.
    seen: Mutex<Option<ManifestId>>,
}

type ManifestId = (u64, Uuid);

/// A failure to create the next manifest.
pub(super) enum ManifestWriteError {
    /// The manifest was certainly not created.
    NotWritten(Failure),
    /// The manifest may have been created. Reading the newest manifest shows whether it was.
    InDoubt(Failure),
}

impl From<ManifestWriteError> for Failure {
    fn from(error: ManifestWriteError) -> Self {
        match error {
            ManifestWriteError::NotWritten(failure) | ManifestWriteError::InDoubt(failure) => failure,
        }
    }
}

impl Directory {
    pub(super) fn new(path: PathBuf, disk: Disk) -> Self {
        Self { path, disk, seen: Mutex::new(None) }
    }

    pub(super) fn display_path(&self) -> String {
        self.path.display().to_string()
    }

    fn folder(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    pub(super) fn data_file(&self, name: &str) -> PathBuf {
        self.folder("data").join(name)
    }

    fn manifest(&self, number: u64) -> PathBuf {
        self.folder("manifests").join(format!("{number:020}.json"))
    }

    /// Creates the folders and the first manifest if they are missing. Returns whether it created the
    /// manifest.
    pub(super) fn initialize(&self) -> Result<bool, Failure> {
        for name in ["manifests", "data", "pending"] {
            fs::create_dir_all(self.folder(name)).map_err(|error| failed(&self.folder(name), error))?;
        }
        for folder in [Some(&*self.path), self.path.parent()].into_iter().flatten() {
            let folder = if folder == Path::new("") { Path::new(".") } else { folder };
            self.disk.sync_folder(folder).map_err(|error| failed(folder, error))?;
        }
        let first = Manifest { number: 1, attempt: Uuid::new_v4(), ..Manifest::default() };
        Ok(self.create(&first)?)
    }

    /// Checks that the directory exists and is writable.
    pub(super) fn verify(&self) -> Result<(), Failure> {
        self.newest()?;
        for name in ["data", "pending"] {
            // A leftover probe file looks like a pending manifest with an old number, so it gets collected.
            let path = self.folder(name).join(format!("0-probe-{}", Uuid::new_v4()));
            let probed = self.disk.write(&path, b"").and_then(|()| self.disk.remove(&path));
            probed.map_err(|error| Failure {
                class: Class::Fatal,
                ..failed(&path, error).context("the directory cannot be written by this user")
            })?;
        }
        Ok(())
    }

    /// Returns the newest manifest.
    pub(super) fn newest(&self) -> Result<Manifest, Failure> {
        self.read_newest(&mut self.seen.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Finds the newest manifest by reading forward from the last one seen. If that one is gone or was
    /// replaced, the directory was restored from a backup, and the search starts with a new listing.
    fn read_newest(&self, seen: &mut Option<ManifestId>) -> Result<Manifest, Failure> {
        let known = match seen.take() {
            Some((number, attempt)) => self.read(number)?.filter(|current| current.attempt == attempt),
            None => None,
        };
        let mut newest = match known {
            Some(known) => known,
            None => self.list_newest()?,
        };
        while let Some(next) = self.read(newest.number + 1)? {
            newest = next;
        }
        *seen = Some((newest.number, newest.attempt));
        Ok(newest)
    }

    /// Finds the newest manifest by listing the folder, and checks that no earlier one is missing.
    fn list_newest(&self) -> Result<Manifest, Failure> {
        let none = || {
            Failure::fatal(format!(
                "{}: no manifest is there. Run: {}",
                self.display_path(),
                command_hints::command("migrate")
            ))
        };
        let numbers = match self.list("manifests") {
            Ok(names) => names.iter().filter_map(|name| name.strip_suffix(".json")?.parse().ok()).collect(),
            Err(error) if error.kind() == ErrorKind::NotFound => BTreeSet::<u64>::new(),
            Err(error) => return Err(failed(&self.folder("manifests"), error)),
        };
        let last = numbers.last().copied().ok_or_else(none)?;
        if numbers.len() as u64 != last {
            return Err(Failure::fatal(format!(
                "{}: a manifest below number {last} is missing: restore the directory as a whole",
                self.display_path()
            )));
        }
        self.read(last)?.ok_or_else(none)
    }

    pub(super) fn read(&self, number: u64) -> Result<Option<Manifest>, Failure> {
        let path = self.manifest(number);
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(failed(&path, error)),
        };
        match serde_json::from_slice::<Manifest>(&bytes) {
            Ok(manifest) if manifest.number == number => Ok(Some(manifest)),
            _ => Err(Failure::fatal(format!(
                "{} is damaged: restore the directory as a whole, with its offsets",
                path.display()
            ))),
        }
    }

    /// Creates the next manifest by applying `change` to the newest one. If another writer gets there first,
    /// `change` is called again on that writer's manifest. No manifest is created if `change` returns an
    /// error or changes nothing.
    pub(super) fn update_manifest<T, E>(
        &self,
        mut change: impl FnMut(&mut Manifest) -> Result<T, E>,
    ) -> Result<Result<T, E>, ManifestWriteError> {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            let current = self.read_newest(&mut seen).map_err(ManifestWriteError::NotWritten)?;
            let number = current.number + 1;
            let mut next = Manifest { added: ManifestAdditions::default(), ..current };
            let unchanged = next.clone();
            let answer = match change(&mut next) {
                Err(refused) => return Ok(Err(refused)),
                Ok(answer) if next == unchanged => return Ok(Ok(answer)),
                Ok(answer) => answer,
            };
            (next.number, next.attempt) = (number, Uuid::new_v4());
            if self.create(&next)? {
                return Ok(Ok(answer));
            }
        }
    }

    /// Writes a manifest under its number. Returns `false` if another writer has taken the number.
    fn create(&self, manifest: &Manifest) -> Result<bool, ManifestWriteError> {
        let name = self.manifest(manifest.number);
        let pending = self.folder("pending").join(format!("{:020}-{}", manifest.number, manifest.attempt));
        let before = |error| ManifestWriteError::NotWritten(failed(&pending, error));
        let bytes = serde_json::to_vec(manifest).map_err(|error| before(error.into()))?;
        self.disk.write(&pending, &bytes).map_err(before)?;
        let unknown = |error| ManifestWriteError::InDoubt(failed(&name, error));
        let linked = self.disk.link(&pending, &name).map_err(unknown)?;
        // A network file system may retry a successful link, and then report that the name exists.
        let mine = linked || {
            let current = self.read(manifest.number).map_err(ManifestWriteError::InDoubt)?;
            current.is_some_and(|current| current.attempt == manifest.attempt)
        };
        if mine {
            self.disk.sync_folder(&self.folder("manifests")).map_err(unknown)?;
        }
        // If the removal fails, the file is collected at the next startup.
        let _ = self.disk.remove(&pending);
        Ok(mine)
    }

    /// Removes the files that killed processes left: data files that no manifest will ever name, and pending
    /// manifests whose number is taken. This is safe while other processes write. The name of a data file
    /// contains its owner's token, and that token is in the newest manifest for as long as the owner can
    /// commit.
    pub(super) fn collect_garbage(&self) -> Result<usize, Failure> {
        let listed = |folder: &str| self.list(folder).map_err(|error| failed(&self.folder(folder), error));
        // List the files before reading the manifests, so that files created later are left alone.
        let (data, pending) = (listed("data")?, listed("pending")?);
        let newest = self.newest()?;
        let mut named = BTreeSet::new();
        if data.iter().any(|name| !may_commit(&newest, name)) {
            for number in 1..=newest.number {
                named.extend(
                    self.read(number)?.and_then(|manifest| manifest.added.file).map(|file| file.name),
                );
            }
        }
        let orphans = data.iter().filter(|name| !may_commit(&newest, name) && !named.contains(*name));
        let late = |name: &&String| {
            let number = name.split('-').next().and_then(|number| number.parse::<u64>().ok());
            number.is_some_and(|number| number <= newest.number)
        };
        let gone: Vec<PathBuf> = orphans
            .map(|name| self.data_file(name))
            .chain(pending.iter().filter(late).map(|name| self.folder("pending").join(name)))
            .collect();
        for path in &gone {
            self.disk.remove(path).map_err(|error| failed(path, error))?;
        }
        Ok(gone.len())
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let names = fs::read_dir(self.folder(folder))?.map(|entry| Ok(entry?.file_name().into_string().ok()));
        names.filter_map(io::Result::transpose).collect()
    }
}

/// Returns whether the owner that wrote a data file can still commit it.
fn may_commit(newest: &Manifest, name: &str) -> bool {
    name.get(..36).is_some_and(|token| newest.has_owner_token(token))
}

/// Converts an I/O error to a transient failure, since a full disk or a network share may recover.
pub(super) fn failed(path: &Path, error: io::Error) -> Failure {
    Failure::new(Class::Transient, format!("{}: {error}", path.display())).with_source(error)
}
