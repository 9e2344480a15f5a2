//! The program behind `scripts/torture`.

fn main() -> std::process::ExitCode {
    oncesink_torture::main()
}
