//! Installs the real Alembic and drizzle-kit into the cache, and runs them in a project folder.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use crate::kafka::install::run;
use crate::{cache, programs};

const ALEMBIC: &str = "alembic==1.20.1";
/// The packages that Alembic needs to reach each database.
const ALEMBIC_DRIVERS: [&str; 3] = ["SQLAlchemy==2.1.10", "psycopg[binary]==3.3.11", "PyMySQL==1.2.4"];

const DRIZZLE_KIT: &str = "drizzle-kit@0.31.11";
/// The packages that drizzle-kit needs to read the models, and to reach each database.
const DRIZZLE_DRIVERS: [&str; 4] =
    ["drizzle-orm@0.45.4", "pg@8.23.1", "mysql2@3.27.0", "@libsql/client@0.18.0"];

/// Prepares the command `alembic` in a project folder.
pub fn alembic(project: &Path) -> Command {
    let environment = cache::entry(&ALEMBIC.replace("==", "-"), |folder| {
        let mut create = Command::new(programs::require("python3"));
        create.args(["-m", "venv"]).arg(folder);
        run(create);

        let mut install = Command::new(folder.join("bin/python"));
        install.args(["-m", "pip", "install", "--quiet", ALEMBIC]).args(ALEMBIC_DRIVERS);
        run(install);
    });

    let mut alembic = Command::new(environment.join("bin/python"));
    alembic.args(["-m", "alembic"]).current_dir(project);
    alembic
}

/// Prepares the command `drizzle-kit` in a project folder, and lets the project import Drizzle.
pub fn drizzle_kit(project: &Path) -> Command {
    let installed = cache::entry(&DRIZZLE_KIT.replace('@', "-"), |folder| {
        fs::create_dir(folder).expect("creating a folder in the cache");

        let mut install = Command::new(programs::require("npm"));
        install.args(["install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix"]).arg(folder);
        install.arg(DRIZZLE_KIT).args(DRIZZLE_DRIVERS);
        run(install);
    });

    let modules = project.join("node_modules");
    if !modules.exists() {
        symlink(installed.join("node_modules"), &modules).expect("linking to the installed packages");
    }

    let mut drizzle_kit = Command::new(programs::require("node"));
    drizzle_kit.arg(modules.join("drizzle-kit/bin.cjs")).current_dir(project);
    drizzle_kit
}
