//! Lets OpenSSL skip the system's CA bundle. The database driver makes OpenSSL parse this file twice for every
//! TLS connection, and only an environment variable can prevent that.
//!
//! Most systems also keep the same certificates in a directory, from which OpenSSL loads only the one that it
//! needs. Invariant: the bundle is skipped only if the set of trusted authorities stays the same.

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};

use openssl_probe::{ENV_CERT_DIR, ENV_CERT_FILE};

/// Makes OpenSSL read only its certificate directory, if that is safe.
pub(crate) fn skip_if_redundant() {
    let Some(folder) = complete_directory() else { return };
    if !is_only_thread() {
        return;
    }

    // Other TLS libraries read the same variables, and some do not know the default directory.
    // SAFETY: no other thread exists that could read the environment.
    #[allow(unsafe_code)]
    unsafe {
        std::env::set_var(ENV_CERT_FILE, "/dev/null");
        std::env::set_var(ENV_CERT_DIR, folder);
    }
}

/// Returns false on systems without `/proc`. One of them is macOS, where the driver reads no bundle.
fn is_only_thread() -> bool {
    fs::read_dir("/proc/self/task").is_ok_and(|threads| threads.count() == 1)
}

/// Returns OpenSSL's certificate directory if it has every certificate of the CA bundles that would be read.
fn complete_directory() -> Option<PathBuf> {
    let home = Path::new(openssl::version::dir().split('"').nth(1)?);
    let named = |name| std::env::var_os(name).map(PathBuf::from);
    let folder = named(ENV_CERT_DIR).unwrap_or_else(|| home.join("certs"));
    let own = named(ENV_CERT_FILE).unwrap_or_else(|| home.join("cert.pem"));

    // A bundle that the environment names may be created later, so it must not be ignored while it is
    // missing.
    let mut lists = [own].into_iter().chain(openssl_probe::probe().cert_file);
    let is_complete = lists.all(|list| {
        is_covered(&list, &folder) == Some(true) || (named(ENV_CERT_FILE).is_none() && !list.exists())
    });
    is_complete.then_some(folder)
}

fn is_covered(list: &Path, folder: &Path) -> Option<bool> {
    // A bundle outside the certificate directory is not updated together with that directory.
    if list.canonicalize().ok()?.parent()? != folder.canonicalize().ok()? {
        return Some(false);
    }
    let files =
        fs::read_dir(folder).ok()?.flatten().filter(|file| file.file_name().to_str().is_some_and(is_hash));
    let texts: Vec<String> = files.filter_map(|file| fs::read_to_string(file.path()).ok()).collect();
    // OpenSSL finds a file by the hash of its first certificate, so only that certificate counts.
    let known: HashSet<&str> = texts.iter().filter_map(|text| certificates(text).next()).collect();
    Some(certificates(&fs::read_to_string(list).ok()?).all(|certificate| known.contains(certificate)))
}

/// Returns whether a file name has the form that `openssl rehash` creates, such as `5ad8a5d6.0`.
fn is_hash(name: &str) -> bool {
    name.split_once('.').is_some_and(|(hash, nth)| {
        hash.len() == 8 && u32::from_str_radix(hash, 16).is_ok() && nth.parse::<u8>().is_ok()
    })
}

fn certificates(text: &str) -> impl Iterator<Item = &str> {
    text.split("-----BEGIN ").skip(1).filter_map(|rest| rest.split("-----END ").next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bundle_is_skipped_only_if_the_directory_has_all_its_certificates() {
        let (folder, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let write = |path: PathBuf, names: &[&str]| {
            let one =
                |name| format!("# {name}\n-----BEGIN CERTIFICATE-----\n{name}\n-----END CERTIFICATE-----\n");
            fs::write(&path, names.iter().map(one).collect::<String>()).unwrap();
            path
        };
        write(folder.path().join("5ad8a5d6.0"), &["a"]);
        write(folder.path().join("0b1b94ef.0"), &["b", "second"]);
        write(folder.path().join("ours.pem"), &["unhashed"]);
        let covered =
            |within: &Path, names| is_covered(&write(within.join("list.crt"), names), folder.path());
        assert_eq!(covered(folder.path(), &["a", "b"]), Some(true));
        for names in [&["a", "appended"], &["a", "unhashed"], &["a", "second"]] {
            assert_eq!(covered(folder.path(), names), Some(false), "{names:?}");
        }
        assert_eq!(covered(elsewhere.path(), &["a"]), Some(false));
    }
}
