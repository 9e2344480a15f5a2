//! Checks the files with a client's certificate, its private key and its trusted CAs after a connection has
//! failed.

use std::path::{Path, PathBuf};

use openssl::asn1::Asn1Time;
use openssl::pkey::PKey;
use openssl::x509::X509;

use super::TlsOptionNames;

/// The TLS files that the configuration names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct TlsFiles {
    /// A file or directory with CA certificates.
    pub ca: Option<PathBuf>,
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
}

impl TlsFiles {
    /// Returns the first problem with the files, in terms of the configuration's option names. Returns `None`
    /// if none is found.
    pub fn flaw(&self, keys: &TlsOptionNames) -> Option<String> {
        self.check(keys).err()
    }

    fn check(&self, keys: &TlsOptionNames) -> Result<(), String> {
        if let Some(ca) = self.ca.as_deref().filter(|ca| !ca.is_dir()) {
            certificates(ca, keys.ca)?;
        }

        let (certificate, key) = match (&self.certificate, &self.key) {
            (None, None) => return Ok(()),
            (Some(certificate), Some(key)) => (certificate, key),
            (Some(certificate), None) => {
                return Err(missing_counterpart(certificate, keys.certificate, keys.key));
            }
            (None, Some(key)) => return Err(missing_counterpart(key, keys.key, keys.certificate)),
        };
        let certificates = certificates(certificate, keys.certificate)?;
        let Some(own) = certificates.first() else { return Ok(()) };

        let pem = read(key, keys.key)?;
        // An encrypted key is left to the driver, which has its password.
        if !contains(&pem, "ENCRYPTED") {
            let key_of = PKey::private_key_from_pem(&pem)
                .map_err(|_| format!("{} = {}: no private key in PEM format", keys.key, key.display()))?;
            if own.public_key().is_ok_and(|public| !public.public_eq(&key_of)) {
                return Err(format!(
                    "the private key in {} ({}) does not match the certificate in {} ({})",
                    keys.key,
                    key.display(),
                    keys.certificate,
                    certificate.display()
                ));
            }
        }

        if Asn1Time::days_from_now(0).is_ok_and(|now| *own.not_after() < *now) {
            return Err(format!(
                "the client certificate in {} ({}) has expired; it was valid until {}",
                keys.certificate,
                certificate.display(),
                own.not_after()
            ));
        }
        Ok(())
    }

    /// Returns whether the key is in another format than unencrypted PKCS #8, which is the only one that some
    /// drivers accept.
    pub fn key_is_not_pkcs8(&self) -> bool {
        self.key
            .as_ref()
            .and_then(|key| std::fs::read(key).ok())
            .is_some_and(|pem| !contains(&pem, "BEGIN PRIVATE KEY"))
    }
}

fn missing_counterpart(path: &Path, given: &str, missing: &str) -> String {
    format!("{given} = {} cannot be used without {missing}. Set both", path.display())
}

fn read(path: &Path, key: &str) -> Result<Vec<u8>, String> {
    std::fs::read(path).map_err(|error| format!("{key} = {}: cannot be read: {error}", path.display()))
}

fn certificates(path: &Path, key: &str) -> Result<Vec<X509>, String> {
    let found = X509::stack_from_pem(&read(path, key)?).unwrap_or_default();
    if found.is_empty() {
        return Err(format!("{key} = {}: no certificate in PEM format", path.display()));
    }
    Ok(found)
}

fn contains(bytes: &[u8], word: &str) -> bool {
    bytes.windows(word.len()).any(|window| window == word.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: TlsOptionNames =
        TlsOptionNames { address: "brokers", ca: "the.ca", certificate: "the.certificate", key: "the.key" };

    #[test]
    fn missing_or_invalid_pem_file_is_reported_with_its_option() {
        let nowhere = Some(PathBuf::from("/nowhere/at/all.pem"));
        let folder = std::env::temp_dir();
        let text = folder.join(format!("oncesink-no-pem-{}", std::process::id()));
        std::fs::write(&text, "no PEM").unwrap();
        let cases = [
            (
                TlsFiles { ca: nowhere.clone(), ..TlsFiles::default() },
                "the.ca = /nowhere/at/all.pem: cannot be read",
            ),
            (TlsFiles { ca: Some(text.clone()), ..TlsFiles::default() }, "no certificate in PEM form"),
            (TlsFiles { certificate: nowhere.clone(), ..TlsFiles::default() }, "without the.key"),
            (TlsFiles { key: nowhere.clone(), ..TlsFiles::default() }, "without the.certificate"),
            (
                TlsFiles { certificate: nowhere.clone(), key: Some(text.clone()), ..TlsFiles::default() },
                "the.certificate = /nowhere/at/all.pem: cannot be read",
            ),
        ];
        for (files, expected) in cases {
            let flaw = files.flaw(&KEYS).expect("a flaw");
            assert!(flaw.contains(expected), "{flaw}");
        }
        std::fs::remove_file(text).unwrap();
        assert_eq!(
            TlsFiles { ca: Some(folder), ..TlsFiles::default() }.flaw(&KEYS),
            None,
            "a folder of authorities"
        );
        assert_eq!(TlsFiles::default().flaw(&KEYS), None);
    }
}
