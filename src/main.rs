//! The `oncesink` binary: the bundled connectors, nothing more.

mod authorities;

fn main() -> std::process::ExitCode {
    if authorities::list_is_needless() {
        // SAFETY: there is no other thread yet.
        #[allow(unsafe_code)]
        unsafe {
            std::env::set_var(openssl_probe::ENV_CERT_FILE, "/dev/null");
        }
    }
    oncesink_cli::Command::bundled().main()
}
