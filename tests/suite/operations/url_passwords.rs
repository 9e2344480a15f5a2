//! Nothing before the last `@` of a URL is printed or resolved as a host name, even if the URL is malformed.

use oncesink_test_support::process::Launch;

use crate::harness::{TIMEOUT, command_output};

/// A text that occurs in none of the command's own messages.
const MARKER: &str = "Wint3r";

/// Each password is tested both literally in the URL and through an environment variable.
const PASSWORDS: [&str; 12] = [
    "Wint3r?Wint3r-x",
    "1234/Wint3r",
    "1234?Wint3r",
    "1234#Wint3r",
    "Wint3r@Wint3r/Wint3r",
    "x@Wint3r.invalid?Wint3r",
    "1?sslmode=Wint3r",
    "Wint3r%Wint3r?x=y",
    "Wint3r:Wint3r//",
    "Wint3r&Wint3r?Wint3r&Wint3r=x",
    "Wint3r?Wint3r=Wint3r&password=Wint3r",
    "[Wint3r]?/#",
];

async fn assert_passwords_are_not_printed(kind: &str) {
    for password in PASSWORDS {
        for written in [password, "${env:PASSWORD}"] {
            let file = format!(
                "[kafka]\nbrokers = \"127.0.0.1:1\"\n[sinks.o]\ntopics = [\"t\"]\ntarget = {{ kind = \"{kind}\", url = \"{kind}://Wint3r-app:{written}@127.0.0.1:1/shop\" }}\n"
            );
            for subcommand in ["check", "config --resolved", "config --resolved --json"] {
                let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink"))
                    .file("oncesink.toml", &file)
                    .env("PASSWORD", password)
                    .args(subcommand.split(' '));
                let output = command_output(launch.run(TIMEOUT).await);
                let text = format!("{}{}", output.out, output.err);
                assert!(!text.contains(MARKER), "{subcommand} with {written}: {text}");
                output.assert_failure(
                    2,
                    "write ? as %3F, # as %23, / as %2F, % as %25 and @ as %40; or put the password into the option",
                );
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_with_url_delimiters_is_not_printed_on_postgres() {
    assert_passwords_are_not_printed("postgres").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_password_with_url_delimiters_is_not_printed_on_mysql() {
    assert_passwords_are_not_printed("mysql").await;
}
