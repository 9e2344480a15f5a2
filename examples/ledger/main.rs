//! The complete oncesink program, with the ledger connector added to the built-in ones.

mod ledger;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<_, ledger::Ledger>().skip_redundant_ca_bundle().main()
}
