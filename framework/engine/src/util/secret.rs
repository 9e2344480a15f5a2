//! Configuration strings that can refer to secrets with `${file:/path}` and `${env:NAME}`.
//!
//! Invariant: neither `Debug` nor `Display` shows the value or its template. A placeholder without a colon,
//! such as `${topic}`, belongs to the sink and is kept.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use super::environment::Environment;
use super::text_file::read_text;

#[derive(Clone, Debug, PartialEq, Eq)]
enum SecretPart {
    /// Literal text.
    Fixed(String),
    /// An environment variable. Its value is read once, because the environment of a process does not change.
    Variable { name: String, value: String },
    /// A file. It is read again at every reconnect, so that a rotated secret needs no restart.
    File(PathBuf),
}

/// A string that is never printed. [`expose`](Secret::expose) returns the value from when it was loaded, and
/// [`current`](Secret::current) reads its files again.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret {
    template: Arc<str>,
    parts: Arc<[SecretPart]>,
    value: Arc<str>,
    /// The value of each reference, paired with the reference as it is written.
    references: Arc<[(String, String)]>,
}

impl Secret {
    /// Creates a secret from literal text, in which `${` has no special meaning.
    pub fn literal(text: impl Into<String>) -> Self {
        let text = text.into();
        Self {
            template: text.as_str().into(),
            value: text.as_str().into(),
            parts: [SecretPart::Fixed(text)].into(),
            references: Arc::default(),
        }
    }

    /// Resolves the references `${file:/path}` and `${env:NAME}`. One trailing line break of a file is
    /// dropped. `$${` stands for a literal `${`.
    ///
    /// # Errors
    /// Fails for an unknown source, an unreadable file or an unset variable. The message contains no value.
    pub(crate) fn resolve(template: &str, environment: &Environment) -> Result<Self, String> {
        let parts = parse(template, environment)?;
        let texts = parts.iter().map(SecretPart::text).collect::<Result<Vec<_>, _>>()?;
        let value = texts.concat().into();
        let references = parts.iter().zip(texts).filter_map(|(part, text)| Some((text, part.reference()?)));
        let references = references.filter(|(text, _)| !text.is_empty()).collect();
        Ok(Self { template: template.into(), parts: parts.into(), value, references })
    }

    /// Resolves `${file:/path}` and `${env:NAME}` as the configuration file does. This is for embedding
    /// programs.
    ///
    /// # Errors
    /// Fails for an unknown source, an unreadable file or an unset variable. The message contains no value.
    pub fn parse(template: &str) -> Result<Self, String> {
        Self::resolve(template, &Environment::process())
    }

    /// Returns the value from when the secret was loaded.
    pub fn expose(&self) -> &str {
        &self.value
    }

    /// Returns the current value, for which the files are read again.
    ///
    /// # Errors
    /// Fails if a file can no longer be read.
    pub fn current(&self) -> Result<String, String> {
        self.parts.iter().map(SecretPart::text).collect()
    }

    /// Redacts a message that may quote this secret, by replacing the value of each reference with the
    /// reference.
    pub(crate) fn hidden_in(&self, message: String) -> String {
        self.references.iter().fold(message, |message, (text, reference)| {
            let quoted = format!("{text:?}");
            let escaped = quoted.get(1..quoted.len() - 1).unwrap_or(text);
            message.replace(text, reference).replace(escaped, reference)
        })
    }

    /// Returns the text as it is written in the configuration. Use it only in messages about options that
    /// hold no secret.
    pub(crate) fn template(&self) -> &str {
        &self.template
    }
}

impl From<&str> for Secret {
    /// Uses the text literally. See [`Secret::literal`].
    fn from(text: &str) -> Self {
        Self::literal(text)
    }
}

impl From<String> for Secret {
    /// Uses the text literally. See [`Secret::literal`].
    fn from(text: String) -> Self {
        Self::literal(text)
    }
}

