//! The `oncesink` binary, which runs the command with the bundled connectors.

mod ca_bundle;

use oncesink::config::Environment;

fn main() -> std::process::ExitCode {
    let command = oncesink_cli::Command::bundled().with_environment(Environment::process());
    if ca_bundle::is_redundant() {
        // SAFETY: there is no other thread yet.
        #[allow(unsafe_code)]
        unsafe {
            std::env::set_var(openssl_probe::ENV_CERT_FILE, "/dev/null");
        }
    }
    command.main()
}
