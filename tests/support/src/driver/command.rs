//! Prepares the command under test with a generated configuration file.

use super::STEP_TIMEOUT;
use crate::process::{Launch, program};

/// Prepares the command without a subcommand. `instance` is its `group.instance.id`, or empty for a dynamic
/// member. `sections` declares its sinks or relays.
pub fn oncesink(brokers: &str, instance: &str, kafka_options: &str, sections: &str) -> Launch {
    let mut file = format!("[kafka]\nbrokers = {brokers:?}\n{kafka_options}\n");
    if !instance.is_empty() {
        file += &format!("group.instance.id = {instance:?}\n");
    }
    file += &format!("\n[http]\nlisten = '127.0.0.1:0'\n\n{sections}\n");

    let launch = Launch::new(program()).file("oncesink.toml", &file);
    launch.env("RUST_LOG", "info").args(["--config", "oncesink.toml"])
}

/// Runs the subcommand `migrate`, which must succeed.
pub async fn migrate(command: Launch) {
    let (code, lines) = command.arg("migrate").run(STEP_TIMEOUT).await;
    assert_eq!(code, 0, "migrate: {lines:#?}");
}
