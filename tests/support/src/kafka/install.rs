//! Installs what a broker needs on disk before its first start: the jars, a formatted data folder, and an
//! archive of loaded classes.
//!
//! All three are created once and cached outside the repository. The archive reduces the CPU time of a start
//! from 5.5 seconds to about 3.

use std::collections::hash_map::DefaultHasher;
use std::fs;
use std::hash::{Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use crate::{cache, programs};

/// The Kafka version in the POM. It is part of the cache folder's name.
const VERSION: &str = "4.4.0";

/// The paths of the cached files.
#[derive(Clone, Debug)]
pub(super) struct Installed {
    pub(super) class_path: String,
    pub(super) formatted: PathBuf,
    /// This is `None` during the run that creates the archive.
    pub(super) archive: Option<PathBuf>,
}

/// Installs whatever is missing, once per process.
pub(super) fn installed() -> &'static Installed {
    static INSTALLED: OnceLock<Installed> = OnceLock::new();
    INSTALLED.get_or_init(|| {
        let jars = cache::entry(&format!("kafka-{VERSION}/jars"), |target| fetch_jars("kafka", target));
        let class_path = class_path(&jars);
        let formatted =
            cache::entry(&format!("kafka-{VERSION}/formatted"), |target| format(&class_path, target));

        let name = format!("kafka-{VERSION}/classes-{:016x}.jsa", java_identity(&class_path));
        let archive = cache::entry(&name, |target| {
            let without_archive =
                Installed { class_path: class_path.clone(), formatted: formatted.clone(), archive: None };
            super::cluster::record_classes(&without_archive, target);
        });
        Installed { class_path, formatted, archive: Some(archive) }
    })
}

/// Returns the version of the installed broker jar.
pub fn installed_version() -> String {
    let jar = installed().class_path.rsplit("kafka_2.13-").next().expect("the broker's jar");
    jar.split(".jar").next().expect("a version").to_owned()
}

/// Downloads the jars that the POM in this folder of the package lists.
pub(crate) fn fetch_jars(folder: &str, target: &Path) {
    eprintln!("{folder}: fetching the jars by Maven, once");
    let pom = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder).join("pom.xml");
    programs::run_maven(|maven| {
        maven.arg("--file").arg(pom);
        maven.args(["dependency:copy-dependencies", "-DincludeScope=runtime"]);
        maven.arg(format!("-DoutputDirectory={}", target.display()));
    });
}

/// Lists every jar in sorted order, because the archive is valid for exactly one class path.
pub(crate) fn class_path(jars: &Path) -> String {
    let mut paths: Vec<String> = fs::read_dir(jars)
        .expect("reading the folder of jars")
        .map(|entry| entry.expect("reading the folder of jars").path().display().to_string())
        .collect();
    paths.sort();
    paths.join(":")
}

/// Formats a template data folder, which saves starting a JVM for each cluster. Only `meta.properties`
/// differs between clusters, and it is written separately for each broker.
fn format(class_path: &str, target: &Path) {
    fs::create_dir_all(target).expect("making the folder to format");
    let properties = target.join("format.properties");
    let text = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n\
         listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
         controller.listener.names=CONTROLLER\nlog.dirs={}\n",
        target.display()
    );
    fs::write(&properties, text).expect("writing the properties to format with");

    let mut java = Command::new(programs::java());
    java.args(["-XX:TieredStopAtLevel=1", "-cp", class_path, "kafka.tools.StorageTool", "format"]);
    java.args(["--cluster-id", "b25jZXNpbmstdGVzdHM", "--config"]).arg(&properties);
    run(java);

    fs::remove_file(properties).expect("removing the properties");
    fs::remove_file(target.join("meta.properties")).expect("formatting wrote meta.properties");
}

/// Returns a hash of the JVM version and the class path, on both of which a class archive depends.
fn java_identity(class_path: &str) -> u64 {
    let mut java = Command::new(programs::java());
    java.arg("-version");
    let version = java.output().expect("running java, which Kafka needs").stderr;
    let mut hasher = DefaultHasher::new();
    (version, class_path).hash(&mut hasher);
    hasher.finish()
}

pub(crate) fn run(mut command: Command) {
    let output =
        command.stdin(Stdio::null()).output().unwrap_or_else(|e| panic!("cannot run {command:?}: {e}"));
    assert!(
        output.status.success(),
        "{command:?} failed:\n{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}
