//! The `oncesink` binary, which runs the command with the bundled connectors.

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().skip_redundant_ca_bundle().main()
}