impl From<&String> for Secret {
    /// Uses the text literally. See [`Secret::literal`].
    fn from(text: &String) -> Self {
        Self::literal(text.as_str())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(***)")
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

fn parse(template: &str, environment: &Environment) -> Result<Vec<SecretPart>, String> {
    let mut parts = Vec::new();
    let mut fixed = String::new();
    let mut rest = template;
    while let Some(at) = rest.find("${") {
        let (before, from) = rest.split_at(at);
        if let Some(before) = before.strip_suffix('$') {
            fixed.push_str(before);
            fixed.push_str("${");
            rest = &from[2..];
            continue;
        }

        fixed.push_str(before);
        let Some(end) = from.find('}') else {
            return Err("\"${\" has no closing \"}\"".to_owned());
        };
        let inner = &from[2..end];
        match inner.split_once(':') {
            None => fixed.push_str(&from[..=end]),
            Some(("env", name)) => match environment.get(name) {
                Some(value) => {
                    parts.push(SecretPart::Fixed(std::mem::take(&mut fixed)));
                    parts.push(SecretPart::Variable { name: name.to_owned(), value: value.to_owned() });
                }
                None => return Err(format!("the environment variable {name} is not set")),
            },
            Some(("file", path)) => {
                parts.push(SecretPart::Fixed(std::mem::take(&mut fixed)));
                parts.push(SecretPart::File(path.into()));
            }
            Some((source, _)) => {
                return Err(format!(
                    "unknown source {source:?} in \"${{{source}:...}}\"; expected file or env"
                ));
            }
        }
        rest = &from[end + 1..];
    }

    fixed.push_str(rest);
    parts.push(SecretPart::Fixed(fixed));
    Ok(parts)
}

impl SecretPart {
    /// Returns the current value of this part.
    fn text(&self) -> Result<String, String> {
        let path = match self {
            Self::Fixed(text) | Self::Variable { value: text, .. } => return Ok(text.clone()),
            Self::File(path) => path,
        };
        let text = read_text(path).map_err(|e| format!("cannot read {}: {e}", path.display()))?;
        let text = text.strip_suffix('\n').unwrap_or(&text);
        Ok(text.strip_suffix('\r').unwrap_or(text).to_owned())
    }

    /// Returns the reference as it is written, or `None` for literal text.
    fn reference(&self) -> Option<String> {
        match self {
            Self::Fixed(_) => None,
            Self::Variable { name, .. } => Some(format!("${{env:{name}}}")),
            Self::File(path) => Some(format!("${{file:{}}}", path.display())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn environment() -> Environment {
        [("PW".to_owned(), "hunter2".to_owned())].into_iter().collect()
    }

    #[test]
    fn resolves_env_keeps_topic_and_escapes() {
        for (template, value) in [
            ("plain", "plain"),
            ("a${env:PW}b", "ahunter2b"),
            ("sales.${topic}", "sales.${topic}"),
            ("sales.${topic[1]}", "sales.${topic[1]}"),
            ("$${env:PW}", "${env:PW}"),
            ("a$b", "a$b"),
        ] {
            assert_eq!(Secret::resolve(template, &environment()).unwrap().expose(), value, "{template}");
        }
    }

    #[test]
    fn secret_file_is_reread_and_one_trailing_newline_is_removed() {
        let path = std::env::temp_dir().join(format!("oncesink-secret-{}", std::process::id()));
        std::fs::write(&path, "first\n\n").unwrap();
        let secret = Secret::resolve(&format!("<${{file:{}}}>", path.display()), &environment()).unwrap();
        assert_eq!(secret.expose(), "<first\n>");
        std::fs::write(&path, "second\r\n").unwrap();
        assert_eq!(secret.current().unwrap(), "<second>");
        assert_eq!(secret.expose(), "<first\n>");
        std::fs::remove_file(&path).unwrap();
        assert!(secret.current().unwrap_err().starts_with("cannot read"));
    }

    #[test]
    fn secret_file_loses_its_byte_order_mark_and_is_never_repaired() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let resolve = |bytes: &[u8]| {
            std::fs::write(&file, bytes).unwrap();
            Secret::resolve(&format!("${{file:{}}}", file.path().display()), &environment())
        };

        assert_eq!(resolve(b"\xef\xbb\xbf pw\n").unwrap().expose(), " pw");
        assert_eq!(resolve(b"\xff\xfep\0w\0\r\0\n\0").unwrap().expose(), "pw");

        let message = resolve(b"hunter\xe9").unwrap_err();
        assert!(
            message.starts_with(&format!("cannot read {}: it is neither", file.path().display())),
            "{message}"
        );
        assert!(!message.contains("hunter"), "{message}");
    }

    #[test]
    fn secrets_in_a_message_are_replaced_by_their_references() {
        let environment = [("PW", "a\"b"), ("HOST", "db"), ("EMPTY", "")];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let environment = environment.into_iter().collect();
        let secret = Secret::resolve("u:${env:PW}@${env:HOST}${env:EMPTY}", &environment).unwrap();
        let message = format!("{:?} is no name, nor is a\"b", secret.expose());
        assert_eq!(secret.hidden_in(message), r#""u:${env:PW}@${env:HOST}" is no name, nor is ${env:PW}"#);
        assert_eq!(Secret::literal("5").hidden_in("5 s".to_owned()), "5 s");
    }

    #[test]
    fn secret_is_never_printed() {
        let secret = Secret::resolve("hunter2", &environment()).unwrap();
        assert!(!format!("{secret} {secret:?} {:#?}", Some(&secret)).contains("hunter2"));
    }
}
